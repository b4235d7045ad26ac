//! The processor's refunds, as checks record them. The caller has locked the payment.

use sqlx::PgConnection;
use uuid::Uuid;

use crate::{
    domain::{
        PaymentId, RefundId, RefundState,
        disputes::check::{Differences, Recorded},
    },
    store::{StoreError, column},
};

/// Also returns the IDs of our refunds in any state.
pub(crate) async fn load(
    conn: &mut PgConnection,
    id: PaymentId,
) -> Result<(Recorded, Vec<RefundId>), StoreError> {
    let ours: Vec<(Uuid, String)> =
        sqlx::query_as("SELECT refund_id, status FROM refunds WHERE payment_id = $1")
            .bind(id.uuid())
            .fetch_all(&mut *conn)
            .await?;
    let ours_in = |wanted| {
        let ours = ours.iter().filter(move |(_, status)| status == wanted);
        ours.map(|(id, _)| (*id).into())
    };
    let others: Vec<(String, bool)> =
        sqlx::query_as("SELECT id, status = 'FAILED' FROM processor_refunds WHERE payment_id = $1")
            .bind(id.uuid())
            .fetch_all(&mut *conn)
            .await?;
    let others = others.into_iter().map(|refund| match refund {
        (id, true) => (id, RefundState::Failed),
        (id, false) => (id, RefundState::Succeeded),
    });
    let recorded = Recorded {
        open: ours_in("OPEN").next(),
        succeeded: ours_in("SUCCEEDED").collect(),
        refunds: others.collect(),
    };
    Ok((recorded, ours.iter().map(|(id, _)| (*id).into()).collect()))
}

/// Saves the differences of the refunds.
pub(crate) async fn save(conn: &mut PgConnection, found: &Differences) -> Result<(), StoreError> {
    let refunds = &found.refunds;
    sqlx::query(
        "WITH failed AS (
             UPDATE refunds SET status = 'FAILED', updated_at = now() WHERE refund_id = ANY($2)
         )
         INSERT INTO processor_refunds (payment_id, id, refund_id, amount_minor, status, created_at)
         SELECT $1, * FROM unnest($3::text[], $4::uuid[], $5::bigint[], $6::text[], $7::timestamptz[])
             ON CONFLICT (id) DO UPDATE SET status = excluded.status, updated_at = now()",
    )
    .bind(found.payment.id.uuid())
    .bind(column(&found.failed, |id| id.uuid()))
    .bind(column(refunds, |refund| refund.id.as_str()))
    .bind(column(refunds, |refund| refund.refund_id.map(RefundId::uuid)))
    .bind(column(refunds, |refund| refund.amount_minor))
    .bind(column(refunds, |refund| refund.state.as_str()))
    .bind(column(refunds, |refund| refund.created_at))
    .execute(conn)
    .await?;
    Ok(())
}
