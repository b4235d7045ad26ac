//! Deduplication: a message has its effect once, although Kafka delivers it at least once.
//!
//! A consumer cannot commit its database transaction and its Kafka offset together. So it works in this order:
//!
//! 1. It inserts the message's id into the inbox. If the id is there already, the message is a duplicate.
//! 2. It writes the effect in the same transaction, and commits. A crash before that removes the id with the effect, so
//!    the redelivered message counts as the first.
//! 3. It commits the offset. After a crash before that, the message is delivered again, and step 1 recognises it.

use std::collections::HashSet;

use sqlx::PgConnection;
use uuid::Uuid;

use crate::Error;

/// The result of [`record`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seen {
    /// The row was inserted: write the effect in this transaction.
    First,
    /// Another transaction has inserted the row and committed: do nothing.
    Duplicate,
}

/// Inserts `message_id` for `consumer` in the caller's transaction. Call it before the effect.
///
/// Waits while another transaction has inserted the same row: [`Seen::Duplicate`] if that one commits,
/// [`Seen::First`] if it rolls back. The caller's *next* statement sees what the other transaction committed.
pub async fn record(
    conn: &mut PgConnection,
    consumer: &str,
    message_id: Uuid,
) -> Result<Seen, Error> {
    let inserted = sqlx::query(
        "INSERT INTO inbox_messages (consumer, message_id) VALUES ($1, $2) ON CONFLICT DO NOTHING",
    )
    .bind(consumer)
    .bind(message_id)
    .execute(conn)
    .await?
    .rows_affected();
    Ok(if inserted == 1 {
        Seen::First
    } else {
        Seen::Duplicate
    })
}

/// The statement of [`record_all`], for a CTE in the statement of the effect. `$1` is the consumer, and `$2` an array
/// of ids. It returns the `message_id` of those that are [`Seen::First`].
///
/// The rest of that statement has the snapshot from before any wait: it must lock the rows that it reads.
pub const RECORD_ALL: &str = "INSERT INTO inbox_messages (consumer, message_id)
     SELECT $1, id FROM unnest($2::uuid[]) AS id ORDER BY id
     ON CONFLICT DO NOTHING RETURNING message_id";

/// Records messages that share a transaction, as [`record`] does for one. Returns those that are [`Seen::First`].
///
/// The rows are inserted in the order of their ids, so that two batches with the same messages cannot
/// deadlock.
pub async fn record_all(
    conn: &mut PgConnection,
    consumer: &str,
    message_ids: &[Uuid],
) -> Result<HashSet<Uuid>, Error> {
    let first = sqlx::query_scalar(RECORD_ALL)
        .bind(consumer)
        .bind(message_ids)
        .fetch_all(conn)
        .await?;
    Ok(first.into_iter().collect())
}
