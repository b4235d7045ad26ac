//! Starts the participant and the orchestrator, and books each seat on the command line.
#![allow(clippy::print_stdout, reason = "it shows what the sagas did")]

mod bank;
mod saga;
#[cfg(test)]
mod tests;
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
        let booking = Uuid::now_v7();
        let wish = Wish { seat, cents: 3000 };
        orchestrator.start::<Booking>(booking, wish).await?;
        let report = orchestrator.finished_report(booking).await?;
        for line in orchestrator.timeline(&report.saga).await? {
            println!("  {line}");
        }
        let paid = bank::paid(booking);
        println!(
            "booking {booking} is {}; {paid} cents paid",
            report.saga.status
        );
    }
    println!("the admin API is at {}; Ctrl-C ends", orchestrator.url());
    orchestrator.until_signal().await?;
    venue.stop().await
}
