//! Runs a saga with its real handlers once for each fault, and lets the author judge what is left.

use std::{collections::HashMap, fmt, panic::AssertUnwindSafe, sync::Arc};

use futures::FutureExt as _;
use sqlx::{PgPool, postgres::PgConnectOptions};
use tercet_saga::{Saga, Status};
use tercet_saga_postgres::{
    SagaRef,
    admin::{self, SagaView},
};
use tokio::sync::oneshot;
use uuid::Uuid;

use super::{
    database::Database,
    fault::{Fault, Moment, Script, Trouble},
    process::{self, Decide, Plan},
};
use crate::{
    command::{Command, Reply, Sql},
    config::Config,
    error::Result,
    participant::Decision,
    service::Service,
};

/// Runs one saga again and again, with its real handlers on PostgreSQL, each time with another fault:
///
/// - a crash after each commit, and after each call;
/// - each command lost, and each reply;
/// - each handler fails before its effect, or after it, once or always;
/// - each step refuses;
/// - a cancel at each step.
///
/// The same faults strike while the saga compensates. If it gets stuck, the fault ends and an operator retries. After
/// each run, your check says whether all is done or all is undone. Let it also ask the systems that handlers call.
///
/// Each run has a new subject, and tables as your migrations leave them. It needs no Kafka.
#[must_use = "`run` runs it"]
pub struct Faults {
    server_url: String,
    migrations: Vec<&'static str>,
    participants: Vec<(&'static str, Service)>,
    decide: Decide,
}

/// The end of one run of [`Faults`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Aftermath {
    /// [`Status::Completed`] or [`Status::Compensated`].
    pub status: Status,
    /// What the saga was about.
    pub subject_id: Uuid,
    /// The orchestrator's database.
    pub own_db: PgPool,
    participants: HashMap<&'static str, PgPool>,
}

impl Aftermath {
    /// The database of a participant.
    ///
    /// # Errors
    /// There is none with this name.
    pub fn db(&self, participant: &str) -> Result<&PgPool> {
        let unknown = || format!("{participant} is no participant of this test");
        Ok(self.participants.get(participant).ok_or_else(unknown)?)
    }
}

impl Faults {
    /// `server_url` names a PostgreSQL, and a role that may create databases. They are removed afterwards.
    pub fn new(server_url: &str) -> Self {
        Self {
            server_url: server_url.to_owned(),
            migrations: Vec::new(),
            participants: Vec::new(),
            decide: Arc::new(|decision| decision.finish(Reply::done()).boxed()),
        }
    }

    /// A participant: `service` adds its migrations and handlers. For one in another language, write a stand-in.
    pub fn participant(
        mut self,
        name: &'static str,
        service: impl FnOnce(Config) -> Service,
    ) -> Self {
        self.participants
            .push((name, service(Config::new(name, "", ""))));
        self
    }

    /// A migration of the orchestrator, for its [`Sql`] steps.
    pub fn migration(mut self, sql: &'static str) -> Self {
        self.migrations.push(sql);
        self
    }

    /// Your code that ends the wait of a step. By default it is finished with [`Reply::done`].
    pub fn decide<F>(mut self, decide: impl Fn(Decision) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result> + Send + 'static,
    {
        self.decide = Arc::new(move |decision| decide(decision).boxed());
        self
    }

    /// Returns the number of runs.
    ///
    /// # Errors
    /// `check` fails or panics, or a saga does not end. The error names the fault, and has the saga's timeline.
    pub async fn run<S>(
        self,
        data: S::Data,
        check: impl AsyncFn(&Aftermath) -> Result,
    ) -> Result<usize>
    where
        S: Saga<Command = Command, Local = Sql, Reply = Reply>,
    {
        let server: PgConnectOptions = self.server_url.parse()?;
        let mut sweep = Sweep::<S, _> {
            faults: self,
            databases: Vec::new(),
            data,
            check,
            runs: 0,
        };
        let swept = sweep.all(&server).await;
        for database in sweep.databases {
            database.remove(&server).await?;
        }
        swept.map(|()| sweep.runs)
    }
}

struct Sweep<S: Saga, C> {
    faults: Faults,
    /// The orchestrator's, then those of the participants.
    databases: Vec<Database>,
    data: S::Data,
    check: C,
    runs: usize,
}

impl<S, C> Sweep<S, C>
where
    S: Saga<Command = Command, Local = Sql, Reply = Reply>,
    C: AsyncFn(&Aftermath) -> Result,
{
    async fn all(&mut self, server: &PgConnectOptions) -> Result {
        for _ in 0..=self.faults.participants.len() {
            let database = self.databases.push_mut(Database::create(server).await?);
            database.add_libraries().await?;
        }
        // The refusal that comes last and still compensates has the most undos.
        let mut longest_way_back = None;
        for fault in faults_in(&self.one(&[]).await?.1, 0) {
            let (status, moments) = self.one(std::slice::from_ref(&fault)).await?;
            if fault.trouble == Trouble::Refuses && status == Status::Compensated {
                longest_way_back = Some((fault, moments));
            }
        }
        let Some((refusal, moments)) = longest_way_back else {
            return Ok(());
        };
        let refused_at = moments.iter().position(|moment| *moment == refusal.moment);
        for fault in faults_in(&moments, refused_at.map_or(0, |at| at + 1)) {
            self.one(&[refusal.clone(), fault]).await?;
        }
        Ok(())
    }

    /// One run and its check. Returns how it ended, and the moments that it passed.
    async fn one(&mut self, faults: &[Fault]) -> Result<(Status, Vec<Moment>)> {
        self.runs += 1;
        let script = Script::new(faults);
        let saga = SagaRef::new(Uuid::now_v7());
        let why = match self.run_and_check(&saga, &script, faults.is_empty()).await {
            Ok(status) => return Ok((status, script.moments())),
            Err(why) => why,
        };
        let names: Vec<String> = faults.iter().map(Fault::to_string).collect();
        let names = if names.is_empty() {
            "none".to_owned()
        } else {
            names.join(", then ")
        };
        let timeline = self.timeline(saga.saga_id).await.unwrap_or_default();
        Err(format!("{why}\nfault: {names}\n{timeline}").into())
    }

    async fn run_and_check(
        &self,
        saga: &SagaRef,
        script: &Script,
        must_complete: bool,
    ) -> Result<Status> {
        let (own, others) = self.databases.split_first().ok_or("no database")?;
        let participants = || self.faults.participants.iter().zip(others);
        own.reset(&self.faults.migrations).await?;
        for ((_, service), database) in participants() {
            database.reset(&service.migrations).await?;
        }
        let plan = Plan::<S> {
            orchestrator: own.options.clone(),
            participants: participants()
                .map(|((name, service), db)| (*name, db.options.clone(), service.commands.clone()))
                .collect(),
            saga: saga.clone(),
            data: self.data.clone(),
            decide: Arc::clone(&self.faults.decide),
            script: script.clone(),
        };
        let status: Status = until_ended(plan).await?.status.parse()?;
        if must_complete && status != Status::Completed {
            return Err("the saga does not complete even without a fault".into());
        }
        let aftermath = Aftermath {
            status,
            subject_id: saga.subject_id,
            own_db: own.pool.clone(),
            participants: participants()
                .map(|((name, _), db)| (*name, db.pool.clone()))
                .collect(),
        };
        let checked = AssertUnwindSafe((self.check)(&aftermath))
            .catch_unwind()
            .await;
        let checked = checked.unwrap_or_else(|_| Err("it panicked".into()));
        checked.map_err(|why| format!("the saga is {status}, but the check failed: {why}"))?;
        Ok(status)
    }

    async fn timeline(&self, saga_id: Uuid) -> Result<String> {
        let own = self.databases.first().ok_or("no database")?;
        let lines = admin::log(&mut *own.pool.acquire().await?, saga_id, 100).await?;
        let lines: Vec<String> = lines.iter().map(|line| format!("  {line}")).collect();
        Ok(lines.join("\n"))
    }
}

/// Starts a process again after each crash. A thread of its own, because a crash halts the whole thread.
async fn until_ended<S>(plan: Plan<S>) -> Result<SagaView>
where
    S: Saga<Command = Command, Local = Sql, Reply = Reply>,
{
    let (sender, ended) = oneshot::channel();
    std::thread::spawn(move || {
        let ended = std::iter::repeat_with(|| process::run(&plan)).find_map(Result::transpose);
        let _ = sender.send(ended);
    });
    ended
        .await
        .ok()
        .flatten()
        .ok_or("the saga's own code panicked")?
}

/// Every fault that can strike at these moments, from the one at `first` on.
fn faults_in(moments: &[Moment], first: usize) -> Vec<Fault> {
    let mut faults = Vec::new();
    for (at, moment) in moments.iter().enumerate().skip(first) {
        let occurrence = moments.iter().take(at).filter(|it| *it == moment).count();
        faults.extend(moment.troubles().into_iter().map(|trouble| Fault {
            trouble,
            moment: moment.clone(),
            occurrence,
        }));
    }
    faults
}

impl fmt::Debug for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Faults")
            .field("participants", &self.participants)
            .finish_non_exhaustive()
    }
}
