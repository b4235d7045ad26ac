//! An outbox publishes at least once. The consumer must make it once.

use anyhow::Result;
use mini::inbox;
use sqlx::PgTransaction;
use uuid::Uuid;

use crate::{
    kit::{
        Db,
        broker::{self, Broker, Fault, commit_event, publish_all},
    },
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "lost-ack",
    summary: "inbox: an event is published twice, and the consumer acts twice",
    story: "A customer gets 10 points for each OrderPaid. The relay sends the event, and the broker writes \
            it. If the acknowledgement is lost, the relay cannot know that, and must send the event again.",
    schema: &[
        "CREATE TABLE points (total bigint NOT NULL); INSERT INTO points VALUES (0)",
        broker::SCHEMA,
        "common/01_outbox.sql",
        "common/02_inbox.sql",
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "One order is paid. The broker's first acknowledgement is lost.",
        sides: [
            |db| Box::pin(run(db, act_on_every_record)),
            |db| Box::pin(run(db, with_inbox)),
        ],
    }],
    in_tercet: "Tercet uses an inbox: the consumer inserts the event's id in the transaction of its effect. \
                A repeated event finds its id there.",
    files: &["libs/inbox/src/dedupe.rs", "mini/src/inbox.rs"],
};

// Naive: every record counts as a new event.
async fn act_on_every_record(db: &Db, _event_id: Uuid) -> Result<()> {
    let mut tx = db.begin().await?;
    add_points(&mut tx).await?;
    Ok(tx.commit().await?)
}

// Protected: the id and the effect commit together. A crash leaves both or neither.
async fn with_inbox(db: &Db, event_id: Uuid) -> Result<()> {
    inbox::once(db, "points", event_id, add_points).await
}

async fn add_points(tx: &mut PgTransaction<'_>) -> Result<()> {
    sqlx::query("UPDATE points SET total = total + 10")
        .execute(&mut **tx)
        .await?;
    Ok(())
}

async fn run(db: &Db, consume: impl AsyncFn(&Db, Uuid) -> Result<()>) -> Result<Found> {
    commit_event(db, "order-1", 1, "OrderPaid").await?;
    let broker = Broker::new(db, Fault::LosesAck);
    publish_all(db, &broker).await?;
    for (event_id, _) in broker.records().await? {
        consume(db, event_id).await?;
    }

    let records = db.number("SELECT count(*) FROM topic").await?;
    let points = db.number("SELECT total FROM points").await?;
    let text = format!("{records} records on the topic, {points} points");
    Ok(Found::new(points == 10, text))
}
