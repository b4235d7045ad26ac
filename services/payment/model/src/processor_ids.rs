//! The ids by which the card processor's reports name a payment, its refunds and its disputes.

use futures::stream::BoxStream;
use sqlx::PgConnection;
use uuid::Uuid;

/// A macro, so that constants can contain it.
macro_rules! ids {
    () => {
        "
        SELECT id, payment_id
          FROM (SELECT unnest(ARRAY[gateway_intent_id, gateway_charge_id]) AS id, payment_id FROM payments
                 UNION ALL SELECT gateway_refund_id, payment_id FROM refunds
                 UNION ALL SELECT id, payment_id FROM processor_refunds
                 UNION ALL SELECT id, payment_id FROM disputes) AS ids
         WHERE id IS NOT NULL"
    };
}

/// Keeps the ids of the payments in `$1`.
pub(crate) const ARCHIVE: &str = concat!(
    "INSERT INTO archived_processor_ids",
    ids!(),
    " AND payment_id = ANY($1)"
);

/// The ids of Tercet's own refunds are in the processor's metadata.
const ALL: &str = concat!(
    ids!(),
    " UNION ALL SELECT id, payment_id FROM archived_processor_ids
      UNION ALL SELECT refund_id::text, payment_id
                  FROM (SELECT refund_id, payment_id FROM refunds
                         UNION SELECT refund_id, payment_id FROM processor_refunds
                         UNION ALL SELECT refund_id, payment_id FROM archived_movements) AS refunds
                 WHERE refund_id IS NOT NULL"
);

/// Every id with its payment, including those of archived payments.
pub fn all(connection: &mut PgConnection) -> BoxStream<'_, sqlx::Result<(String, Uuid)>> {
    sqlx::query_as(ALL).fetch(connection)
}
