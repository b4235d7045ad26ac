//! Finds messages that crash the process.
//!
//! A row in `inbox_partitions` means that a partition is being read. If its next owner finds the row, the
//! last one crashed. Then each attempt to process a message is stored before it starts, and deleted after
//! it.

use tercet_crash_point::durable;
use tercet_statements::SidePool;

use crate::{Envelope, Error};

/// How the partition's last owner left it.
pub(crate) enum LastOwner {
    /// It released the partition.
    Released,
    /// It crashed. If it stored attempts, this is the offset of the message that was in progress.
    Crashed { in_progress: Option<i64> },
}

/// Stores that the partition is being read.
pub(crate) async fn claim_partition(
    pool: &SidePool,
    consumer: &str,
    (topic, partition): &(String, i32),
) -> Result<LastOwner, Error> {
    let mut conn = pool.acquire().await?;
    let claim = sqlx::query(
        "INSERT INTO inbox_partitions (consumer, topic, partition) VALUES ($1, $2, $3)
         ON CONFLICT DO NOTHING",
    )
    .bind(consumer)
    .bind(topic)
    .bind(partition)
    .execute(&mut *conn);
    if durable("inbox.take_partition", claim)
        .await?
        .rows_affected()
        == 1
    {
        return Ok(LastOwner::Released);
    }
    let in_progress = sqlx::query_scalar(
        "SELECT max(kafka_offset) FROM inbox_attempts
          WHERE consumer = $1 AND topic = $2 AND partition = $3",
    )
    .bind(consumer)
    .bind(topic)
    .bind(partition)
    .fetch_one(&mut *conn)
    .await?;
    Ok(LastOwner::Crashed { in_progress })
}

/// Stores that the partition's owner did not crash.
pub(crate) async fn release_partition(
    pool: &SidePool,
    consumer: &str,
    (topic, partition): &(String, i32),
) -> Result<(), Error> {
    let mut conn = pool.acquire().await?;
    let release = sqlx::query(
        "DELETE FROM inbox_partitions WHERE consumer = $1 AND topic = $2 AND partition = $3",
    )
    .bind(consumer)
    .bind(topic)
    .bind(partition)
    .execute(&mut *conn);
    durable("inbox.give_back", release).await?;
    Ok(())
}

/// Stores one more attempt of this message, before it starts. Returns their number.
pub(crate) async fn start(
    pool: &SidePool,
    consumer: &str,
    envelope: &Envelope,
) -> Result<i32, Error> {
    let mut conn = pool.acquire().await?;
    let start = sqlx::query_scalar(
        "INSERT INTO inbox_attempts AS a (consumer, topic, partition, kafka_offset, attempts)
         VALUES ($1, $2, $3, $4, 1)
         ON CONFLICT (consumer, topic, partition, kafka_offset)
         DO UPDATE SET attempts = a.attempts + 1
         RETURNING attempts",
    )
    .bind(consumer)
    .bind(&envelope.topic)
    .bind(envelope.partition)
    .bind(envelope.offset)
    .fetch_one(&mut *conn);
    Ok(durable("inbox.attempt", start).await?)
}

/// Deletes the attempts of this message and of those before it: the process did not crash.
pub(crate) async fn finish(
    pool: &SidePool,
    consumer: &str,
    envelope: &Envelope,
) -> Result<(), Error> {
    let mut conn = pool.acquire().await?;
    let finish = sqlx::query(
        "DELETE FROM inbox_attempts
          WHERE consumer = $1 AND topic = $2 AND partition = $3 AND kafka_offset <= $4",
    )
    .bind(consumer)
    .bind(&envelope.topic)
    .bind(envelope.partition)
    .bind(envelope.offset)
    .execute(&mut *conn);
    durable("inbox.attempt_end", finish).await?;
    Ok(())
}
