//! The steps: a trip has its expense and both flights, or none of them.

use serde::{Deserialize, Serialize};
use tercet_sdk::{Call, Failure, Local, Result, Saga, Step, json, saga};

use crate::desk::{BOOK, SPEND};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Trip {
    pub outbound: String,
    pub inbound: String,
    pub cents: u32,
}

pub struct BookTrip;

impl Saga for BookTrip {
    saga!(name = "book-trip", data = Trip);

    fn steps() -> Vec<Step<Self>> {
        vec![
            SPEND
                .as_step("expense")
                .with(|trip: &Trip| trip.cents)
                .undoable(),
            BOOK.as_step("outbound")
                .with(|trip: &Trip| trip.outbound.clone())
                .undoable(),
            BOOK.as_step("inbound")
                .with(|trip: &Trip| trip.inbound.clone())
                .pivot(),
            Step::retriable_local("confirm", |_| Local::new(confirm, ())),
        ]
    }

    fn compensated(_: &Trip, failure: &Failure) -> Option<Local> {
        Some(Local::new(fail, failure.clone()))
    }
}

async fn confirm(call: Call<'_>, (): ()) -> Result {
    sqlx::query(
        "WITH trip AS (UPDATE trips SET status = 'BOOKED' WHERE id = $1)
         INSERT INTO outbox_events (trip_id, kind) VALUES ($1, 'booked')",
    )
    .bind(call.subject_id)
    .execute(call.db)
    .await?;
    Ok(())
}

async fn fail(call: Call<'_>, failure: Failure) -> Result {
    sqlx::query("UPDATE trips SET status = 'FAILED', failure = $2 WHERE id = $1")
        .bind(call.subject_id)
        .bind(json!(failure))
        .execute(call.db)
        .await?;
    Ok(())
}
