//! Runs the saga with its real handlers under every fault.

use tercet_sdk::{Result, Status, sqlx, testing::Faults, tokio};
use tercet_testbed::local::{LocalPostgres, PostgresOptions};

use crate::{
    bank,
    saga::{Booking, Wish},
    venue,
};

#[tokio::test]
async fn every_fault_ends_with_all_or_nothing() -> Result {
    let (url, _server) = postgres().await?;
    let wish = Wish {
        seat: "A1".into(),
        cents: 3000,
    };
    let faults = Faults::new(&url).participant("venue", venue::service);
    let runs = faults.run::<Booking>(wish, async |end| {
        // Count every effect here, also those in other systems.
        let seats = sqlx::query_as("SELECT count(booking), count(paid_by) FROM seats");
        let (held, tickets): (i64, i64) = seats.fetch_one(end.db("venue")?).await?;
        let paid = bank::paid(end.subject_id);
        match (end.status, held, tickets, paid) {
            (Status::Completed, 1, 1, 3000) | (Status::Compensated, 0, 0, 0) => Ok(()),
            _ => Err(format!("{held} seats held, {tickets} tickets, {paid} cents paid").into()),
        }
    });
    println!("{} runs ended right", runs.await?);
    Ok(())
}

/// The server that the variable names, or else a temporary one.
#[allow(clippy::disallowed_methods, reason = "a test's own setting")]
async fn postgres() -> Result<(String, Option<LocalPostgres>)> {
    if let Ok(url) = std::env::var("TERCET_TEST_POSTGRES_URL") {
        return Ok((url, None));
    }
    let server = LocalPostgres::start(PostgresOptions::default()).await?;
    Ok((server.url().to_owned(), Some(server)))
}
