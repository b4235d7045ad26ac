//! A saga's row with the types of its definition.

use tercet_saga::{Definition, Entry, Instance, LogEntry, Saga, Saved, Unrunnable};
use time::OffsetDateTime;

use crate::{
    error::Error,
    participants::SagaRef,
    store::{History, Note, SagaRow, State},
};

/// A saga as it was before a transition.
pub(super) struct Stored<S: Saga> {
    pub(super) saga: SagaRef,
    pub(super) before: Instance<S::Data>,
    pub(super) now: OffsetDateTime,
    pub(super) was_quarantined: bool,
    pub(super) history: History,
}

impl<S: Saga> Stored<S> {
    pub(super) fn read(row: SagaRow) -> Result<Self, Error> {
        let state @ State {
            was_quarantined, ..
        } = row.state?;
        let mut before = state.typed::<S>()?;
        // The quarantine may have moved the timer beyond the step's deadline, and the outcome may have come in time.
        // So the timer counts as one that no engine has fired: the saga then asks before it gives up.
        if was_quarantined && before.next_action_at.is_some_and(|at| at <= row.now) {
            before.next_action_at = Some(before.step_since);
        }
        Ok(Self {
            saga: row.saga,
            before,
            now: row.now,
            history: row.history,
            was_quarantined,
        })
    }

    pub(super) fn by<'a>(&'a self, definition: &'a Definition<S>) -> Saved<'a, S> {
        self.at(definition, &self.before, &self.history.left_out)
    }

    /// Returns a later state of the same saga, which may have left out more steps.
    pub(super) fn at<'a>(
        &'a self,
        definition: &'a Definition<S>,
        instance: &'a Instance<S::Data>,
        left_out: &'a [String],
    ) -> Saved<'a, S> {
        Saved::new(definition, instance)
            .left_out(left_out)
            .blocked(self.history.was_blocked)
            .restored(self.history.was_restored)
    }

    pub(super) fn note(&self, entry: &'static str, detail: String) -> Note {
        Note {
            entry,
            step: self.before.step.clone(),
            direction: self.before.direction,
            command_id: self.before.command_id.clone(),
            detail,
        }
    }

    pub(super) fn unrunnable(&self, source: Unrunnable) -> Error {
        let saga_id = self.saga.saga_id;
        Error::Unrunnable { saga_id, source }
    }
}

/// The timeline's entry for the end of a quarantine.
pub(super) fn end_of_quarantine<D>(instance: &Instance<D>) -> LogEntry {
    LogEntry {
        entry: Entry::Unstuck,
        step: instance.step.clone(),
        direction: instance.direction,
        command_id: instance.command_id.clone(),
        detail: "it can be run again".to_owned(),
    }
}
