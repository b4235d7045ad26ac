//! The benchmark: `scenarios` run one after the other on the same servers, and fill the `results`. `targets` compares
//! them with the project's targets, and `plot` draws them.

mod aged;
mod base;
mod capacity;
mod checkout;
mod cost;
mod disturbances;
mod kafka_requests;
mod plot;
mod results;
mod scenarios;
mod sizes;
mod targets;

use std::{
    fmt, fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use anyhow::Context as _;
use clap::ValueEnum;
use serde::Serialize;
use tercet_client::{
    failure::{Exit, Failure},
    screen::{Screen, seconds, table},
};

use self::{results::Results, scenarios::Runner, targets::Row};
use super::{Comparisons, Setup};

/// In the order in which they run. The outages come early, because Kafka's restart reads all that it has stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(into = "String")]
pub(crate) enum Scenario {
    /// Every scenario
    All,
    /// These services and those of --base at the same time; with --base, customers and latency include it
    Base,
    /// 32 and 128 customers, beside the SQL baseline and --peer; then --old-orders and --backlog
    Customers,
    /// Holds and JSON beside direct orders over gRPC; 100 orders per second beside open challenges
    Checkout,
    /// The cost of an order at 25 per second, the latency at 100 and alone, beside --peer
    Latency,
    /// Kafka is killed and restarted, at 50 orders per second
    KafkaOutage,
    /// payment-service is killed and restarted, at 50 orders per second
    PaymentOutage,
    /// The highest rate that is confirmed with a p99 under 1 s
    Capacity,
    /// 3 times the capacity, then half the capacity
    #[value(name = "overload-3")]
    Overload3,
    /// 10 times the capacity, then half the capacity
    #[value(name = "overload-10")]
    Overload10,
    /// Orders are placed while inventory-service is stopped, and finish when it is back
    Drain,
    /// The cost of an order at 25 per second on tables with ten times --orders old ones, after a checkpoint
    Aged,
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_possible_value()
            .map_or(Ok(()), |it| f.write_str(it.get_name()))
    }
}

impl From<Scenario> for String {
    fn from(scenario: Scenario) -> Self {
        scenario.to_string()
    }
}

/// The scenarios and their sizes.
#[derive(Debug)]
pub(crate) struct Bench {
    pub(crate) scenarios: Vec<Scenario>,
    /// Of an overload or an outage. The other durations are fractions of it.
    pub(crate) duration: Duration,
    /// Instead of the rates of checkout, latency and the outages.
    pub(crate) rate: Option<u32>,
    /// Instead of searching for it.
    pub(crate) capacity: Option<u32>,
    /// For each number of customers.
    pub(crate) orders: usize,
    /// The sagas of the drain.
    pub(crate) waiting: usize,
    /// The open challenges of the checkout.
    pub(crate) challenges: usize,
    /// The folder with the programs of another commit.
    pub(crate) base: Option<PathBuf>,
    /// Of the comparison with the base.
    pub(crate) rounds: u32,
    pub(crate) more: Comparisons,
    /// The folder for the JSON and the plot.
    pub(crate) results: Option<PathBuf>,
}

impl Bench {
    /// A part of the duration, in whole seconds.
    fn fraction(&self, divisor: u64) -> Duration {
        Duration::from_secs(self.duration.as_secs().div_ceil(divisor))
    }

    /// Whether the scenario runs. The capacity is searched for if another scenario needs it.
    pub(crate) fn has(&self, scenario: Scenario) -> bool {
        let is_named = |it| self.scenarios.contains(&it) || self.scenarios.contains(&Scenario::All);
        let needs_capacity = [
            Scenario::Capacity,
            Scenario::Overload3,
            Scenario::Overload10,
            Scenario::Drain,
        ];
        match scenario {
            Scenario::All => false,
            Scenario::Base => {
                let including = [Scenario::Base, Scenario::Customers, Scenario::Latency];
                self.base.is_some() && including.into_iter().any(is_named)
            }
            Scenario::Capacity => {
                self.capacity.is_none() && needs_capacity.into_iter().any(is_named)
            }
            _ => is_named(scenario),
        }
    }
}

#[derive(Serialize)]
struct Output<'a> {
    targets: Vec<Row>,
    #[serde(flatten)]
    results: &'a Results,
}

/// Runs the scenarios and prints the table, also if some fail or a signal stops the run.
pub(crate) async fn run(setup: &Setup, bench: &Bench, screen: &Screen) -> Result<(), Failure> {
    if let Some(folder) = &bench.results {
        fs::create_dir_all(folder)
            .with_context(|| format!("cannot create {}", folder.display()))?;
    }
    let (started, mut has_started) = (Instant::now(), false);
    let mut results = Results {
        capacity: bench.capacity,
        ..Results::default()
    };
    let ran = setup.run(screen, async |system| {
        has_started = true;
        Runner::new(system, setup, bench, &mut results, screen)
            .run_all()
            .await;
        failure_of(&results)
    });
    let ran = ran.await;
    if has_started {
        let output = Output {
            targets: targets::rows(&results),
            results: &results,
        };
        screen.one(&output, |it, style| {
            format!("\n{}", table(&it.targets, style))
        });
        if let Some(folder) = &bench.results {
            write(folder, &output, screen)?;
        }
        screen.note(&format!(
            "the benchmark took {}",
            seconds(started.elapsed())
        ));
    }
    ran
}

fn failure_of(results: &Results) -> Result<(), Failure> {
    if results.failures.is_empty() {
        return Ok(());
    }
    let mut failure = Failure::new(Exit::Failed, "parts of the benchmark failed");
    let details = results
        .failures
        .iter()
        .map(|it| (it.name(), it.error.clone()));
    failure.details = details.collect();
    Err(failure)
}

fn write(folder: &Path, output: &Output<'_>, screen: &Screen) -> anyhow::Result<()> {
    let json = ("bench.json", serde_json::to_string_pretty(output)?);
    let plot = plot::draw(output.results).map(|svg| ("bench.svg", svg));
    for (name, text) in [json].into_iter().chain(plot) {
        let path = folder.join(name);
        fs::write(&path, text + "\n")
            .with_context(|| format!("cannot write {}", path.display()))?;
        screen.note(&format!("wrote {}", path.display()));
    }
    Ok(())
}
