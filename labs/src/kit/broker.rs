//! A broker with one topic, and the glue between it and the listings' outbox.

use std::cell::Cell;

use anyhow::{Result, ensure};
use mini::{outbox, relay};
use serde_json::json;
use sqlx::PgTransaction;
use tokio::sync::Notify;
use uuid::Uuid;

use super::Db;

pub(crate) const SCHEMA: &str =
    "CREATE TABLE topic (position bigserial, event_id uuid NOT NULL, name text NOT NULL)";

/// What happens to the first record. All later ones are written and acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    None,
    /// It is not written.
    Fails,
    /// It is written, but the sender gets an error.
    LosesAck,
    /// It is written only after [`Broker::during_the_delay`].
    Delays,
}

#[derive(Debug)]
pub(crate) struct Broker {
    db: Db,
    fault: Fault,
    has_seen_a_record: Cell<bool>,
    delay_began: Notify,
    delay_ended: Notify,
}

impl Broker {
    pub(crate) fn new(db: &Db, fault: Fault) -> Self {
        Self {
            db: db.clone(),
            fault,
            has_seen_a_record: Cell::default(),
            delay_began: Notify::new(),
            delay_ended: Notify::new(),
        }
    }

    pub(crate) async fn send(&self, event_id: Uuid, name: &str) -> Result<()> {
        let is_later = self.has_seen_a_record.replace(true);
        let fault = if is_later { Fault::None } else { self.fault };
        ensure!(fault != Fault::Fails, "no leader");
        if fault == Fault::Delays {
            self.delay_began.notify_one();
            self.delay_ended.notified().await;
        }
        let append = sqlx::query("INSERT INTO topic (event_id, name) VALUES ($1, $2)");
        append
            .bind(event_id)
            .bind(name)
            .execute(self.db.pool())
            .await?;
        ensure!(fault != Fault::LosesAck, "timed out");
        Ok(())
    }

    /// Runs `work` while the first record is on its way.
    pub(crate) async fn during_the_delay<T>(&self, work: impl Future<Output = T>) -> T {
        self.delay_began.notified().await;
        let done = work.await;
        self.delay_ended.notify_one();
        done
    }

    /// Everything on the topic, oldest first: the id and the name of each event.
    pub(crate) async fn records(&self) -> Result<Vec<(Uuid, String)>> {
        let records = sqlx::query_as("SELECT event_id, name FROM topic ORDER BY position");
        Ok(records.fetch_all(self.db.pool()).await?)
    }
}

/// Stores an event of an order in the outbox, as a part of the transaction `tx`.
pub(crate) async fn enqueue(
    tx: &mut PgTransaction<'_>,
    order: &str,
    version: i64,
    name: &str,
) -> Result<()> {
    outbox::append(tx, order, version, name, &json!({})).await
}

/// The same in a transaction of its own.
pub(crate) async fn commit_event(db: &Db, order: &str, version: i64, name: &str) -> Result<()> {
    let mut tx = db.begin().await?;
    enqueue(&mut tx, order, version, name).await?;
    Ok(tx.commit().await?)
}

/// One pass of a relay that sends to `broker`.
pub(crate) async fn publish_one(db: &Db, broker: &Broker) -> Result<()> {
    let send = |event: outbox::Event| async move { broker.send(event.id, &event.name).await };
    relay::pass(db, send).await?;
    Ok(())
}

/// Runs a relay until no committed event is pending.
pub(crate) async fn publish_all(db: &Db, broker: &Broker) -> Result<()> {
    while db.number("SELECT count(*) FROM outbox").await? > 0 {
        // The pause after a failed send ends. That row stays behind the others.
        db.run("UPDATE outbox SET due_at = now() WHERE due_at > now()")
            .await?;
        publish_one(db, broker).await?;
    }
    Ok(())
}
