//! Runs a saga with its real handlers once for each fault, and lets the author judge what is left.

use std::{collections::HashMap, fmt, mem, sync::Arc};

use futures::{FutureExt as _, future::BoxFuture};
use sqlx::{PgPool, migrate::Migrator};
use tercet_saga::Status;
use uuid::Uuid;

use super::process::{Decide, StepDecision};
use crate::{
    action::Outcome,
    command::Reply,
    config::Config,
    error::Result,
    participant::{Decision, State},
    service::Service,
};

type Prepare = Box<dyn Fn(Setup) -> BoxFuture<'static, Result> + Send + Sync>;
type Pools = HashMap<&'static str, PgPool>;

/// Runs one saga again and again, with its real handlers on PostgreSQL, each time with another fault:
///
/// - a crash after each commit, and after each call;
/// - each command lost, and each reply;
/// - each handler fails before its effect, or after it, once or always;
/// - each [`fault_point`](crate::fault_point()) that a handler passes fails, once or always;
/// - each step refuses;
/// - each [decision](Self::decide_step) comes before its step waits, and each [`Wait`](crate::Wait) reaches its limit;
/// - a cancel at each step.
///
/// The same faults strike while the saga compensates. If it gets stuck, the fault ends and an operator retries. After
/// each run, your check says whether all is done or all is undone. Let it also ask the systems that handlers call.
///
/// Each run has a new subject, and tables as your migrations leave them. The test needs no Kafka.
#[must_use = "`run` runs it"]
pub struct Faults {
    pub(super) server_url: String,
    pub(super) migrators: Vec<Migrator>,
    pub(super) migrations: Vec<&'static str>,
    pub(super) participants: Vec<(&'static str, Service)>,
    pub(super) local_participants: Vec<(&'static str, Service)>,
    pub(super) state: State,
    pub(super) preparations: Vec<Prepare>,
    pub(super) decide: Decide,
    pub(super) decisions: Vec<StepDecision>,
    pub(super) other_data: Vec<serde_json::Value>,
}

/// The state at the start of one run of [`Faults`]: the migrations have run, and the saga has not started.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Setup {
    /// The id of the subject that the saga will be about.
    pub subject_id: Uuid,
    /// The orchestrator's database.
    pub own_db: PgPool,
    pub(super) participants: Pools,
}

impl Setup {
    /// Returns the database of a participant. For a local participant, that is `own_db`.
    ///
    /// # Errors
    /// Fails if the test has no participant with this name.
    pub fn db(&self, participant: &str) -> Result<&PgPool> {
        pool_of(&self.participants, participant)
    }

    pub(super) fn into_aftermath(self, status: Status) -> Aftermath {
        Aftermath {
            status,
            subject_id: self.subject_id,
            own_db: self.own_db,
            participants: self.participants,
        }
    }
}

/// The state at the end of one run of [`Faults`], which your check inspects.
#[derive(Debug)]
#[non_exhaustive]
pub struct Aftermath {
    /// The saga's final status: [`Status::Completed`] or [`Status::Compensated`].
    pub status: Status,
    /// The id of the subject that the saga was about.
    pub subject_id: Uuid,
    /// The orchestrator's database.
    pub own_db: PgPool,
    participants: Pools,
}

impl Aftermath {
    /// Returns the database of a participant. For a local participant, that is `own_db`.
    ///
    /// # Errors
    /// Fails if the test has no participant with this name.
    pub fn db(&self, participant: &str) -> Result<&PgPool> {
        pool_of(&self.participants, participant)
    }
}

fn pool_of<'a>(pools: &'a Pools, participant: &str) -> Result<&'a PgPool> {
    let unknown = || format!("{participant} is no participant of this test");
    Ok(pools.get(participant).ok_or_else(unknown)?)
}

impl Faults {
    /// Creates a test on the PostgreSQL server at `server_url`. The URL's role must be allowed to create databases. The
    /// test removes its databases afterwards.
    pub fn new(server_url: &str) -> Self {
        Self {
            server_url: server_url.to_owned(),
            migrators: Vec::new(),
            migrations: Vec::new(),
            participants: Vec::new(),
            local_participants: Vec::new(),
            state: State::default(),
            preparations: Vec::new(),
            other_data: Vec::new(),
            decisions: Vec::new(),
            decide: Arc::new(|decision| decision.finish(Reply::done()).boxed()),
        }
    }

    /// Adds a participant with a database of its own. The function `service` builds it, with its migrations and
    /// handlers. For a participant in another language, write a stand-in.
    pub fn participant(
        mut self,
        name: &'static str,
        service: impl FnOnce(Config) -> Service,
    ) -> Self {
        self.participants
            .push((name, service(Config::new(name, "", ""))));
        self
    }

    /// Adds a participant on the orchestrator's database, whose replies share a commit with the saga's transitions. It
    /// may be the saga's own service, whose [local participants](Service::local_participant) are then added too.
    pub fn local_participant(
        mut self,
        name: &'static str,
        service: impl FnOnce(Config) -> Service,
    ) -> Self {
        let mut service = service(Config::new(name, "", ""));
        let mut inner = mem::take(&mut service.local_participants);
        for (_, part) in &mut inner {
            part.state = part.state.within(&service.state);
        }
        self.local_participants.push((name, service));
        self.local_participants.extend(inner);
        self
    }

    /// Adds a value that all handlers get from [`Call::state`](crate::Call::state). It replaces one of the same type
    /// from [`Service::state`], so that a stand-in can take the place of a real client. All runs share it.
    pub fn state<T: Clone + Send + Sync + 'static>(mut self, value: T) -> Self {
        self.state.insert(value);
        self
    }

    /// Adds the application's own migrations, from `sqlx::migrate!()`. They run first on the orchestrator's database,
    /// and also on that of each [`participant`](Self::participant) that has no migration.
    pub fn migrator(mut self, migrator: Migrator) -> Self {
        self.migrators.push(migrator);
        self
    }

    /// Adds a function that is called before each run, for example to insert the subject's row or to reset a stand-in.
    pub fn prepare<F>(mut self, prepare: impl Fn(Setup) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result> + Send + 'static,
    {
        let prepare: Prepare = Box::new(move |start| prepare(start).boxed());
        self.preparations.push(prepare);
        self
    }

    /// Adds a migration of the orchestrator's database, for the tables of its local steps.
    pub fn migration(mut self, sql: &'static str) -> Self {
        self.migrations.push(sql);
        self
    }

    /// Adds the data of another saga, for example of another tenant. If a handler
    /// [shares transactions](Service::sharing_transactions), one run has all these sagas together, and each is prepared
    /// and checked. By default that run has two sagas with the same data.
    pub fn beside(mut self, data: impl serde::Serialize) -> Self {
        self.other_data
            .push(serde_json::to_value(data).unwrap_or_default());
        self
    }

    /// Ends the wait of this step as [`Running::decide_step`](crate::Running::decide_step) does. In one run, the
    /// decision comes before the saga's first command. Each [`Wait`](crate::Wait) that the saga reaches needs one.
    pub fn decide_step<R: serde::Serialize>(
        mut self,
        step: impl Into<crate::StepRef<R>>,
        outcome: Outcome<R>,
    ) -> Self {
        let step = step.into();
        self.decisions.push(StepDecision {
            participant: step.participant,
            step: step.name,
            reply: outcome.into_reply().map_err(|why| why.to_string()),
        });
        self
    }

    /// Sets the function that ends the wait of each step that has no [`decide_step`](Self::decide_step). By default
    /// such a wait is finished with [`Reply::done`].
    pub fn decide<F>(mut self, decide: impl Fn(Decision) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result> + Send + 'static,
    {
        self.decide = Arc::new(move |decision| decide(decision).boxed());
        self
    }
}

impl fmt::Debug for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Faults")
            .field("participants", &self.participants)
            .field("local_participants", &self.local_participants)
            .finish_non_exhaustive()
    }
}
