//! A log of manual changes.

use sqlx::PgConnection;

use crate::{
    domain::{OperatorAction, PaymentId, RefundId},
    store::StoreError,
};

/// The action of an operator.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Action {
    Refund(RefundId),
    Reopen,
    Repayment,
}

/// Inserts `action`, in the transaction of the change.
pub(crate) async fn record(
    conn: &mut PgConnection,
    payment_id: PaymentId,
    kind: Action,
    action: &OperatorAction,
) -> Result<(), StoreError> {
    let (kind, refund_id) = match kind {
        Action::Refund(id) => ("REFUND_PART", Some(id.uuid())),
        Action::Reopen => ("DOUBT", None),
        Action::Repayment => ("REPAYMENT", None),
    };
    sqlx::query(
        "INSERT INTO operator_actions (payment_id, refund_id, action, actor, reason)
         VALUES ($1, $2, $3, $4, $5)",
    )
    .bind(payment_id.uuid())
    .bind(refund_id)
    .bind(kind)
    .bind(action.actor.as_str())
    .bind(action.reason.as_str())
    .execute(conn)
    .await?;
    Ok(())
}
