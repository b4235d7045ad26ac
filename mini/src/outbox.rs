//! An event is a row that commits with the change that it reports.

use anyhow::Result;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sqlx::{PgTransaction, query};
use uuid::Uuid;

use crate::trace;

/// What consumers get, as JSON.
#[derive(Debug, Serialize, Deserialize)]
pub struct Event {
    /// The same in every copy of the event.
    pub id: Uuid,
    /// What the event is about, such as an order's id.
    pub aggregate: String,
    /// The event's place among those of its aggregate.
    pub version: i64,
    pub name: String,
    pub payload: Value,
}

/// Stores an event, which is published only if `tx` commits.
pub async fn append(
    tx: &mut PgTransaction<'_>,
    aggregate: &str,
    version: i64,
    name: &str,
    payload: &Value,
) -> Result<()> {
    let sql = "INSERT INTO outbox (aggregate, version, name, payload, traceparent)
               VALUES ($1, $2, $3, $4, $5)";
    query(sql)
        .bind(aggregate)
        .bind(version)
        .bind(name)
        .bind(payload)
        .bind(trace::current())
        .execute(&mut **tx)
        .await?;
    Ok(())
}
