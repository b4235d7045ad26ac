//! Refund a part of a charge, or all that remains, for an operator. A payment has one open refund at a
//! time, and it cannot exceed the remainder: concurrent requests are rejected, not added up.

use tercet_participant::Transaction;
use tercet_service_kit::owned;

use crate::{
    app::{App, Error, state::lock_payment},
    domain::{Money, OperatorAction, PaymentId, RefundId, refund::Origin},
    store::{
        StoreError,
        back_office::operator_actions::{self, Action},
        refunds::{self, NewRefund, PartialRefund},
    },
};

/// An operator's request.
#[derive(Debug, Clone)]
pub(crate) struct RefundPart {
    /// Chosen by the caller: a repeated request has no second effect.
    pub id: RefundId,
    pub payment_id: PaymentId,
    pub amount: Money,
    /// The operator means it to be more than is owed.
    pub is_beyond_debt: bool,
    pub action: OperatorAction,
}

impl App {
    /// Returns the refund: open at first, and its current state when the request is repeated.
    #[tracing::instrument(skip_all, fields(tercet.payment.id = %request.payment_id))]
    pub(crate) async fn refund_part(&self, request: RefundPart) -> Result<PartialRefund, Error> {
        let app = self.clone();
        owned(async move {
            let mut tx = app.inner.participant.begin(1).await?;
            let started = app.start_refund(&mut tx, &request).await;
            tx.commit("payment.refund_part", started).await
        })
        .await?
    }

    async fn start_refund(
        &self,
        tx: &mut Transaction,
        request: &RefundPart,
    ) -> Result<PartialRefund, Error> {
        let id = request.id;
        let payment_id = request.payment_id;
        let amount = request.amount;
        // Before the refund is read, so that a concurrent duplicate either is visible or waits.
        let record = lock_payment(tx.conn(), payment_id).await?;
        let checked = refunds::find_checked(tx.conn(), payment_id, id).await?;
        if let Some(refund) = checked.or(refunds::find(tx.conn(), id).await?) {
            let is_duplicate = (refund.payment_id, refund.amount) == (payment_id, amount);
            return if is_duplicate {
                Ok(refund)
            } else {
                Err(StoreError::RefundExists(id).into())
            };
        }
        let after = record.payment.start_refund(amount)?;
        let is_for_debt = record.payment.is_for_debt(amount, request.is_beyond_debt)?;
        let new = NewRefund {
            id,
            payment: &after,
            amount_minor: amount.minor(),
            origin: Origin::Operator,
        };
        refunds::insert_all(tx.conn(), &[new]).await?;
        if is_for_debt {
            refunds::mark_for_debt(tx.conn(), id).await?;
        }
        self.inner.save_and_lease(tx, &record, &after).await?;
        operator_actions::record(tx.conn(), payment_id, Action::Refund(id), &request.action)
            .await?;
        let refund = refunds::find(tx.conn(), id).await?;
        Ok(refund.ok_or(StoreError::NoOpenRefund(payment_id))?)
    }
}
