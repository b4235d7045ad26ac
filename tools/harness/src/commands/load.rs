//! `tercet load`: throughput, latencies and cost of an order.

use std::{
    path::{self, PathBuf},
    time::Duration,
};

use clap::{ArgGroup, Args, value_parser};
use tercet_client::{failure::Failure, screen::Screen};

use crate::{
    load::{
        self, Comparisons, Round, Setup,
        bench::{self, Bench, Scenario},
    },
    stack::Part,
    system::{BrokerKind, Relay, ServerOptions},
};

const RATE_SECONDS: u32 = 10;
const SCENARIO_SECONDS: u32 = 60;

/// Options of `tercet load`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("timed").args(["rate", "scenario"]).multiple(true), after_help = "\
This starts a system like `tercet demo`, but always with a real Kafka: the embedded broker drops records
under load. An audit follows the measurement. Use a release build: make bench has one.

By default, each customer places an order, waits until it is confirmed, and places the next one.

With --rate, orders arrive independently (Poisson, the same in every run). Latency counts from the planned
moment of sending. A call that gets OVERLOADED counts as refused, and no call is repeated. Confirmed per
second are the confirmations that arrive during the load, without its first second.

With --scenario, a table compares the results with the project's targets. The capacity may lose 5 calls in
1,000. Latency is back to normal when, for 5 s, no call is refused or fails and no order is cancelled or
has waited for more than 1 s. After an outage, that time counts from the moment the process serves again.

Exit code 1 if an order did not finish, a customer's order was not confirmed, a scenario failed, or the
audit found an error. A missed target is not an error.

Examples:
  tercet load --orders 10000 --concurrency 64
  tercet load --concurrency 1 --orders 500 --output json
  tercet load --rate 100 --seconds 30 --database-delay-ms 2 --card-delay-ms 300
  tercet load --scenario overload-10,drain --capacity 400 --seconds 20 --waiting 5000
  tercet load --scenario all --results target/bench")]
pub struct Load {
    /// Number of orders
    #[arg(long, value_name = "N", default_value_t = 2_000, value_parser = value_parser!(u32).range(1..=100_000))]
    orders: u32,
    /// Number of concurrent customers
    #[arg(long, value_name = "C", default_value_t = 32, value_parser = value_parser!(u32).range(1..=200), conflicts_with = "timed")]
    concurrency: u32,
    /// Orders per second that arrive independently; with --scenario, the rate of checkout, latency and outages
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=20_000))]
    rate: Option<u32>,
    /// Duration of --rate [default: 10], or of an overload or outage [default: 60]; other steps are shorter
    #[arg(long, value_name = "S", value_parser = value_parser!(u32).range(1..=600), requires = "timed")]
    seconds: Option<u32>,
    /// Scenarios to run, separated by commas
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    scenario: Vec<Scenario>,
    /// The capacity in orders per second, instead of a search for it
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=20_000), requires = "scenario")]
    capacity: Option<u32>,
    /// Number of waiting sagas in the drain
    #[arg(long, value_name = "N", default_value_t = 50_000, value_parser = value_parser!(u32).range(1..=300_000), requires = "scenario")]
    waiting: u32,
    /// Number of open challenges in the checkout
    #[arg(long, value_name = "N", default_value_t = 5_000, value_parser = value_parser!(u32).range(1..=50_000), requires = "scenario")]
    challenges: u32,
    /// Compare with the service programs and gateway-sim in this folder, which run at the same time
    #[arg(
        long,
        value_name = "FOLDER",
        requires = "scenario",
        required_if_eq("scenario", "base")
    )]
    base: Option<PathBuf>,
    /// Rounds beside --base; the sides swap servers after each, so use an even number
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = value_parser!(u32).range(2..=100), requires = "base")]
    rounds: u32,
    /// Write bench.json and the plot bench.svg into this folder
    #[arg(long, value_name = "FOLDER", requires = "scenario")]
    results: Option<PathBuf>,
    /// Time that the card processor takes for a charge
    #[arg(long, value_name = "MS", default_value_t = 0, value_parser = value_parser!(u32).range(..=5_000))]
    card_delay_ms: u32,
    /// Time added to each round trip to PostgreSQL, by a proxy on the loopback
    #[arg(long, value_name = "MS", default_value_t = 0, value_parser = value_parser!(u32).range(..=50))]
    database_delay_ms: u32,
    /// Also measure plain SQL clients that write the same rows, for comparison
    #[arg(long, conflicts_with = "timed")]
    sql_baseline: bool,
    /// Measure again after storing so many old orders, with about 2 kB of disk each
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=100_000_000))]
    old_orders: Option<u32>,
    /// Also measure how fast so many pending events are published
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=10_000_000))]
    backlog: Option<u32>,
    /// Also run `PROGRAM POSTGRES_URL ORDERS CONCURRENCY`, whose last line is its orders per second; a line
    /// `p50_ms NUMBER` before it is optional
    #[arg(long, value_name = "PROGRAM", conflicts_with = "postgres_url")]
    peer: Option<PathBuf>,
    /// Who publishes the outboxes
    #[arg(long, value_enum, default_value_t = Relay::Own, conflicts_with_all = ["scenario", "backlog", "sql_baseline"])]
    relay: Relay,
    /// A running Kafka to use instead of a private one; its CPU time is not measured
    #[arg(long, value_name = "HOST:PORT", env = "TERCET_LOAD_KAFKA_BROKERS")]
    kafka_brokers: Option<String>,
    /// A running PostgreSQL server to use instead of a private one, as a superuser; its CPU time is not
    /// measured
    #[arg(
        long,
        value_name = "URL",
        env = "TERCET_LOAD_POSTGRES_URL",
        hide_env_values = true
    )]
    postgres_url: Option<String>,
}

impl Load {
    /// Runs the measurement.
    pub async fn run(self, screen: &Screen) -> Result<(), Failure> {
        let setup = Setup {
            servers: ServerOptions {
                postgres_url: self.postgres_url.clone(),
                broker: BrokerKind::Kafka,
                kafka_brokers: self.kafka_brokers.clone(),
            },
            relay: self.relay,
            card_delay: Duration::from_millis(self.card_delay_ms.into()),
            database_delay: Duration::from_millis(self.database_delay_ms.into()),
        };
        let more = self.comparisons()?;
        if !self.scenario.is_empty() {
            return bench::run(&setup, &self.bench(more)?, screen).await;
        }
        if let Some(rate) = self.rate {
            if more.peer.is_some() || more.old_orders.or(more.backlog).is_some() {
                let what = "--peer, --old-orders and --backlog cannot be used with --rate alone";
                return Err(Failure::usage(what).advise("leave out --rate"));
            }
            return load::run_rate(&setup, rate, self.duration(RATE_SECONDS), screen).await;
        }
        let round = Round {
            orders: count(self.orders),
            concurrency: count(self.concurrency),
            floor: self.sql_baseline,
        };
        load::run_with(&setup, round, more, screen).await
    }

    fn duration(&self, default_seconds: u32) -> Duration {
        Duration::from_secs(self.seconds.unwrap_or(default_seconds).into())
    }

    fn comparisons(&self) -> Result<Comparisons, Failure> {
        Ok(Comparisons {
            old_orders: self.old_orders.map(count),
            backlog: self.backlog.map(count),
            peer: self
                .peer
                .as_ref()
                .map(|it| file("--peer", it))
                .transpose()?,
        })
    }

    fn bench(&self, more: Comparisons) -> Result<Bench, Failure> {
        if let Some(folder) = &self.base {
            for part in Part::services(1).chain([Part::Gateway]) {
                file("--base", &folder.join(part.program()))?;
            }
        }
        let bench = Bench {
            scenarios: self.scenario.clone(),
            duration: self.duration(SCENARIO_SECONDS),
            rate: self.rate,
            capacity: self.capacity,
            orders: count(self.orders),
            waiting: count(self.waiting),
            challenges: count(self.challenges),
            base: self.base.clone(),
            rounds: self.rounds,
            more,
            results: self.results.clone(),
        };
        if bench.has(Scenario::KafkaOutage) && self.kafka_brokers.is_some() {
            let what = "the scenario kafka-outage kills Kafka, so it cannot use --kafka-brokers";
            return Err(
                Failure::usage(what).advise("without --kafka-brokers, a private Kafka is started")
            );
        }
        Ok(bench)
    }
}

fn count(number: u32) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

/// The absolute path of a program: a bare name would be searched for in PATH.
fn file(option: &str, path: &path::Path) -> Result<PathBuf, Failure> {
    let found = path::absolute(path).ok().filter(|it| it.is_file());
    found.ok_or_else(|| Failure::usage(format!("{option}: {} is not a file", path.display())))
}
