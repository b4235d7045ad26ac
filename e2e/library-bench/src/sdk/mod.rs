//! The scenario `sdk`: callers each wait for one saga before they start the next.

mod contestants;
mod durare;
pub(crate) mod sleepers;
mod table;
mod wal;
mod work;

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use clap::ValueEnum as _;
use tercet_sdk::{
    Result,
    tokio::{task::JoinSet, time::timeout},
};

pub(crate) use self::work::Work;
use self::{
    contestants::{Contestant, Contestants},
    table::{Figures, Table},
    wal::Wal,
    work::STEPS,
};
use crate::{Options, median, postgres::Postgres};

const CALLERS: [usize; 3] = [1, 32, 128];
const WARM_UP_CALLERS: usize = 8;
/// For the sagas that are running at the end of a measurement.
const FINISH_WITHIN: Duration = Duration::from_mins(1);

struct Bench {
    contestants: Arc<Contestants>,
    wal: Wal,
    duration: Duration,
}

pub(crate) async fn compare(postgres: &mut Postgres, options: &Options) -> Result {
    for work in Work::value_variants() {
        if options.steps.is_empty() || options.steps.contains(work) {
            Box::pin(compare_with(*work, postgres, options)).await?;
        }
    }
    println!("\n{}", table::LEGEND);
    Ok(())
}

async fn compare_with(work: Work, postgres: &mut Postgres, options: &Options) -> Result {
    eprintln!(
        "starting the SDK's services, DBOS and durare. Each step: {}",
        work.description()
    );
    let wal = Wal::open(postgres).await?;
    let contestants = Box::pin(Contestants::start(work, postgres, &options.kafka_brokers)).await?;
    let mut bench = Bench {
        contestants: Arc::new(contestants),
        wal,
        duration: Duration::from_secs(options.seconds),
    };
    eprintln!("warm-up");
    bench
        .take_turns(WARM_UP_CALLERS, &mut Table::default())
        .await?;
    let mut table = Table::default();
    for round in 1..=options.rounds {
        eprintln!("round {round} of {}", options.rounds);
        for callers in CALLERS {
            bench.take_turns(callers, &mut table).await?;
        }
    }
    table.print(&work.description());
    let contestants = Arc::into_inner(bench.contestants).ok_or("a caller is still running")?;
    contestants.stop().await
}

impl Bench {
    /// A machine's speed drifts, so figures that are compared are measured directly after each other.
    async fn take_turns(&mut self, callers: usize, table: &mut Table) -> Result {
        for &contestant in self.contestants.all() {
            let name = format!("{callers} calling {}", contestant.name());
            let figures = self.measure(contestant, callers).await;
            let figures = figures.map_err(|why| format!("{name}: {why}"))?;
            eprintln!(
                "  {name}: p50 {:.1} ms, {:.0} per second, {:.2} commits each",
                figures.p50_ms, figures.per_second, figures.commits
            );
            table.add(callers, contestant, figures);
        }
        Ok(())
    }

    async fn measure(&mut self, contestant: Contestant, callers: usize) -> Result<Figures> {
        let rows_before = self.contestants.count_rows(contestant).await?;
        let position = self.wal.position().await?;
        let start = Instant::now();
        let mut tasks = JoinSet::new();
        for _ in 0..callers {
            tasks.spawn(call_until(
                start + self.duration,
                self.contestants.clone(),
                contestant,
            ));
        }
        let results = timeout(self.duration + FINISH_WITHIN, tasks.join_all()).await;
        let seconds = start.elapsed().as_secs_f64();
        let results = results.map_err(|_| format!("a saga took more than {FINISH_WITHIN:?}"))?;
        let times_ms = results.into_iter().collect::<Result<Vec<_>>>()?.concat();

        let commits = self.wal.commits_since(&position).await?;
        let rows = self.contestants.count_rows(contestant).await? - rows_before;
        let sagas = times_ms.len();
        let expected = i64::try_from(sagas * STEPS.len())?;
        if rows != expected {
            return Err(format!("{sagas} sagas wrote {rows} rows instead of {expected}").into());
        }
        Ok(Figures {
            p50_ms: median(times_ms),
            per_second: sagas as f64 / seconds,
            commits: commits as f64 / sagas as f64,
        })
    }
}

/// Runs at least one saga, and returns the milliseconds that each took.
async fn call_until(
    end: Instant,
    contestants: Arc<Contestants>,
    contestant: Contestant,
) -> Result<Vec<f64>> {
    let mut times_ms = Vec::new();
    while times_ms.is_empty() || Instant::now() < end {
        let start = Instant::now();
        contestants.book_trip(contestant).await?;
        times_ms.push(start.elapsed().as_secs_f64() * 1_000.0);
    }
    Ok(times_ms)
}
