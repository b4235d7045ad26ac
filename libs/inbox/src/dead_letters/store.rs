//! Stores dead letters.

use sqlx::{PgConnection, PgPool, types::Json};
use tercet_crash_point::durable;

use crate::{Envelope, Error};

const ERROR_TEXT_MAX: usize = 2_000;

/// Stores `envelope` and the reason why it cannot be processed. Does nothing if it is stored already.
///
/// Inserts no inbox row: the message had no effect, and may have one when it is redriven.
pub(crate) async fn store(
    pool: &PgPool,
    consumer: &str,
    envelope: &Envelope,
    error: &str,
) -> Result<(), Error> {
    // PostgreSQL stores no NUL in text or jsonb.
    let clean = |text: &str| text.replace('\0', "\u{fffd}");
    let headers: std::collections::BTreeMap<String, String> = envelope
        .headers
        .iter()
        .map(|(name, value)| (clean(name), clean(value)))
        .collect();
    let store = sqlx::query(
        "INSERT INTO dead_letters
             (consumer, topic, partition, kafka_offset, message_id, key, payload, headers, error)
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
         ON CONFLICT ON CONSTRAINT dead_letters_once DO NOTHING",
    )
    .bind(consumer)
    .bind(&envelope.topic)
    .bind(envelope.partition)
    .bind(envelope.offset)
    .bind(headers.get("ce_id"))
    .bind(envelope.key.as_deref().map(clean))
    .bind(&envelope.payload)
    .bind(Json(&headers))
    .bind(
        clean(error)
            .chars()
            .take(ERROR_TEXT_MAX)
            .collect::<String>(),
    )
    .execute(pool);
    durable("inbox.park", store).await?;
    Ok(())
}

/// The number of dead letters that were not redriven, counted up to a limit.
pub(crate) async fn count(conn: &mut PgConnection, consumer: &str) -> Result<i64, Error> {
    // Without statistics and `IS TRUE`, PostgreSQL would read all of the consumer's entries in `dead_letters_once`.
    let counted = sqlx::query_scalar(
        "SELECT count(*) FROM (SELECT FROM dead_letters
                                WHERE (consumer = $1) IS TRUE AND redriven_at IS NULL LIMIT 100000) AS few",
    );
    Ok(counted.bind(consumer).fetch_one(conn).await?)
}
