//! The scenario `sleepers`: what sagas cost that sleep in the queue of another system, or whose waits end together.

use std::time::{Duration, Instant};

use tercet_sdk::{
    Action, Call, Config, ErrorKind, Otherwise, Outcome, Outside, OutsideCall, Result, Running,
    Saga, Service, Step, Uuid, Wait, saga,
    sqlx::{self, PgPool},
    tokio::{task::JoinSet, time::sleep},
};

use crate::postgres::Postgres;

const REPLICAS: usize = 3;
const QUEUED: [i64; 3] = [500, 5_000, 50_000];
const WAITING: [i64; 2] = [10_000, 100_000];
const LABELS_PER_SECOND: u32 = 8;
/// Each replica checks its sleeping sagas once in this time. The shortest queue lasts longer.
const MEASURED: Duration = Duration::from_mins(1);
const STARTS_AT_ONCE: i64 = 100;
const POLL: Duration = Duration::from_millis(500);
const GIVE_UP_AFTER: Duration = Duration::from_mins(20);

const LABEL: Action<()> = Action::new("shop", "label");
const RECEIPT: Wait = Wait::named("receipt");
const PAY_OUT: Action<()> = Action::new("shop", "pay-out");

struct Parcel;

impl Saga for Parcel {
    saga!(name = "parcel", data = ());

    fn steps() -> Vec<Step<Self>> {
        vec![LABEL.with(|()| ()).pivot()]
    }
}

struct Payout;

impl Saga for Payout {
    saga!(name = "payout", data = ());

    fn steps() -> Vec<Step<Self>> {
        vec![
            RECEIPT.within(Duration::from_hours(24), Otherwise::Continue),
            PAY_OUT.with(|()| ()).pivot(),
        ]
    }
}

async fn pay_out(call: Call<'_>, (): ()) -> Result<Outcome> {
    let insert = sqlx::query("INSERT INTO payouts VALUES ($1)");
    insert.bind(call.subject_id).execute(call.db).await?;
    Ok(Outcome::Done(()))
}

fn shop(config: Config) -> Service {
    let courier = Outside::new().rate(LABELS_PER_SECOND, Duration::from_secs(1));
    let label = async |_: OutsideCall, ()| Ok(Outcome::Done(()));
    Service::new(config)
        .migration("CREATE TABLE payouts (id uuid)")
        .handle(PAY_OUT, pay_out)
        .handle_outside(LABEL, &courier, label)
}

pub(crate) async fn measure(postgres: &mut Postgres) -> Result {
    for queued in QUEUED {
        let market = Market::open(postgres).await?;
        market
            .run("INSERT INTO tercet_paces VALUES ('shop/label', NULL, now() + interval '1 day')")
            .await?;
        market.start::<Parcel>(queued).await?;
        market
            .until(
                "SELECT count(*) FROM sagas WHERE next_action_at > now() + interval '10 min'",
                queued,
            )
            .await?;
        // A repeat overtakes its saga's first command, so those are still being sent.
        let unchanged = "SELECT count(*) FROM sagas WHERE updated_at < now() - interval '3 s'";
        market.until(unchanged, queued).await?;
        market.run("VACUUM ANALYZE").await?;
        market
            .run("UPDATE tercet_paces SET next_call = now()")
            .await?;
        let before = busy_ms()?;
        sleep(MEASURED).await;
        let busy = busy_ms()? - before;
        let labels = market
            .count("SELECT count(*) FROM sagas WHERE status = 'COMPLETED'")
            .await?;
        println!(
            "{queued:>7} queued: {labels} labels in {MEASURED:?}, {:.1} ms of CPU time each",
            busy / labels as f64
        );
        market.close().await?;
    }
    for waiting in WAITING {
        let market = Market::open(postgres).await?;
        market.start::<Payout>(waiting).await?;
        market
            .until("SELECT count(*) FROM sagas WHERE wait = 'ASLEEP'", waiting)
            .await?;
        market
            .run("UPDATE sagas SET step_since = now() - interval '1 day', next_action_at = now()")
            .await?;
        let began = Instant::now();
        market
            .until("SELECT count(*) FROM payouts", waiting)
            .await?;
        let seconds = began.elapsed().as_secs_f64();
        market.until("SELECT count(DISTINCT subject_id) FROM sagas JOIN payouts ON payouts.id = subject_id AND status = 'COMPLETED'", waiting).await?;
        println!(
            "{waiting:>7} waits end together: all paid once in {seconds:.1} s, {:.0} per second",
            waiting as f64 / seconds
        );
        market.close().await?;
    }
    Ok(())
}

/// Replicas on a new database.
struct Market {
    replicas: Vec<std::sync::Arc<Running>>,
    db: PgPool,
}

impl Market {
    async fn open(postgres: &mut Postgres) -> Result<Self> {
        let (url, mut replicas) = (postgres.create_database("sleepers").await?, Vec::new());
        for _ in 0..REPLICAS {
            let service =
                Service::new(Config::new("market", &url, "")).local_participant("shop", shop);
            replicas.push(std::sync::Arc::new(
                service.saga::<Parcel>().saga::<Payout>().start().await?,
            ));
        }
        let db = replicas[0].db().clone();
        Ok(Self { replicas, db })
    }

    async fn start<S: Saga<Data = ()>>(&self, sagas: i64) -> Result {
        for replica in self
            .replicas
            .iter()
            .cycle()
            .take(usize::try_from(sagas / STARTS_AT_ONCE)?)
        {
            let mut starts = JoinSet::new();
            for _ in 0..STARTS_AT_ONCE {
                let replica = replica.clone();
                starts.spawn(async move {
                    loop {
                        match replica.start::<S>(Uuid::now_v7(), ()).await {
                            Err(error) if error.kind() == ErrorKind::Overloaded => {
                                sleep(POLL / 10).await;
                            }
                            started => return started,
                        }
                    }
                });
            }
            starts
                .join_all()
                .await
                .into_iter()
                .collect::<Result<Vec<_>>>()?;
        }
        Ok(())
    }

    async fn run(&self, sql: &'static str) -> Result {
        Ok(sqlx::raw_sql(sql).execute(&self.db).await.map(drop)?)
    }

    async fn count(&self, sql: &'static str) -> Result<i64> {
        Ok(sqlx::query_scalar(sql).fetch_one(&self.db).await?)
    }

    async fn until(&self, sql: &'static str, wanted: i64) -> Result {
        let began = Instant::now();
        loop {
            match self.count(sql).await? {
                count if count == wanted => return Ok(()),
                count if count > wanted || began.elapsed() > GIVE_UP_AFTER => {
                    return Err(format!("{count} instead of {wanted}: {sql}").into());
                }
                _ => sleep(POLL).await,
            }
        }
    }

    async fn close(self) -> Result {
        for replica in self.replicas {
            replica.shut_down().await?;
        }
        Ok(())
    }
}

/// Returns the CPU time of the whole machine so far, in user and system mode. It needs Linux.
fn busy_ms() -> Result<f64> {
    let stat = std::fs::read_to_string("/proc/stat")?;
    let ticks = stat
        .split_whitespace()
        .skip(1)
        .take(3)
        .map(str::parse::<f64>);
    Ok(ticks.sum::<std::result::Result<f64, _>>()? * 10.0)
}
