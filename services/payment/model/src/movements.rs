//! The movements of money at the card processor, as the payments record them.

use futures::stream::BoxStream;
use sqlx::PgConnection;
use tercet_model::row;
use time::OffsetDateTime;
use uuid::Uuid;

row! {
    /// A charge, a refund, a dispute, or the reversal of one of the last two.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Movement {
        /// The card processor's reporting category.
        pub category: String,
        pub payment_id: Uuid,
        /// Only of a refund that Tercet requested, and of its failure.
        pub refund_id: Option<Uuid>,
        /// The name of the payment's [`Status`](crate::Status).
        pub status: String,
        pub currency: String,
        /// Zero if the card was declined, or the refund is still open.
        pub moved_minor: i64,
        /// Not after the card processor moved it.
        pub asked_at: OffsetDateTime,
        /// Not before.
        pub known_at: OffsetDateTime,
    }
}

/// All charges, declined ones too, refunds and disputes. A refund that failed is one of `processor_refunds`, with two
/// movements. A macro, so that constants can contain it.
macro_rules! movements {
    () => {
        "
        SELECT 'charge' AS category, payment_id, NULL::uuid AS refund_id, status, currency,
               captured_minor AS moved_minor, created_at AS asked_at,
               coalesce(first_entry_at, updated_at) AS known_at
          FROM payments
          LEFT JOIN (SELECT payment_id, min(recorded_at) AS first_entry_at
                       FROM ledger_entries GROUP BY payment_id) AS entries USING (payment_id)
         UNION ALL
        SELECT 'refund', payment_id, refund_id, payments.status, currency,
               CASE refunds.status WHEN 'SUCCEEDED' THEN -refunds.amount_minor ELSE 0 END,
               refunds.created_at, refunds.updated_at
          FROM refunds JOIN payments USING (payment_id) WHERE refunds.status <> 'FAILED'
         UNION ALL
        SELECT category, payment_id, refund_id, payments.status, currency, moved_minor, later.created_at,
               known_at
          FROM (SELECT 'refund' AS category, payment_id, refund_id, -amount_minor AS moved_minor,
                       created_at, recorded_at AS known_at FROM processor_refunds
                 UNION ALL
                SELECT 'refund_failure', payment_id, refund_id, amount_minor, created_at, updated_at
                  FROM processor_refunds WHERE status = 'FAILED'
                 UNION ALL
                SELECT CASE WHEN moved < 0 THEN 'dispute' ELSE 'dispute_reversal' END, payment_id, NULL, moved,
                       created_at, CASE number WHEN 1 THEN recorded_at ELSE updated_at END
                  FROM disputes,
                       unnest(coalesce(movements_minor,
                                       CASE status WHEN 'WON' THEN ARRAY[-amount_minor, amount_minor]
                                                   ELSE ARRAY[-amount_minor] END))
                           WITH ORDINALITY AS movement (moved, number)) AS later
          JOIN payments USING (payment_id)"
    };
}

/// Keeps the movements of the payments in `$1`. OFFSET 0 makes it one index lookup for each payment.
pub(crate) const ARCHIVE: &str = concat!(
    "INSERT INTO archived_movements SELECT movement.* FROM unnest($1::uuid[]) AS id, LATERAL (SELECT * FROM (",
    movements!(),
    ") AS all_movements WHERE payment_id = id OFFSET 0) AS movement"
);

/// Every movement, including those of archived payments. One statement, so that it is one snapshot.
pub fn all(connection: &mut PgConnection) -> BoxStream<'_, sqlx::Result<Movement>> {
    let all = concat!(movements!(), " UNION ALL SELECT * FROM archived_movements");
    sqlx::query_as(all).fetch(connection)
}

/// The id of each archived payment, and the sum of its movements.
pub async fn archived_sums(connection: &mut PgConnection) -> sqlx::Result<Vec<(Uuid, i64)>> {
    sqlx::query_as(
        "SELECT payment_id, sum(moved_minor)::bigint FROM archived_movements GROUP BY payment_id",
    )
    .fetch_all(connection)
    .await
}
