//! An outbox has its events in order. Publishing them in order takes more than ORDER BY.

use anyhow::Result;
use uuid::Uuid;

use crate::{
    kit::{
        Db,
        broker::{self, Broker, Fault, commit_event, publish_all, publish_one},
    },
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "relay-order",
    summary: "order for each aggregate: a relay publishes an order's events in the wrong order",
    story: "An order is placed, and then cancelled. A consumer that reads the two events in the other order \
            ships it. The usual relay takes the oldest free row with FOR UPDATE SKIP LOCKED, and continues \
            with the next one after an error. Both let a later event overtake.",
    schema: &[broker::SCHEMA, "common/01_outbox.sql"],
    headings: NAIVE_AND_PROTECTED,
    cases: &[
        Case {
            what: "There are two relays, and the first send is slow.",
            sides: [
                |db| Box::pin(run(db, Fault::Delays, two_naive_relays)),
                |db| Box::pin(run(db, Fault::Delays, two_ordered_relays)),
            ],
        },
        Case {
            what: "There is one relay, and the first send fails.",
            sides: [
                |db| Box::pin(run(db, Fault::Fails, one_naive_relay)),
                |db| Box::pin(run(db, Fault::Fails, one_ordered_relay)),
            ],
        },
    ],
    in_tercet: "Tercet's relay sends an event only when the one before it, of the same aggregate, is \
                acknowledged. Other aggregates do not wait.",
    files: &["libs/outbox/src/publish_order.rs", "mini/src/relay.rs"],
};

// Naive: publishes the oldest row that no other relay has locked. A failed row waits behind the others.
async fn naive_step(db: &Db, broker: &Broker) -> Result<()> {
    let mut tx = db.begin().await?;
    let next = sqlx::query_as(
        "SELECT position, event_id, name FROM outbox
          ORDER BY due_at, position LIMIT 1 FOR UPDATE SKIP LOCKED",
    );
    let (position, event_id, name): (i64, Uuid, String) = next.fetch_one(&mut *tx).await?;
    let result = match broker.send(event_id, &name).await {
        Ok(()) => "DELETE FROM outbox WHERE position = $1",
        Err(_) => "UPDATE outbox SET due_at = now() WHERE position = $1",
    };
    sqlx::query(result).bind(position).execute(&mut *tx).await?;
    Ok(tx.commit().await?)
}

async fn two_naive_relays(db: &Db, broker: &Broker) -> Result<()> {
    let second = broker.during_the_delay(naive_step(db, broker));
    tokio::try_join!(naive_step(db, broker), second)?;
    Ok(())
}

async fn one_naive_relay(db: &Db, broker: &Broker) -> Result<()> {
    while db.number("SELECT count(*) FROM outbox").await? > 0 {
        naive_step(db, broker).await?;
    }
    Ok(())
}

// Protected: the second relay finds nothing that it may send.
async fn two_ordered_relays(db: &Db, broker: &Broker) -> Result<()> {
    let second = broker.during_the_delay(publish_one(db, broker));
    tokio::try_join!(publish_one(db, broker), second)?;
    publish_all(db, broker).await
}

// Protected: the second event waits for the retry of the first.
async fn one_ordered_relay(db: &Db, broker: &Broker) -> Result<()> {
    publish_all(db, broker).await
}

async fn run(
    db: &Db,
    fault: Fault,
    relays: impl AsyncFn(&Db, &Broker) -> Result<()>,
) -> Result<Found> {
    commit_event(db, "order-1", 1, "OrderPlaced").await?;
    commit_event(db, "order-1", 2, "OrderCancelled").await?;
    relays(db, &Broker::new(db, fault)).await?;

    let topic = db.list("SELECT name FROM topic ORDER BY position").await?;
    Ok(Found::new(topic == "OrderPlaced, OrderCancelled", topic))
}
