//! Refund the share of a return. The refund has the saga's ID, so it is made once, also after a restore.
//!
//! A payment has one open refund at a time. Behind another one the command stays open, and each repeat tries again.

use std::sync::Arc;

use tercet_participant::{AdmittedCommand, Handler, Outcome, Transaction};

use crate::{
    app::{
        error::Error,
        refund_payment::RefundPayment,
        state::{Inner, lock_payment},
        transition::command_ref,
    },
    domain::{Money, RefundId, payment::Payment},
    outbox::events,
    store::{
        StoreError, payments,
        refunds::{
            self,
            PartialRefundState::{Failed, Open, Refused, Succeeded},
        },
        waits,
    },
};

pub(crate) struct RefundReturn(pub(in crate::app) Arc<Inner>);

impl Handler for RefundReturn {
    type Command = RefundPayment;
    type Error = Error;
    const CRASH_POINT: &str = "payment.refund_return";

    async fn execute(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, RefundPayment>,
    ) -> Result<Outcome, Error> {
        self.resume(tx, call).await.map(|()| Outcome::Later)
    }

    async fn resume(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, RefundPayment>,
    ) -> Result<(), Error> {
        let id = call.command.payment_id;
        let share = call.command.amount;
        let record = lock_payment(tx.conn(), id).await?;
        let payment = &record.payment;
        let refund_id = RefundId::from(call.key.saga_id);
        if payment.order_id != call.command.order_id {
            return Err(Error::PaymentNotFound(id));
        }
        // A repeat does not lock its guard, so the worker may have decided the command while this waited for the payment.
        if refunds::is_return_decided(tx.conn(), &command_ref(call.key)).await? {
            return Ok(());
        }
        let checked = refunds::find_checked(tx.conn(), id, refund_id).await?;
        let stored = refunds::find(tx.conn(), refund_id).await?;
        // The transaction that closes a return's own row also counts its share.
        let is_counted = stored
            .as_ref()
            .is_some_and(|refund| matches!(refund.state, Succeeded | Failed));
        if let Some(refund) = checked.or(stored) {
            match refund.state {
                _ if refund.payment_id != id => {
                    return Err(StoreError::RefundExists(refund_id).into());
                }
                Open => return self.0.resume(tx, id, &command_ref(call.key)).await,
                // One that has failed since is a debt of the payment.
                Succeeded | Failed => {
                    let uncounted = if is_counted { 0 } else { share.minor() };
                    return finish(tx, call, payment, uncounted, refund.amount.minor()).await;
                }
                Refused => {}
            }
        }
        if payment.status.is_open() {
            return wait(tx, call, payment).await;
        }
        let Ok(amount) = Money::new(payment.returnable_minor(share.minor()), share.currency())
        else {
            return finish(tx, call, payment, share.minor(), 0).await;
        };
        let after = payment.start_return(share.minor(), amount)?;
        refunds::open_for_return(tx.conn(), id, amount, &command_ref(call.key)).await?;
        self.0.save_and_lease(tx, &record, &after).await.map(drop)
    }
}

/// No money moves now.
async fn finish(
    tx: &mut Transaction,
    call: &AdmittedCommand<'_, RefundPayment>,
    payment: &Payment,
    share_minor: i64,
    refunded_minor: i64,
) -> Result<(), Error> {
    let decision = payment.finish_return_without_refund(share_minor, refunded_minor);
    if let Some((reply, others)) = decision.events.split_first() {
        tx.finish(call.open_command(), events::event(reply)?);
        for event in others {
            tx.publish(events::event(event)?);
        }
    }
    Ok(payments::update_amounts(tx.conn(), payment.status, &decision.payment).await?)
}

/// The other refund may be pending for days, and the saga must not count that as stuck.
async fn wait(
    tx: &mut Transaction,
    call: &AdmittedCommand<'_, RefundPayment>,
    payment: &Payment,
) -> Result<(), Error> {
    if refunds::find_pending(tx.conn(), payment.id)
        .await?
        .is_none()
    {
        return Ok(());
    }
    // It is published once. The acks of the repeats have the reason too.
    let progress = waits::find_progress(tx.conn(), payment.id, &call.key.command_id).await?;
    if progress.is_some_and(|progress| progress.is_long_wait()) {
        return Ok(());
    }
    let decision = payment.report_waiting_return();
    for event in &decision.events {
        tx.report_progress(&call.open_command(), events::event(event)?);
    }
    Ok(payments::update_amounts(tx.conn(), payment.status, &decision.payment).await?)
}
