//! The same three steps in six ways.

use std::time::Duration;

use dbos::{DBOS, WorkflowRef};
use tercet_sdk::{
    Action, Call, Config, Local, Outcome, Outside, Result, Running, Saga, Service, Step, Uuid,
    sqlx::{self, PgPool},
    untyped::{Command, Reply},
};
use tercet_testbed::delay_proxy::DelayProxy;

use super::{
    durare::Durare,
    work::{STEPS, TABLES, Work, call_other_system},
};
use crate::postgres::Postgres;

/// With its two for batches, the SDK then has 20 connections, as the others have.
const POOL_SIZE: u32 = 18;
/// A handler that shares transactions or calls another system opens three more for batches.
const POOL_SIZE_WITH_BATCHES: u32 = 15;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Contestant {
    Local,
    Shared,
    Split,
    Dbos,
    Durare,
    NoEngine,
}

impl Contestant {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Local => "SDK in one process",
            Self::Shared => "SDK, shared transaction",
            Self::Split => "SDK over gRPC and Kafka",
            Self::Dbos => "DBOS",
            Self::Durare => "durare",
            Self::NoEngine => "no engine",
        }
    }
}

/// All of them run from the first measurement to the last, each on databases of its own.
pub(super) struct Contestants {
    work: Work,
    _proxies: Vec<DelayProxy>,
    local: Running,
    shared: Running,
    orchestrator: Running,
    participant: Running,
    dbos: DBOS,
    workflow: WorkflowRef<String, ()>,
    dbos_pool: PgPool,
    durare: Durare,
    /// Only for counting the rows.
    durare_pool: PgPool,
    plain_pool: PgPool,
}

impl Contestants {
    pub(super) async fn start(work: Work, postgres: &mut Postgres, brokers: &str) -> Result<Self> {
        let (mut urls, mut proxies) = ([const { String::new() }; 7], Vec::new());
        for url in &mut urls {
            *url = postgres.create_database("sdk").await?;
            if work == Work::Far {
                proxies.push(DelayProxy::insert(url, Duration::from_millis(1))?);
            }
        }
        let [local, shared, participant, orchestrator, url, durare, plain] = urls;
        let prefix = format!("{}-{}", postgres.prefix, work as u8);
        let config = |name, url: &str, brokers| {
            let mut config = Config::new(name, url, brokers);
            let has_batches = work == Work::Outside || url == shared;
            config.pool_size = if has_batches {
                POOL_SIZE_WITH_BATCHES
            } else {
                POOL_SIZE
            };
            config.topic_prefix.clone_from(&prefix);
            config
        };
        let local =
            trips(config("trips", &local, "")).local_participant("agency", |it| agency(it, work));
        let shared = trips(config("trips", &shared, ""))
            .local_participant("agency", |it| agency(it, work).sharing_transactions());
        let participant = agency(config("agency", &participant, brokers), work)
            .start()
            .await?;
        let orchestrator =
            trips(config("trips", &orchestrator, brokers)).participant("agency", participant.url());

        let dbos_pool = create_table(&url).await?;
        let dbos = DBOS::new(dbos::Config {
            app_version: Some("1".to_owned()),
            ..dbos::Config::new("trips", url)
        });
        let pool = dbos_pool.clone();
        let workflow = dbos.register_workflow("trip", move |trip: String| {
            run_workflow(work, pool.clone(), trip)
        })?;
        dbos.launch().await?;

        let plain_pool = create_table(&plain).await?;
        Ok(Self {
            work,
            _proxies: proxies,
            local: local.start().await?,
            shared: shared.start().await?,
            orchestrator: orchestrator.start().await?,
            participant,
            dbos,
            workflow,
            dbos_pool,
            durare: Durare::start(work, &durare).await?,
            durare_pool: create_table(&durare).await?,
            plain_pool,
        })
    }

    /// Those that are measured, in the order of their turns.
    pub(super) fn all(&self) -> &'static [Contestant] {
        use Contestant::{Dbos, Durare, Local, NoEngine, Shared, Split};
        match self.work {
            Work::Row => &[Durare, Local, Dbos, Shared, Split, NoEngine],
            // A call to another system cannot be part of a transaction.
            Work::Outside => &[Local, Dbos],
            _ => &[Durare, Local, Dbos],
        }
    }

    /// Returns when all steps of a new trip are done.
    pub(super) async fn book_trip(&self, contestant: Contestant) -> Result {
        let trip = Uuid::now_v7();
        match contestant {
            Contestant::Local => run_saga(&self.local, trip).await?,
            Contestant::Shared => run_saga(&self.shared, trip).await?,
            Contestant::Split => run_saga(&self.orchestrator, trip).await?,
            Contestant::Dbos => self.workflow.run(trip.to_string()).await?,
            Contestant::Durare => self.durare.book_trip(trip).await?,
            Contestant::NoEngine => {
                for step in STEPS {
                    self.work
                        .on(&self.plain_pool, format!("{trip}:{step}"))
                        .await?;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn count_rows(&self, contestant: Contestant) -> Result<i64> {
        let pool = match contestant {
            Contestant::Local => self.local.db(),
            Contestant::Shared => self.shared.db(),
            Contestant::Split => self.participant.db(),
            Contestant::Dbos => &self.dbos_pool,
            Contestant::Durare => &self.durare_pool,
            Contestant::NoEngine => &self.plain_pool,
        };
        self.work.count_effects(pool).await
    }

    pub(super) async fn stop(self) -> Result {
        self.dbos.shutdown().await;
        self.durare.stop().await?;
        self.local.stop().await?;
        self.shared.stop().await?;
        self.orchestrator.stop().await?;
        self.participant.stop().await
    }
}

struct Trip;

impl Saga for Trip {
    const NAME: &str = "trip";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let [car, room, seat] = STEPS;
        let book = |(): &()| Command::new("agency", "book", "");
        let cancel = |(): &()| Command::new("agency", "cancel", "");
        vec![
            Step::compensatable(car, book).undo(cancel),
            Step::compensatable(room, book).undo(cancel),
            Step::pivot(seat, book),
        ]
    }
}

fn trips(config: Config) -> Service {
    Service::new(config).saga::<Trip>()
}

fn agency(config: Config, work: Work) -> Service {
    let service = Service::new(config)
        .state(work)
        .migration(TABLES)
        .handle_undo(Action::<()>::new("agency", "").undo("cancel"), cancel);
    if work != Work::Outside {
        return service.handle(Action::new("agency", "book"), book);
    }
    // DBOS has no limit.
    service.handle_outside(
        Action::new("agency", "book"),
        &Outside::new().calls_max(128),
        |_, _: String| async {
            call_other_system().await;
            Ok(Outcome::Done(()))
        },
    )
}

async fn book(call: Call<'_>, _: String) -> Result<Outcome> {
    call.state::<Work>()?
        .in_transaction(call.db, call.id)
        .await?;
    Ok(Outcome::Done(()))
}

async fn cancel(call: Call<'_>, _: String) -> Result {
    let delete = sqlx::query("DELETE FROM bookings WHERE id = $1");
    delete.bind(call.id).execute(call.db).await?;
    Ok(())
}

async fn run_saga(service: &Running, trip: Uuid) -> Result {
    let id = service.start::<Trip>(trip, ()).await?;
    let saga = service.finished(id).await?;
    if saga.status != "COMPLETED" {
        return Err(format!("a saga did not complete: {saga:?}").into());
    }
    Ok(())
}

async fn run_workflow(work: Work, pool: PgPool, trip: String) -> dbos::Result<()> {
    for step in STEPS {
        let (pool, id) = (pool.clone(), format!("{trip}:{step}"));
        dbos::step(step, move || {
            let (pool, id) = (pool.clone(), id.clone());
            async move {
                // DBOS stores a step's error, and sqlx's is not serializable. The count of rows fails the run.
                if let Err(error) = work.on(&pool, id).await {
                    eprintln!("DBOS step failed: {error}");
                }
                dbos::Result::Ok(())
            }
        })
        .await?;
    }
    Ok(())
}

async fn create_table(url: &str) -> Result<PgPool> {
    let pool = PgPool::connect(url).await?;
    sqlx::raw_sql(TABLES).execute(&pool).await?;
    Ok(pool)
}
