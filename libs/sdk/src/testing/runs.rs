//! Chooses the faults of each run, runs it, and calls the author's check.

use std::{
    collections::{HashMap, VecDeque},
    panic::AssertUnwindSafe,
    slice,
    sync::Arc,
};

use futures::FutureExt as _;
use sqlx::{Connection as _, PgConnection, postgres::PgConnectOptions};
use tercet_saga::{COMMAND_REJECTED, NO_ACK, Saga, Status};
use tercet_saga_postgres::{
    SagaRef,
    admin::{self, SagaView},
};
use tokio::sync::oneshot;
use uuid::Uuid;

use super::{
    database::Database,
    fault::{Fault, Moment, Script, Trouble},
    faults::{Aftermath, Faults, Setup},
    process::{self, Handlers, Plan},
};
use crate::{
    command::{Command, Reply},
    error::Result,
    local::Local,
    service::Service,
};

impl Faults {
    /// Runs the saga once for each fault, calls `check` after each run, and returns the number of runs. With `data`,
    /// the saga must complete if there is no fault.
    ///
    /// # Errors
    /// Fails if `check` fails or panics, or if a saga does not end. The error names the fault, and has the saga's
    /// timeline.
    pub async fn run<S>(
        self,
        data: S::Data,
        check: impl AsyncFn(&Aftermath) -> Result,
    ) -> Result<usize>
    where
        S: Saga<Command = Command, Local = Local, Reply = Reply>,
    {
        run_all::<S>(self, data, Status::Completed, check).await
    }

    /// Runs the test as [`run`](Self::run) does, but with data that a handler or a [decision](Self::decide) refuses.
    /// This tests your own code for that refusal.
    ///
    /// # Errors
    /// Fails for the same causes as `run`, and if the run without a fault does not compensate because of a refusal.
    pub async fn run_refused<S>(
        self,
        data: S::Data,
        check: impl AsyncFn(&Aftermath) -> Result,
    ) -> Result<usize>
    where
        S: Saga<Command = Command, Local = Local, Reply = Reply>,
    {
        run_all::<S>(self, data, Status::Compensated, check).await
    }
}

/// Returns the number of runs. `expected` is the end of the one without a fault.
async fn run_all<S>(
    faults: Faults,
    data: S::Data,
    expected: Status,
    check: impl AsyncFn(&Aftermath) -> Result,
) -> Result<usize>
where
    S: Saga<Command = Command, Local = Local, Reply = Reply>,
{
    for step in faults.decisions.iter().map(|it| it.step) {
        if !S::steps().iter().any(|it| it.name() == step) {
            return Err(format!("Faults::decide_step: the saga has no step {step}").into());
        }
    }
    let server = tercet_connect::postgres::options(&faults.server_url)?;
    let mut sweep = Sweep::<S, _> {
        faults,
        databases: Vec::new(),
        data,
        expected,
        check,
        runs: 0,
        tried: Vec::new(),
        history: VecDeque::new(),
    };
    let swept = Box::pin(sweep.all(&server)).await;
    for database in sweep.databases {
        database.remove(&server).await?;
    }
    swept.map(|()| sweep.runs)
}

struct Sweep<S: Saga, C> {
    faults: Faults,
    /// The orchestrator's, then those of the participants that are not local.
    databases: Vec<Database>,
    data: S::Data,
    expected: Status,
    check: C,
    runs: usize,
    /// The moments that have had a fault.
    tried: Vec<Moment>,
    /// The faults and the moments of each run that [`Self::fail_remaining_points`] has yet to read.
    history: VecDeque<(Vec<Fault>, Vec<Moment>)>,
}

impl<S, C> Sweep<S, C>
where
    S: Saga<Command = Command, Local = Local, Reply = Reply>,
    C: AsyncFn(&Aftermath) -> Result,
{
    /// The faults of handlers come first: they find most mistakes, and their names say where to look.
    async fn all(&mut self, server: &PgConnectOptions) -> Result {
        for _ in 0..=self.faults.participants.len() {
            let database = self.databases.push_mut(Database::create(server).await?);
            database.add_libraries().await?;
        }
        let mut later = Vec::new();
        // The refusal that comes last and still compensates has the most undos.
        let mut longest_way_back = None;
        let (_, moments) = self.one(&[]).await?;
        let mut services = self
            .faults
            .participants
            .iter()
            .chain(&self.faults.local_participants);
        if services.any(|it| it.1.commands.iter().any(|it| it.shares_transactions)) {
            self.compare_together().await?;
        }
        for fault in faults_in(&moments, 0) {
            if !fault.is_in_handler() {
                later.push(vec![fault]);
                continue;
            }
            let (status, moments) = self.one(slice::from_ref(&fault)).await?;
            if fault.trouble == Trouble::Refuses && status == Status::Compensated {
                longest_way_back = Some((fault, moments));
            }
        }
        // With refused data, the run without a fault has passed the undos already.
        if let Some((refusal, moments)) = longest_way_back
            && self.expected == Status::Completed
        {
            let refused_at = moments.iter().position(|moment| *moment == refusal.moment);
            for fault in faults_in(&moments, refused_at.map_or(0, |at| at + 1)) {
                if fault.is_in_handler() {
                    self.one(&[refusal.clone(), fault]).await?;
                } else {
                    later.push(vec![refusal.clone(), fault]);
                }
            }
        }
        self.fail_remaining_points().await?;
        for faults in later {
            self.one(&faults).await?;
        }
        self.fail_remaining_points().await
    }

    /// For handlers that share transactions: as many sagas must end well together as one after the other.
    async fn compare_together(&mut self) -> Result {
        let mut all = vec![self.data.clone()];
        for other in &self.faults.other_data {
            all.push(
                serde_json::from_value(other.clone())
                    .map_err(|why| format!("Faults::beside: {why}"))?,
            );
        }
        all.resize(all.len().max(2), self.data.clone());
        self.runs += 2;
        let advice = "a handler shares transactions, so `prepare` and the check must work with several subjects";
        let apart = self
            .several(&all, 1)
            .await
            .map_err(|why| format!("{why}\nfault: none, but {advice}"))?;
        let why = match self.several(&all, all.len()).await {
            Ok(completed) if completed == apart => return Ok(()),
            Ok(completed) => {
                format!("{completed} sagas complete, but {apart} if they run one after the other")
            }
            Err(why) => why.to_string(),
        };
        Err(format!("{why}\nfault: {} sagas share their transactions", all.len()).into())
    }

    /// Runs a saga for each of `all`, so many at a time, and checks each. Returns how many have completed.
    async fn several(&self, all: &[S::Data], at_a_time: usize) -> Result<usize> {
        let sagas: Vec<_> = all
            .iter()
            .map(|data| (SagaRef::new(Uuid::now_v7()), data.clone()))
            .collect();
        let setup = self.reset(Uuid::nil()).await?;
        let setup_of = |subject_id| Setup {
            subject_id,
            ..setup.clone()
        };
        for (saga, _) in &sagas {
            self.prepare(&setup_of(saga.subject_id)).await?;
        }
        let mut ended = Vec::new();
        for together in sagas.chunks(at_a_time) {
            ended.extend(until_ended(self.plan(together.to_vec(), &Script::default())?).await?);
        }
        for saga in &ended {
            self.judge(setup_of(saga.subject_id), saga.status.parse()?)
                .await?;
        }
        Ok(ended
            .iter()
            .filter(|it| it.status == Status::Completed.as_str())
            .count())
    }

    /// Fails the points that are passed only after another fault. Those of an undo also fail when it lacks its step's
    /// result, because that is usually another branch.
    async fn fail_remaining_points(&mut self) -> Result {
        while let Some((earlier, moments)) = self.history.pop_front() {
            let mut remaining = faults_in(&moments, 0);
            remaining.retain(|fault| {
                let Moment::Inside(target, _) = &fault.moment else {
                    return false;
                };
                !self.tried.contains(&fault.moment)
                    || matches!(earlier.as_slice(), [only] if only.hides_result_from(target))
            });
            for fault in remaining {
                let mut faults = earlier.clone();
                faults.push(fault);
                self.one(&faults).await?;
            }
        }
        Ok(())
    }

    /// One run and its check. Returns how it ended, and the moments that it passed.
    async fn one(&mut self, faults: &[Fault]) -> Result<(Status, Vec<Moment>)> {
        self.runs += 1;
        let script = Script::new(faults);
        let saga = SagaRef::new(Uuid::now_v7());
        let why = match self.run_and_check(&saga, &script, faults.is_empty()).await {
            Ok(status) => {
                self.tried.extend(faults.last().map(|it| it.moment.clone()));
                self.history.push_back((faults.to_vec(), script.moments()));
                return Ok((status, script.moments()));
            }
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
        is_faultless: bool,
    ) -> Result<Status> {
        let setup = self.reset(saga.subject_id).await?;
        self.prepare(&setup).await?;
        let ended =
            until_ended(self.plan(vec![(saga.clone(), self.data.clone())], script)?).await?;
        let status: Status = ended.first().ok_or("the saga is gone")?.status.parse()?;
        if is_faultless {
            self.check_expected(saga.saga_id, status).await?;
        }
        self.judge(setup, status).await?;
        Ok(status)
    }

    async fn prepare(&self, setup: &Setup) -> Result {
        for prepare in &self.faults.preparations {
            let prepared = without_panic(async { prepare(setup.clone()).await }).await;
            prepared.map_err(|why| format!("prepare failed: {why}"))?;
        }
        Ok(())
    }

    async fn judge(&self, setup: Setup, status: Status) -> Result {
        let checked = without_panic((self.check)(&setup.into_aftermath(status))).await;
        Ok(checked.map_err(|why| format!("the saga is {status}, but the check failed: {why}"))?)
    }

    async fn reset(&self, subject_id: Uuid) -> Result<Setup> {
        let faults = &self.faults;
        let (own, others) = self.databases.split_first().ok_or("no database")?;
        let mut migrations = faults.migrations.clone();
        for (_, service) in &faults.local_participants {
            migrations.extend_from_slice(&service.migrations);
        }
        let own_db = own.reset(&faults.migrators, &migrations).await?;
        let mut participants = HashMap::new();
        for (name, _) in &faults.local_participants {
            participants.insert(*name, own_db.clone());
        }
        for ((name, service), database) in faults.participants.iter().zip(others) {
            let pool = if service.migrations.is_empty() {
                database.reset(&faults.migrators, &[]).await?
            } else {
                database.reset(&[], &service.migrations).await?
            };
            participants.insert(*name, pool);
        }
        Ok(Setup {
            subject_id,
            own_db,
            participants,
        })
    }

    fn plan(&self, sagas: Vec<(SagaRef, S::Data)>, script: &Script) -> Result<Plan<S>> {
        let (own, others) = self.databases.split_first().ok_or("no database")?;
        let handlers = |part: &(&'static str, Service), database: Option<&Database>| Handlers {
            participant: part.0,
            database: database.map(|it| it.libraries.clone()),
            named: part.1.commands.clone(),
            state: self.faults.state.within(&part.1.state),
        };
        let local = self.faults.local_participants.iter();
        let local = local.map(|part| handlers(part, None));
        let remote = self.faults.participants.iter().zip(others);
        let remote = remote.map(|(part, database)| handlers(part, Some(database)));
        Ok(Plan {
            orchestrator: own.libraries.clone(),
            participants: local.chain(remote).collect(),
            sagas,
            state: self
                .faults
                .local_participants
                .iter()
                .fold(self.faults.state.clone(), |state, it| {
                    state.within(&it.1.state)
                }),
            decide: Arc::clone(&self.faults.decide),
            decisions: self.faults.decisions.clone(),
            script: script.clone(),
        })
    }

    /// If the run without a fault ends in another way, the test would pass without reaching the code that it is for.
    async fn check_expected(&self, saga_id: Uuid, status: Status) -> Result {
        let why = match (self.expected, status) {
            (Status::Completed, Status::Completed) => return Ok(()),
            (Status::Completed, _) => {
                "the saga does not complete even without a fault; for data that is refused, use Faults::run_refused"
            }
            (_, Status::Compensated) => {
                let details = admin::details(&mut self.connect().await?, saga_id).await?;
                let reason = details.failure.map(|it| it.reason);
                if !matches!(reason.as_deref(), Some(NO_ACK | COMMAND_REJECTED)) {
                    return Ok(());
                }
                "the saga compensates because of an error, but Faults::run_refused needs a refusal"
            }
            _ => "no step refuses this data; use Faults::run",
        };
        Err(why.into())
    }

    async fn timeline(&self, saga_id: Uuid) -> Result<String> {
        let lines = admin::log(&mut self.connect().await?, saga_id, 100).await?;
        let lines: Vec<String> = lines.iter().map(|line| format!("  {line}")).collect();
        Ok(lines.join("\n"))
    }

    async fn connect(&self) -> Result<PgConnection> {
        let own = self.databases.first().ok_or("no database")?;
        Ok(PgConnection::connect_with(&own.libraries).await?)
    }
}

/// After a panic in the author's code, the fault must still be named and the databases removed.
async fn without_panic(code: impl Future<Output = Result>) -> Result {
    let ended = AssertUnwindSafe(code).catch_unwind().await;
    ended.unwrap_or_else(|_| Err("it panicked".into()))
}

/// Starts a process again after each crash. A thread of its own, because a crash halts the whole thread.
async fn until_ended<S>(plan: Plan<S>) -> Result<Vec<SagaView>>
where
    S: Saga<Command = Command, Local = Local, Reply = Reply>,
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
