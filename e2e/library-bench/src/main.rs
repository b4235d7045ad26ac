//! Measures Tercet's libraries beside their alternatives. The method is in `docs/reference/performance.md`.

mod outbox;
mod postgres;
#[cfg(feature = "sdk")]
mod sdk;

use clap::{Parser, ValueEnum, value_parser};
use tokio::runtime::Runtime;

use crate::postgres::Postgres;

type Result<T = ()> = std::result::Result<T, tercet_inbox::BoxError>;

/// Measures Tercet's libraries beside their alternatives. `make bench SCENARIO=sdk,outbox` runs it with private servers.
///
/// Exit code 1 if work failed, was lost or was done twice. A missed target is not an error.
#[derive(Parser)]
struct Options {
    /// Scenarios to run
    #[arg(value_enum, required = true)]
    scenarios: Vec<Scenario>,
    /// Duration of each measurement. One of a backlog ends earlier if nothing is left
    // In a longer one, a checkpoint could remove the WAL whose commits are counted.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u64).range(1..=60))]
    seconds: u64,
    /// Number of rounds, whose medians are printed
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u32).range(1..))]
    rounds: u32,
    /// For `outbox`: the smaller backlog. The larger is ten times that, and the inbox gets a tenth of each
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u32).range(100..=10_000_000))]
    events: u32,
    /// For `outbox`: the backlog of large events. The distant database gets a quarter of it
    #[arg(long, default_value_t = 200, value_parser = value_parser!(u32).range(10..=4_000))]
    megabytes: u32,
    /// For `outbox`: only these backlogs, separated by commas
    #[arg(long, value_enum, value_delimiter = ',')]
    shape: Vec<outbox::Shape>,
    /// For `sdk`: only these kinds of steps, separated by commas
    #[cfg(feature = "sdk")]
    #[arg(long, value_enum, value_delimiter = ',')]
    steps: Vec<sdk::Work>,
    /// A PostgreSQL server without other work, as a superuser
    #[arg(long, env = "TERCET_TEST_POSTGRES_URL", hide_env_values = true)]
    postgres_url: String,
    /// Kafka's brokers, separated by commas
    #[arg(long, env = "TERCET_TEST_KAFKA_BROKERS")]
    kafka_brokers: String,
}

#[derive(Clone, Copy, ValueEnum)]
enum Scenario {
    /// A saga of three steps, beside DBOS and durare, and without an engine
    #[cfg(feature = "sdk")]
    Sdk,
    /// Sagas that sleep in a queue, and waits that end together, on three replicas
    #[cfg(feature = "sdk")]
    Sleepers,
    /// Backlogs of the relay, beside a hand-written loop, and of the inbox
    Outbox,
}

fn main() -> Result {
    let options = Options::parse();
    Runtime::new()?.block_on(Box::pin(run(&options)))
}

async fn run(options: &Options) -> Result {
    for scenario in &options.scenarios {
        let mut postgres = Postgres::connect(&options.postgres_url).await?;
        let result = match scenario {
            #[cfg(feature = "sdk")]
            Scenario::Sdk => Box::pin(sdk::compare(&mut postgres, options))
                .await
                .map_err(|why| why.to_string().into()),
            #[cfg(feature = "sdk")]
            Scenario::Sleepers => Box::pin(sdk::sleepers::measure(&mut postgres))
                .await
                .map_err(|why| why.to_string().into()),
            Scenario::Outbox => Box::pin(outbox::compare(&mut postgres, options)).await,
        };
        result.and(postgres.drop_databases().await)?;
    }
    Ok(())
}

/// `values` must not be empty.
fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    f64::midpoint(values[(values.len() - 1) / 2], values[values.len() / 2])
}
