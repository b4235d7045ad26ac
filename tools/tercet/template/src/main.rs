//! Runs the saga and its handlers in one process, and books a seat for each `KEY:SEAT` on the command line.
#![allow(clippy::print_stdout, reason = "it shows what the sagas did")]

mod bank;
mod saga;
#[cfg(test)]
mod tests;
mod venue;

use tercet_sdk::{Config, Result, Running, Service, Uuid, tokio};

use saga::{Booking, Wish};

#[tokio::main]
async fn main() -> Result {
    let config = Config::from_env("outings")?;
    let _log = config.telemetry()?;
    let has_admin_api = config.grpc_addr.port() != 0 || config.always_listens;
    let service = Service::new(config)
        .local_participant("venue", venue::service)
        .saga::<Booking>();

    let requests: Vec<String> = std::env::args().skip(1).collect();
    if requests == ["--check-deployment"] {
        return check_deployment(&service).await;
    }
    let sagas = service.start().await?;
    if requests.is_empty() {
        println!("to book the seat A1 with the key ada, run: cargo run -- ada:A1");
    }
    for request in requests {
        let invalid = || format!("{request:?} must be KEY:SEAT, for example ada:A1");
        let (key, seat) = request.split_once(':').ok_or_else(invalid)?;
        book(&sagas, key, seat).await?;
    }
    if has_admin_api {
        println!("the admin API is at {}; Ctrl-C ends", sagas.url());
        sagas.until_signal().await
    } else {
        sagas.stop().await
    }
}

/// Fails if this program could not continue the live sagas. It only reads the database.
async fn check_deployment(service: &Service) -> Result {
    let deployment = service.check_deployment().await?;
    for gap in &deployment.gaps {
        println!("{gap}");
    }
    if !deployment.gaps.is_empty() {
        return Err("do not deploy this program: it cannot continue these sagas".into());
    }
    println!("all {} live sagas can continue", deployment.live_sagas);
    Ok(())
}

/// Books a seat, and returns the booking's id. That id is made from the client's idempotency key, so a repeated request
/// books nothing.
async fn book(sagas: &Running, key: &str, seat: &str) -> Result<Uuid> {
    let booking = Uuid::new_v5(&Uuid::NAMESPACE_URL, format!("bookings/{key}").as_bytes());
    let wish = Wish {
        seat: seat.into(),
        cents: 3000,
    };
    let started = sagas.start_once::<Booking>(booking, wish).await?;
    let saga = sagas.finished(started.saga_id).await?;
    if started.is_new {
        for line in sagas.timeline(&saga).await? {
            println!("  {line}");
        }
        let paid = bank::paid(booking);
        println!(
            "{key}: booking {booking} is {}; {paid} cents paid",
            saga.status
        );
    } else {
        println!(
            "{key}: booking {booking} is {}; the request is a repeat",
            saga.status
        );
    }
    Ok(booking)
}
