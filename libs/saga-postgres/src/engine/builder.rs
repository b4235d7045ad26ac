//! Makes an engine, for one kind of saga or for several.

use std::{fmt, marker::PhantomData, sync::Arc};

use sqlx::PgPool;
use tercet_saga::{Definition, Saga};
use tercet_statements::solo::Solo;

use super::handle::Engine;
use crate::{
    options::EngineOptions,
    participants::Participants,
    parts::Parts,
    registry::{Kind, Registered, Registry},
};

/// Registers kinds of sagas with a new [`Engine`].
#[must_use = "`build` makes the engine"]
pub struct EngineBuilder {
    pool: PgPool,
    options: EngineOptions,
    kinds: Vec<Arc<dyn Kind>>,
    batch_connections: u32,
    paused_subjects: Option<&'static str>,
    restore_check: Option<&'static str>,
    solo: Option<Solo>,
}

impl Engine {
    /// Begins to build an engine over the database of `pool`. Register its kinds of sagas with the builder. For default
    /// options, the name of this process is enough.
    pub fn builder(pool: PgPool, options: impl Into<EngineOptions>) -> EngineBuilder {
        EngineBuilder {
            pool,
            options: options.into(),
            kinds: Vec::new(),
            batch_connections: 0,
            paused_subjects: None,
            restore_check: None,
            solo: None,
        }
    }
}

impl EngineBuilder {
    /// Opens up to this many connections beside the pool, on which a transition needs no `SET LOCAL`: see
    /// [`BatchPool`](tercet_statements::BatchPool). They do not run the pool's `after_connect`. Default: none.
    pub fn batch_connections(mut self, connections: u32) -> Self {
        self.batch_connections = connections;
        self
    }

    /// Pauses the timers of the sagas whose subject is among the ids that this SQL query returns.
    ///
    /// Use it after a restore from a backup. A restored saga may have finished in the lost time, and a timer that gave
    /// up its step would undo a finished job. A paused saga still takes outcomes, and an operator's
    /// [retry](crate::Action::Retry) sends its command. The pause does not count against its step's budget.
    pub fn paused_subjects(mut self, query: &'static str) -> Self {
        self.paused_subjects = Some(query);
        self
    }

    /// Sets an SQL expression that fails until it is known whether the database was restored. No transition that
    /// depends on a restore happens before that. This is for `tercet-sdk`.
    #[doc(hidden)]
    pub fn restore_check(mut self, expression: &'static str) -> Self {
        self.restore_check = Some(expression);
        self
    }

    /// Sets the transactions for local steps that are an application's code. If they return
    /// [`Error::NotAlone`](crate::Error::NotAlone), each of their sagas is advanced again in a transaction of `solo`,
    /// whose settings they can then [resume](tercet_statements::solo::Settings::resume).
    pub fn solo(mut self, solo: Solo) -> Self {
        self.options.answer_timeout = self
            .options
            .answer_timeout
            .saturating_add(solo.duration_max());
        self.solo = Some(solo);
        self
    }

    /// Registers a kind of saga, or a version of one: running sagas keep to the version that started them.
    pub fn saga<S: Saga>(
        mut self,
        definition: Definition<S>,
        participants: impl Participants<S>,
    ) -> Self {
        let registered = Registered::new(definition, participants);
        self.kinds.push(Arc::new(registered));
        self
    }

    /// Makes the engine. Commands go out while [`Engine::run`] runs.
    pub fn build(self) -> Engine {
        Engine::over(self)
    }
}

impl<S: Saga, P: Participants<S>> Engine<S, P> {
    /// Creates an engine for one kind of saga over the database of `pool`. Commands go out while
    /// [`run`](Self::run) runs. For default options, the name of this process is enough.
    pub fn new(
        pool: PgPool,
        definition: Definition<S>,
        participants: P,
        options: impl Into<EngineOptions>,
    ) -> Self {
        let builder = Engine::builder(pool, options).saga(definition, participants);
        Self::over(builder)
    }
}

impl<S, P> Engine<S, P> {
    fn over(builder: EngineBuilder) -> Self {
        let registry = Registry::new(builder.kinds);
        let parts = Parts::new(
            builder.pool,
            registry,
            builder.options,
            builder.batch_connections,
            builder.paused_subjects,
            builder.restore_check,
            builder.solo,
        );
        Self {
            parts: Arc::new(parts),
            kind: PhantomData,
        }
    }
}

impl fmt::Debug for EngineBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let definitions: Vec<_> = self.kinds.iter().map(|kind| kind.definition()).collect();
        f.debug_struct("EngineBuilder")
            .field("definitions", &definitions)
            .field("options", &self.options)
            .finish_non_exhaustive()
    }
}
