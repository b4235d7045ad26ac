//! The handlers: a travel desk records expenses, and books flights at an airline.

use std::time::Duration;

use anyhow::Context as _;
use tercet_sdk::{Action, Call, Config, Outcome, Outside, OutsideCall, Result, Service, json};

pub const SPEND: Action<u32> = Action::new("desk", "spend");
pub const BOOK: Action<String> = Action::new("desk", "book");

pub fn service(config: Config) -> Service {
    // The airline answers a repeated key with its first result.
    let airline = Outside::new().refusals_cover_earlier_attempts();
    let airline = airline.timeout(Duration::from_secs(5));
    Service::new(config)
        .migration("CREATE TABLE expenses (trip_id uuid NOT NULL, cents bigint NOT NULL)")
        .handle(SPEND, spend)
        .handle_undo(SPEND, credit)
        .handle_outside(BOOK, &airline, book)
        .handle_outside_undo(BOOK, &airline, cancel)
}

async fn spend(call: Call<'_>, cents: u32) -> Result<Outcome> {
    if cents > 100_000 {
        return Ok(Outcome::refused("TOO_EXPENSIVE", "the limit is 1,000.00"));
    }
    record(call, cents.into()).await?;
    Ok(Outcome::Done(()))
}

async fn credit(call: Call<'_>, cents: u32) -> Result {
    record(call, -i64::from(cents)).await
}

async fn record(call: Call<'_>, cents: i64) -> Result {
    sqlx::query("INSERT INTO expenses VALUES ($1, $2)")
        .bind(call.subject_id)
        .bind(cents)
        .execute(call.db)
        .await?;
    Ok(())
}

/// Books a flight. Only a 409 says that nothing was booked. After any other error, the result is unknown.
async fn book(call: OutsideCall, flight: String) -> Result<Outcome> {
    let Airline { http, url } = call.state::<Airline>()?;
    let booking = json!({ "trip": call.subject_id, "flight": flight });
    let request = http.put(format!("{url}/bookings/{}", call.id));
    let response = request.json(&booking).send().await?;
    if response.status() == 409 {
        return Ok(Outcome::refused(
            "SOLD_OUT",
            format!("{flight} is sold out"),
        ));
    }
    response.error_for_status()?;
    Ok(Outcome::Done(()))
}

/// Cancels a booking. The airline also accepts a key without a booking, and then never books under it.
async fn cancel(call: OutsideCall, _flight: String) -> Result {
    let Airline { http, url } = call.state::<Airline>()?;
    let request = http.delete(format!("{url}/bookings/{}", call.id));
    request.send().await?.error_for_status()?;
    Ok(())
}

#[derive(Clone)]
pub struct Airline {
    http: reqwest::Client,
    url: String,
}

impl Airline {
    pub fn from_env() -> anyhow::Result<Self> {
        let url = std::env::var("AIRLINE_URL").context("AIRLINE_URL")?;
        let http = reqwest::Client::new();
        Ok(Self { http, url })
    }
}
