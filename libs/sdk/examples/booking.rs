//! A whole saga: a trip books a room and then a seat at a travel agency. There are two rooms and one seat, so the
//! second trip is compensated. Commands travel by gRPC and replies by Kafka. Each service has its own database, so they
//! could be two programs.
#![allow(clippy::print_stdout, reason = "an example prints")]

use tercet_sdk::{Action, Call, Config, Outcome, Result, Saga, Service, Step, Uuid, saga, sqlx};
use tercet_testbed::{kafka, postgres::TestDatabase};

// Both sides use this declaration, so the compiler checks its name and types.

const BOOK: Action<String> = Action::new("agency", "book");

// The orchestrator has the steps.

struct Trip;

impl Saga for Trip {
    saga!(name = "trip", data = ());

    fn steps() -> Vec<Step<Self>> {
        vec![
            BOOK.as_step("book-room")
                .with(|()| "room".into())
                .undoable(),
            // A seat is not refundable, so it comes last.
            BOOK.as_step("book-seat").with(|()| "seat".into()).pivot(),
        ]
    }
}

// The participant has the handlers and their SQL.

const STOCK: &str = "CREATE TABLE stock (item text PRIMARY KEY, free int NOT NULL);
    INSERT INTO stock VALUES ('room', 2), ('seat', 1)";

/// Books one item. It takes effect once, however often the command arrives, and never after its undo.
async fn book(call: Call<'_>, item: String) -> Result<Outcome> {
    let taken = sqlx::query("UPDATE stock SET free = free - 1 WHERE item = $1 AND free > 0")
        .bind(&item)
        .execute(call.db)
        .await?;
    Ok(match taken.rows_affected() {
        0 => Outcome::refused("SOLD_OUT", format!("no {item} is left")),
        _ => Outcome::Done(()),
    })
}

/// Puts the item back in stock. It takes effect once, and only if `book` did.
async fn cancel(call: Call<'_>, item: String) -> Result {
    sqlx::query("UPDATE stock SET free = free + 1 WHERE item = $1")
        .bind(item)
        .execute(call.db)
        .await?;
    Ok(())
}

#[tokio::main]
async fn main() -> Result {
    // A real program calls `Config::from_env`. This one has temporary databases and topics.
    let agency_db = TestDatabase::from_sql("agency", &[]).await;
    let trips_db = TestDatabase::from_sql("trips", &[]).await;
    let topic_prefix = kafka::unique("booking");
    let config = |name, database: &TestDatabase| {
        let mut config = Config::new(name, database.url(), &kafka::brokers());
        config.topic_prefix.clone_from(&topic_prefix);
        config
    };

    let agency = Service::new(config("agency", &agency_db))
        .migration(STOCK)
        .handle(BOOK, book)
        .handle_undo(BOOK, cancel);
    let agency = agency.start().await?;
    let trips = Service::new(config("trips", &trips_db))
        .participant("agency", agency.url())
        .saga::<Trip>();
    let trips = trips.start().await?;

    for number in 1..=2 {
        let saga_id = trips.start::<Trip>(Uuid::now_v7(), ()).await?;
        let saga = trips.finished(saga_id).await?;
        for line in trips.timeline(&saga).await? {
            println!("  {line}");
        }
        let free = "SELECT string_agg(free || ' ' || item, ', ' ORDER BY item) FROM stock";
        let free: String = sqlx::query_scalar(free).fetch_one(agency.db()).await?;
        println!("trip {number} is {}; free: {free}", saga.status);
    }
    trips.stop().await?;
    agency.stop().await
}
