//! Starts the participant and the orchestrator, and books each seat on the command line.
#![allow(clippy::print_stdout, reason = "it shows what the sagas did")]

mod saga;
mod venue;

use tercet_sdk::{Config, Result, Service, Uuid, tokio};

use saga::{Booking, Wish};

#[tokio::main]
async fn main() -> Result {
    let config = Config::from_env("outings")?;
    let _log = config.telemetry()?;
    // Each has its own database, so they could be two programs.
    let venue = venue::service(Config::from_env("venue")?).start().await?;
    let orchestrator = Service::new(config)
        .participant("venue", venue.url())
        .saga::<Booking>()
        .start()
        .await?;

    for seat in std::env::args().skip(1) {
        let saga_id = orchestrator
            .start::<Booking>(Uuid::now_v7(), Wish { seat })
            .await?;
        let saga = orchestrator.finished(saga_id).await?;
        for line in orchestrator.timeline(&saga).await? {
            println!("  {line}");
        }
        println!("saga {saga_id} is {}", saga.status);
    }
    println!("the admin API is at {}; Ctrl-C ends", orchestrator.url());
    orchestrator.until_signal().await?;
    venue.stop().await
}
