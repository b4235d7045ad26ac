//! A log of the calls to the card processor, for operators, and for an undo that may need no call.

use sqlx::{PgConnection, Row as _, postgres::PgRow};
use tercet_statements::Statement;
use time::OffsetDateTime;

use crate::{
    domain::{Operation, PaymentId, ProcessorCall},
    store::{StoreError, column},
};

/// A call that belongs to the attempt with this number.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LoggedCall<'a> {
    pub payment_id: PaymentId,
    pub attempt: i32,
    pub call: &'a ProcessorCall,
}

/// Inserts `calls`, in the transaction of their results.
pub(crate) fn record(statement: &mut Statement, calls: &[LoggedCall<'_>]) {
    if calls.is_empty() {
        return;
    }
    let part = statement.with(
        "calls_logged AS (
             INSERT INTO gateway_attempts (payment_id, attempt, operation, result, detail, request_id)
             SELECT * FROM unnest($1::uuid[], $2::int[], $3::text[], $4::text[], $5::text[], $6::text[])
         )",
    );
    part.bind(column(calls, |logged| logged.payment_id.uuid()))
        .bind(column(calls, |logged| logged.attempt.max(1)))
        .bind(column(calls, |logged| logged.call.operation.as_str()))
        .bind(column(calls, |logged| logged.call.result))
        .bind(column(calls, |logged| logged.call.detail.as_deref()))
        .bind(column(calls, |logged| logged.call.request_id.as_deref()));
}

/// Whether every attempt before `attempt` has saved its calls, and none came further than the create. Of a payment
/// that is older than the server's process the log proves nothing: the database may have been restored.
pub(crate) async fn all_ended_at_create(
    conn: &mut PgConnection,
    id: PaymentId,
    attempt: i32,
) -> Result<bool, StoreError> {
    let ended = sqlx::query_scalar(
        "SELECT count(DISTINCT attempt) FILTER (WHERE attempt < $2) = $2 - 1
            AND bool_and(operation = $3) IS NOT FALSE
            AND EXISTS (SELECT FROM payments
                         WHERE payment_id = $1 AND created_at > pg_postmaster_start_time())
           FROM gateway_attempts WHERE payment_id = $1",
    );
    let ended = ended.bind(id.uuid()).bind(attempt);
    let ended = ended.bind(Operation::CreateIntent.as_str());
    Ok(ended.fetch_one(conn).await?)
}

/// A call as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StoredCall {
    pub operation: String,
    pub result: String,
    pub detail: Option<String>,
    pub request_id: Option<String>,
    pub recorded_at: OffsetDateTime,
}

/// The latest calls for a payment, oldest first.
pub(crate) async fn latest(
    conn: &mut PgConnection,
    id: PaymentId,
    limit: i64,
) -> Result<Vec<StoredCall>, StoreError> {
    let rows = sqlx::query(
        "SELECT operation, result, detail, request_id, recorded_at FROM gateway_attempts
          WHERE payment_id = $1 ORDER BY id DESC LIMIT $2",
    );
    let rows = rows.bind(id.uuid()).bind(limit).fetch_all(conn).await?;
    let call = |row: &PgRow| {
        Ok(StoredCall {
            operation: row.try_get("operation")?,
            result: row.try_get("result")?,
            detail: row.try_get("detail")?,
            request_id: row.try_get("request_id")?,
            recorded_at: row.try_get("recorded_at")?,
        })
    };
    rows.iter().rev().map(call).collect()
}

/// The number of all calls for a payment.
pub(crate) async fn count(conn: &mut PgConnection, id: PaymentId) -> Result<i64, StoreError> {
    let count = sqlx::query_scalar("SELECT count(*) FROM gateway_attempts WHERE payment_id = $1");
    Ok(count.bind(id.uuid()).fetch_one(conn).await?)
}
