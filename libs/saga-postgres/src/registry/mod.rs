//! The kinds of sagas that an engine runs. A saga is run only by the definition that started it.

mod decisions;
mod kind;
mod registered;
mod stored;

use std::{any::TypeId, sync::Arc};

use tercet_saga::{DefinitionId, Saga};

pub(crate) use kind::{AfterCommit, Change, Command, Kind, LocalSteps, Report};
pub(crate) use registered::Registered;

use crate::{error::Error, store::SagaRow};

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Registry(Arc<[Arc<dyn Kind>]>);

impl Registry {
    pub(crate) fn new(kinds: Vec<Arc<dyn Kind>>) -> Self {
        Self(kinds.into())
    }

    pub(crate) fn kinds(&self) -> impl Iterator<Item = &Arc<dyn Kind>> {
        self.0.iter()
    }

    pub(crate) fn definitions(&self) -> impl Iterator<Item = &DefinitionId> {
        self.0.iter().map(|kind| kind.definition())
    }

    /// Each once, however many versions it has.
    pub(crate) fn names(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self
            .definitions()
            .map(|definition| definition.kind.as_str())
            .collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// The definition that runs the saga of this row.
    pub(crate) fn kind_of(&self, row: &SagaRow) -> Result<Arc<dyn Kind>, Error> {
        let started_by = &row.head.definition;
        let kind = self.kinds().find(|kind| kind.definition() == started_by);
        kind.cloned()
            .ok_or_else(|| Error::unknown_definition(row.saga.saga_id, started_by))
    }

    /// The definition that starts a saga with this data. Of several versions, it is the one that was registered first.
    pub(crate) fn kind_for<S: Saga>(&self, data: &S::Data) -> Result<Arc<dyn Kind>, Error> {
        let name = S::kind_of(data);
        let mut of_type = self.kinds().filter(|kind| kind.is(TypeId::of::<S>()));
        let kind = of_type.find(|kind| kind.definition().kind == name);
        kind.cloned().ok_or(Error::NotRegistered { kind: name })
    }
}
