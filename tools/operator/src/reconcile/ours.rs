//! What moved money, by our payments.

use anyhow::Context as _;
use sqlx::Connection as _;
use tercet_money::{Currency, Money};
use time::OffsetDateTime;
use uuid::Uuid;

use super::Movement;
use crate::records::row;

/// A charge or a refund as payment-service stores it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ours {
    pub movement: Movement,
    pub payment_id: Uuid,
    /// The payment's.
    pub state: String,
    /// Zero if the card was declined, or the refund is still open.
    pub money: Money,
    /// Not after the card processor moved it.
    pub asked_at: OffsetDateTime,
    /// Not before.
    pub known_at: OffsetDateTime,
}

row! {
    struct Row {
        payment_id: Uuid,
        refund_id: Option<Uuid>,
        status: String,
        currency: String,
        moved_minor: i64,
        asked_at: OffsetDateTime,
        known_at: OffsetDateTime,
    }
}

/// All charges, declined ones too, and all refunds. Payments are never deleted.
const MOVEMENTS: &str = "
    SELECT payment_id, NULL::uuid AS refund_id, status, currency, captured_minor AS moved_minor,
           created_at AS asked_at,
           coalesce((SELECT min(recorded_at) FROM ledger_entries AS entry
                      WHERE entry.payment_id = payments.payment_id), updated_at) AS known_at
      FROM payments
     UNION ALL
    SELECT payment_id, refund_id, payments.status, currency,
           CASE refunds.status WHEN 'SUCCEEDED' THEN -refunds.amount_minor ELSE 0 END,
           refunds.created_at, refunds.updated_at
      FROM refunds JOIN payments USING (payment_id)";

/// One statement, so that it is one snapshot.
pub async fn load(database: &str) -> anyhow::Result<Vec<Ours>> {
    let mut connection = crate::connect::database(database).await?;
    let rows: Vec<Row> = sqlx::query_as(MOVEMENTS).fetch_all(&mut connection).await?;
    connection.close().await?;
    let ours = rows.into_iter().map(|row| {
        let currency = Currency::parse(&row.currency).context("a payment's currency")?;
        let charge = Movement::Charge(row.payment_id);
        Ok(Ours {
            movement: row.refund_id.map_or(charge, Movement::Refund),
            payment_id: row.payment_id,
            state: row.status,
            money: Money {
                minor: row.moved_minor,
                currency,
            },
            asked_at: row.asked_at,
            known_at: row.known_at,
        })
    });
    ours.collect()
}
