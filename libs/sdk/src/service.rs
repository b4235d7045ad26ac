//! What a service is made of: its migrations, handlers, participants and sagas.

use std::{fmt, marker::PhantomData, sync::Arc};

use serde::{Serialize, de::DeserializeOwned};
use tercet_participant::Direction;
use tercet_saga::{Definition, DefinitionError, Saga, Timing};
use tercet_saga_postgres::EngineBuilder;

use crate::{
    action::{Action, Outcome, Undo},
    command::{Command, Reply},
    config::Config,
    deployment::Kind,
    error::Result,
    local::Local,
    orchestrator::Orchestrator,
    participant::{
        Handler, InTransaction, Named, Outside, OutsideCall, Returned, State, WithoutTransaction,
    },
};

type Register = Box<dyn FnOnce(EngineBuilder, Orchestrator) -> Result<EngineBuilder> + Send + Sync>;

/// The builder of a service, which may be a part of your application. With [handlers](Self::handle) the service is a
/// participant, and with [sagas](Self::saga) an orchestrator. It may be both.
#[must_use = "`start` starts it"]
pub struct Service {
    pub(crate) config: Config,
    pub(crate) migrations: Vec<&'static str>,
    pub(crate) commands: Vec<Named>,
    pub(crate) state: State,
    /// Each with its URL.
    pub(crate) participants: Vec<(&'static str, String)>,
    pub(crate) local_participants: Vec<(&'static str, Service)>,
    /// Each with its [`Saga::NAME`].
    pub(crate) sagas: Vec<(&'static str, Register)>,
    /// Those of them that are valid.
    pub(crate) kinds: Vec<Arc<dyn Kind>>,
    /// Why the first of the others is not.
    pub(crate) invalid: Option<DefinitionError>,
}

impl Service {
    /// Creates a service that has no handlers and no sagas yet.
    pub fn new(config: Config) -> Self {
        Self {
            config,
            migrations: Vec::new(),
            commands: Vec::new(),
            state: State::default(),
            participants: Vec::new(),
            local_participants: Vec::new(),
            sagas: Vec::new(),
            kinds: Vec::new(),
            invalid: None,
        }
    }

    /// Adds a migration: SQL that runs once in the life of the database, after the libraries' tables are created. Never
    /// change or reorder a migration that has run: add another.
    pub fn migration(mut self, sql: &'static str) -> Self {
        self.migrations.push(sql);
        self
    }

    /// Adds a value that handlers get from [`Call::state`](crate::Call::state), also the handlers of
    /// [local participants](Self::local_participant). The service keeps one value of each type.
    pub fn state<T: Clone + Send + Sync + 'static>(mut self, value: T) -> Self {
        self.state.insert(value);
        self
    }

    /// Adds the handler of an [`Action`]. It takes effect once for a step of a saga, and never after the step's undo.
    /// If it refuses, it must have changed nothing that needs an undo. After an error, the saga sends the command again.
    ///
    /// The handler must change nothing but `call.db`. For any other effect, use
    /// [`handle_outside`](Self::handle_outside).
    pub fn handle<A: DeserializeOwned + Send + 'static, R: Serialize + 'static>(
        self,
        action: Action<A, R>,
        handler: impl for<'a> Handler<'a, A, Outcome<R>>,
    ) -> Self {
        self.add(action, Direction::Forward, handler)
    }

    /// Adds the handler that undoes an [`Action`]. It cannot refuse. It takes effect once, and only if the step was
    /// done or waits.
    pub fn handle_undo<A: DeserializeOwned + Send + 'static, R>(
        self,
        action: impl Into<Undo<A, R>>,
        handler: impl for<'a> Handler<'a, A, ()>,
    ) -> Self {
        let Undo(undo) = action.into();
        self.add(undo, Direction::Backward, handler)
    }

    /// Adds the handler of an [`Action`] that calls another system.
    ///
    /// The handler runs outside any transaction, and again after an error, a timeout or a crash, always with the same
    /// [`OutsideCall::id`]. Any error means that the result is unknown, so the step's undo runs if the saga
    /// compensates. That undo never runs concurrently with an attempt of this handler.
    pub fn handle_outside<A, R, F>(
        self,
        action: Action<A, R>,
        outside: &Outside,
        handler: impl Fn(OutsideCall, A) -> F + Send + Sync + 'static,
    ) -> Self
    where
        A: DeserializeOwned + Send + 'static,
        R: Serialize + 'static,
        F: Future<Output = Result<Outcome<R>>> + Send,
    {
        self.add_outside(action, Direction::Forward, outside, handler)
    }

    /// Adds the handler that undoes an [`Action`] at another system. It is repeated until it succeeds. It must also
    /// succeed if the step had no effect, or is undone already.
    pub fn handle_outside_undo<A, R, F>(
        self,
        action: impl Into<Undo<A, R>>,
        outside: &Outside,
        handler: impl Fn(OutsideCall, A) -> F + Send + Sync + 'static,
    ) -> Self
    where
        A: DeserializeOwned + Send + 'static,
        F: Future<Output = Result> + Send,
    {
        let Undo(undo) = action.into();
        self.add_outside(undo, Direction::Backward, outside, handler)
    }

    /// Lets concurrent commands for the handler that was added last run one after the other in one transaction,
    /// together with the local steps that follow them. That is faster for a handler of one or two short statements.
    ///
    /// Each command then sees the database settings of the others, so the handler must set none, such as a tenant or a
    /// role.
    pub fn sharing_transactions(mut self) -> Self {
        if let Some(last) = self.commands.last_mut() {
            last.shares_transactions = true;
        }
        self
    }

    /// Adds another service that the sagas send commands to. `name` is its [`Config::name`], which also names its
    /// topic. `url` may have several URLs, separated by commas.
    pub fn participant(mut self, name: &'static str, url: impl Into<String>) -> Self {
        self.participants.push((name, url.into()));
        self
    }

    /// Adds a participant that runs in this process and on this database. The function `service` builds it, with its
    /// migrations and handlers. To move it out later, [start](Self::start) that same service in its own process, and
    /// name its URL with [`participant`](Self::participant).
    pub fn local_participant(
        mut self,
        name: &'static str,
        service: impl FnOnce(Config) -> Self,
    ) -> Self {
        let config = Config {
            name,
            ..self.config.clone()
        };
        self.local_participants.push((name, service(config)));
        self
    }

    /// Adds a kind of saga that this service runs, or another version of one.
    pub fn saga<S: Saga<Command = Command, Local = Local, Reply = Reply>>(self) -> Self {
        self.register(Definition::<S>::build(Timing::default()))
    }

    /// Adds a saga as [`saga`](Self::saga) does, but with the waits and budgets of `timing` in place of the defaults.
    pub fn saga_with<S: Saga<Command = Command, Local = Local, Reply = Reply>>(
        self,
        timing: Timing,
    ) -> Self {
        let definition = Definition::<S>::build(timing);
        for step in definition
            .iter()
            .flat_map(Definition::steps_without_error_limit)
        {
            tracing::info!(
                saga = S::NAME,
                step,
                "the default of 12 errors does not end a step with its own budget; for that limit, use Step::attempts_max"
            );
        }
        self.register(definition)
    }

    fn register<S: Saga<Command = Command, Local = Local, Reply = Reply>>(
        mut self,
        definition: std::result::Result<Definition<S>, DefinitionError>,
    ) -> Self {
        if let Ok(valid) = &definition
            && let Ok(copy) = valid.with_timing(valid.timing().clone())
        {
            self.kinds.push(Arc::new(copy));
        }
        self.invalid = self.invalid.or(definition.as_ref().err().cloned());
        let register: Register =
            Box::new(|engine, orchestrator| Ok(engine.saga(definition?, orchestrator)));
        self.sagas.push((S::NAME, register));
        self
    }

    fn add<A: DeserializeOwned + Send + 'static, R, T: Returned>(
        mut self,
        action: Action<A, R>,
        direction: Direction,
        handler: impl for<'a> Handler<'a, A, T>,
    ) -> Self {
        self.commands.push(Named {
            name: action.name,
            direction,
            handler: Arc::new(InTransaction(handler, PhantomData)),
            outside: None,
            shares_transactions: false,
            declared_for: action.participant,
        });
        self
    }

    fn add_outside<A, R, T: Returned, F: Future<Output = Result<T>> + Send>(
        mut self,
        action: Action<A, R>,
        direction: Direction,
        outside: &Outside,
        handler: impl Fn(OutsideCall, A) -> F + Send + Sync + 'static,
    ) -> Self
    where
        A: DeserializeOwned + Send + 'static,
    {
        self.commands.push(Named {
            name: action.name,
            direction,
            handler: Arc::new(WithoutTransaction(handler, PhantomData)),
            outside: Some(outside.clone()),
            shares_transactions: false,
            declared_for: action.participant,
        });
        self
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Service")
            .field("config", &self.config)
            .finish_non_exhaustive()
    }
}
