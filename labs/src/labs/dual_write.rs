//! Two writes to two systems cannot be made atomic by choosing their order.

use anyhow::Result;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::{
    kit::{
        Db,
        broker::{self, Broker, Fault, enqueue, publish_all},
        crash_if, crashes,
    },
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "dual-write",
    summary: "outbox: a crash between the commit and the publication",
    story: "A service saves an order, and publishes OrderPlaced. The database and the broker share no \
            transaction. Whichever write comes first, a crash after it leaves one without the other.",
    schema: &[
        "CREATE TABLE orders (id text PRIMARY KEY)",
        broker::SCHEMA,
        "common/01_outbox.sql",
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[
        Case {
            what: "The naive service commits, then publishes. It crashes after the commit.",
            sides: [
                |db| Box::pin(run(db, commit_then_publish(db, Crash::AfterCommit))),
                |db| Box::pin(run(db, with_outbox(db, Crash::AfterCommit))),
            ],
        },
        Case {
            what: "The naive service publishes, then commits. It crashes before the commit.",
            sides: [
                |db| Box::pin(run(db, publish_then_commit(db, Crash::BeforeCommit))),
                |db| Box::pin(run(db, with_outbox(db, Crash::BeforeCommit))),
            ],
        },
    ],
    in_tercet: "Tercet uses an outbox: the event is a row in the order's own transaction. A relay publishes \
                the committed rows, also after a restart.",
    files: &[
        "libs/outbox/src/enqueue.rs",
        "libs/outbox/src/relay/mod.rs",
        "mini/src/outbox.rs",
        "mini/src/relay.rs",
    ],
};

#[derive(Clone, Copy, PartialEq)]
enum Crash {
    BeforeCommit,
    AfterCommit,
}

// Naive: the order exists, and no other service ever hears of it.
async fn commit_then_publish(db: &Db, crash: Crash) -> Result<()> {
    let mut tx = db.begin().await?;
    insert_order(&mut tx).await?;
    tx.commit().await?;
    crash_if(crash == Crash::AfterCommit)?;
    publish(db).await
}

// Naive: other services ship an order that does not exist.
async fn publish_then_commit(db: &Db, crash: Crash) -> Result<()> {
    let mut tx = db.begin().await?;
    insert_order(&mut tx).await?;
    publish(db).await?;
    crash_if(crash == Crash::BeforeCommit)?;
    Ok(tx.commit().await?)
}

// Protected: there is only one write, so there is no moment between two.
async fn with_outbox(db: &Db, crash: Crash) -> Result<()> {
    let mut tx = db.begin().await?;
    insert_order(&mut tx).await?;
    enqueue(&mut tx, "order-1", 1, "OrderPlaced").await?;
    crash_if(crash == Crash::BeforeCommit)?;
    tx.commit().await?;
    crash_if(crash == Crash::AfterCommit)
}

async fn insert_order(tx: &mut PgConnection) -> Result<()> {
    sqlx::query("INSERT INTO orders VALUES ('order-1')")
        .execute(tx)
        .await?;
    Ok(())
}

async fn publish(db: &Db) -> Result<()> {
    let broker = Broker::new(db, Fault::None);
    broker.send(Uuid::now_v7(), "OrderPlaced").await
}

/// The service crashes and restarts. Its relay publishes whatever is in the outbox.
async fn run(db: &Db, place_order: impl Future<Output = Result<()>>) -> Result<Found> {
    crashes(place_order).await?;
    publish_all(db, &Broker::new(db, Fault::None)).await?;

    let orders = db.number("SELECT count(*) FROM orders").await?;
    let events = db.number("SELECT count(*) FROM topic").await?;
    let text = format!("orders: {orders}, events on the topic: {events}");
    Ok(Found::new(orders == events, text))
}
