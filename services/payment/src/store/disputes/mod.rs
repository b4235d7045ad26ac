//! Disputes, as checks record them.

pub(crate) mod checks;
pub(crate) mod processor_events;

use sqlx::{PgConnection, Row as _, postgres::PgRow};
use tercet_service_kit::page_token::TimePosition;
use uuid::Uuid;

use crate::{
    domain::{DisputeState, OrderId, PaymentId, Reason, disputes::dispute::Dispute},
    store::{StoreError, refunds::amount},
};

/// A dispute, and whose it is.
#[derive(Debug, Clone)]
pub(crate) struct StoredDispute {
    pub payment_id: PaymentId,
    pub order_id: OrderId,
    pub dispute: Dispute,
}

/// A position in the list: the dispute's time with its payment's ID, and its own ID.
pub(crate) type Position = (TimePosition, String);

impl StoredDispute {
    pub(crate) fn position(&self) -> Position {
        let at = self.dispute.created_at;
        let id = self.payment_id.uuid();
        (TimePosition { at, id }, self.dispute.id.clone())
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT id, payment_id, order_id, disputes.amount_minor, currency, disputes.status, reason,
                    disputes.created_at, movements_minor, processor_status
               FROM disputes JOIN payments USING (payment_id) ",
            $rest
        )
    };
}

/// Oldest first.
pub(crate) async fn of_payment(
    conn: &mut PgConnection,
    id: PaymentId,
) -> Result<Vec<StoredDispute>, StoreError> {
    let rows = sqlx::query(select!(
        "WHERE payment_id = $1 ORDER BY disputes.created_at, id"
    ));
    let rows = rows.bind(id.uuid()).fetch_all(conn).await?;
    rows.iter().map(stored).collect()
}

/// At most `limit` disputes after the position `after`, newest first.
pub(crate) async fn list(
    conn: &mut PgConnection,
    state: Option<DisputeState>,
    after: Option<&Position>,
    limit: i64,
) -> Result<Vec<StoredDispute>, StoreError> {
    let list = sqlx::query(select!(
        "WHERE ($1::text IS NULL OR disputes.status = $1)
           AND ($2::timestamptz IS NULL OR (disputes.created_at, payment_id, id) < ($2, $3, $4))
         ORDER BY disputes.created_at DESC, payment_id DESC, id DESC LIMIT $5"
    ))
    .bind(state.map(DisputeState::as_str))
    .bind(after.map(|(time, _)| time.at))
    .bind(after.map(|(time, _)| time.id))
    .bind(after.map(|(_, id)| id))
    .bind(limit);
    // A plan for any position would not start in the middle of the index.
    let rows = tercet_statements::fetch_unprepared(conn, list).await?;
    rows.iter().map(stored).collect()
}

fn stored(row: &PgRow) -> Result<StoredDispute, StoreError> {
    let amount = amount(row, "disputes")?;
    let state = DisputeState::parse(row.try_get("status")?).unwrap_or(DisputeState::Open);
    let movements: Option<Vec<i64>> = row.try_get("movements_minor")?;
    let processor_status: Option<&str> = row.try_get("processor_status")?;
    Ok(StoredDispute {
        payment_id: row.try_get::<Uuid, _>("payment_id")?.into(),
        order_id: row.try_get::<Uuid, _>("order_id")?.into(),
        dispute: Dispute {
            id: row.try_get("id")?,
            amount,
            state,
            processor_status: processor_status.map(Reason::from_code),
            reason: Reason::from_code(row.try_get("reason")?),
            movements: movements.unwrap_or_else(|| Dispute::usual_movements(amount, state)),
            created_at: row.try_get("created_at")?,
        },
    })
}

/// Inserts or updates the dispute. The caller has locked the payment.
pub(crate) async fn save(
    conn: &mut PgConnection,
    payment_id: PaymentId,
    dispute: &Dispute,
) -> Result<(), StoreError> {
    let usual = Dispute::usual_movements(dispute.amount, dispute.state);
    // For reconciliation, `recorded_at` is not before the first movement, and `updated_at` not before the last.
    sqlx::query(
        "INSERT INTO disputes AS stored (payment_id, id, amount_minor, status, reason, created_at,
                                         movements_minor, processor_status)
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
             ON CONFLICT (id) DO UPDATE
            SET amount_minor = $3, status = $4, reason = $5, created_at = $6, movements_minor = $7,
                processor_status = $8,
                recorded_at = CASE WHEN stored.movements_minor = '{}' THEN now() ELSE stored.recorded_at END,
                updated_at = CASE WHEN (stored.status, stored.movements_minor) IS DISTINCT FROM ($4, $7)
                                  THEN now() ELSE stored.updated_at END",
    )
    .bind(payment_id.uuid())
    .bind(&dispute.id)
    .bind(dispute.amount.minor())
    .bind(dispute.state.as_str())
    .bind(dispute.reason.as_str())
    .bind(dispute.created_at)
    .bind(Some(&dispute.movements).filter(|movements| **movements != usual))
    .bind(dispute.processor_status.as_ref().map(Reason::as_str))
    .execute(conn)
    .await?;
    Ok(())
}
