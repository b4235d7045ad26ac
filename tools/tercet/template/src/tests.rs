//! Runs the saga with its real handlers under every fault.

use tercet_sdk::{Config, Result, Service, Status, Uuid, sqlx, testing::Faults, tokio};
use tercet_testbed::postgres::{TestDatabase, server_url};

use crate::{
    bank, book,
    saga::{Booking, Wish},
    venue,
};

fn faults() -> Faults {
    Faults::new(&server_url()).local_participant("venue", venue::service)
}

fn wish() -> Wish {
    Wish {
        seat: "A1".into(),
        cents: 3000,
    }
}

/// Returns the seats held, the tickets, and the cents paid. Count every effect here, also those in other systems.
async fn effects(db: &sqlx::PgPool, booking: Uuid) -> Result<(i64, i64, i64)> {
    let seats = sqlx::query_as("SELECT count(booking), count(paid_by) FROM seats");
    let (held, tickets): (i64, i64) = seats.fetch_one(db).await?;
    Ok((held, tickets, bank::paid(booking)))
}

#[tokio::test]
async fn every_fault_ends_with_all_or_nothing() -> Result {
    let runs = faults().run::<Booking>(wish(), async |end| {
        let (held, tickets, paid) = effects(end.db("venue")?, end.subject_id).await?;
        match (end.status, held, tickets, paid) {
            (Status::Completed, 1, 1, 3000) | (Status::Compensated, 0, 0, 0) => Ok(()),
            _ => Err(format!("{held} seats held, {tickets} tickets, {paid} cents paid").into()),
        }
    });
    println!("{} runs ended right", runs.await?);
    Ok(())
}

#[tokio::test]
async fn taken_seat_is_refused_and_stays_taken() -> Result {
    let taken = faults().prepare(|start| async move {
        let take = sqlx::query("UPDATE seats SET booking = gen_random_uuid() WHERE name = 'A1'");
        take.execute(start.db("venue")?).await?;
        Ok(())
    });
    let runs = taken.run_refused::<Booking>(wish(), async |end| {
        assert_eq!(effects(end.db("venue")?, end.subject_id).await?, (1, 0, 0));
        Ok(())
    });
    println!("{} runs ended right", runs.await?);
    Ok(())
}

#[tokio::test]
async fn repeated_request_books_and_charges_once() -> Result {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let sagas = Service::new(Config::new("outings", database.url(), ""))
        .local_participant("venue", venue::service)
        .saga::<Booking>()
        .start()
        .await?;
    book(&sagas, "ada", "A1").await?;
    let booking = book(&sagas, "ada", "A1").await?;
    // A second saga would have found the seat taken.
    assert_eq!(sagas.saga(booking).await?.status(), Status::Completed);
    assert_eq!(effects(sagas.db(), booking).await?, (1, 1, 3000));
    sagas.stop().await
}
