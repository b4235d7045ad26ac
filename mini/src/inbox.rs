//! Lets an event take effect once, however often it is delivered.

use anyhow::Result;
use sqlx::{PgPool, PgTransaction, query};
use uuid::Uuid;

use crate::crash::crash_point;

/// Commits the event's id together with its effect, unless the id is known.
pub async fn once(
    db: &PgPool,
    consumer: &str,
    event_id: Uuid,
    effect: impl AsyncFnOnce(&mut PgTransaction<'_>) -> Result<()>,
) -> Result<()> {
    let mut tx = db.begin().await?;

    // The insert is the check: a concurrent copy waits here for our commit.
    let sql = "INSERT INTO inbox (consumer, event_id) VALUES ($1, $2)
               ON CONFLICT DO NOTHING";
    let insert = query(sql).bind(consumer).bind(event_id);
    let is_new = insert.execute(&mut *tx).await?.rows_affected() == 1;

    if is_new {
        effect(&mut tx).await?;
        crash_point("inbox.applied");
    }
    Ok(tx.commit().await?)
}
