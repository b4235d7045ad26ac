//! What the audit reads of payments, beside their [rows](crate::rows).

use sqlx::PgConnection;
use tercet_model::audit::Aggregates;
use uuid::Uuid;

pub const AGGREGATES: Aggregates = Aggregates::new(
    "SELECT payment_id, updated_at FROM payments
     UNION ALL SELECT payment_id, recorded_at FROM ledger_entries
     UNION ALL SELECT payment_id, known_at FROM archived_movements",
    "SELECT payment_id FROM payments WHERE next_attempt_at IS NOT NULL
     UNION ALL SELECT payment_id FROM payments WHERE owed_minor > 0 OR pending_outside_minor > 0",
);

/// The card processor's ids of these payments' intents.
pub async fn intent_ids(connection: &mut PgConnection, ids: &[Uuid]) -> sqlx::Result<Vec<String>> {
    let intents = sqlx::query_scalar(
        "SELECT gateway_intent_id FROM payments WHERE payment_id = ANY ($1) AND gateway_intent_id IS NOT NULL",
    );
    intents.bind(ids).fetch_all(connection).await
}

/// The ids of the refunds that sagas requested for these payments.
pub async fn saga_refunds(
    connection: &mut PgConnection,
    ids: &[Uuid],
) -> sqlx::Result<Vec<String>> {
    let refunds = sqlx::query_scalar(
        "SELECT refund_id::text FROM refunds WHERE payment_id = ANY ($1) AND origin <> 'PERSON'",
    );
    refunds.bind(ids).fetch_all(connection).await
}

/// Those of these payments that are archived, each with the sum of its movements.
pub async fn archived_sums(
    connection: &mut PgConnection,
    ids: &[Uuid],
) -> sqlx::Result<Vec<(Uuid, i64)>> {
    let sums = sqlx::query_as(
        "SELECT payment_id, sum(moved_minor)::bigint FROM archived_movements
          WHERE payment_id = ANY ($1) GROUP BY payment_id",
    );
    sums.bind(ids).fetch_all(connection).await
}
