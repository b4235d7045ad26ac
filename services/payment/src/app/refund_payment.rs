//! Accepts the command to refund a charge, from one of two sagas.
//!
//! - The saga that charged undoes its step. A refused refund is retried. A hold is released instead.
//! - The saga that cancels a confirmed order refunds as a forward step. A refusal of the processor is final.
//!
//! For both, a refund that keeps failing, as to a closed card, ends with a debt to the customer.
//!
//! An undo may arrive at any moment of its charge, because a saga also undoes a step whose outcome it never got. One
//! transaction locks the payment and decides by its state:
//!
//! | The charge | so the transaction | and the outcome |
//! |---|---|---|
//! | has not arrived | saves a VOIDED payment as a tombstone; the guard rejects the late charge | is immediate |
//! | is in progress | saves the undo with the payment | follows the result of the charge |
//! | has succeeded | opens a refund of the remainder, leased to this process | follows the result of the refund |
//! | has failed, or is refunded | moves no money | is immediate |
//!
//! The processor is not called here. After a crash before the commit, the saga sends the command again. After the
//! commit, the undo is in the payment's row, where any worker finds it.

use std::sync::Arc;

use tercet_participant::{AdmittedCommand, CommandKey, Direction, Handler, Outcome, Transaction};
use tercet_payment_model::Balance;
use tercet_telemetry::propagation::current_headers;

use super::{
    Error,
    state::Inner,
    transition::{Transition, command_ref, direction},
};
use crate::{
    domain::{
        Money, OrderId, PaymentId,
        event::{EventKind, PaymentEvent},
        payment::{PaymentDecision, Undo},
        refund::Origin,
    },
    outbox::events,
    store::{
        StoreError,
        payments::{self, Record, Work},
        refunds::{self, NewRefund},
    },
};

/// The command to refund a charge.
#[derive(Debug, Clone)]
pub(crate) struct RefundPayment {
    pub command: CommandKey,
    pub payment_id: PaymentId,
    /// An undo that arrives before its charge saves the order's ID and the amount in the tombstone.
    pub order_id: OrderId,
    pub amount: Money,
}

/// Handles the refunds with this origin.
pub(crate) struct Refund {
    pub(super) inner: Arc<Inner>,
    pub(super) origin: Origin,
}

impl Handler for Refund {
    type Command = RefundPayment;
    type Error = Error;
    const CRASH_POINT: &str = "payment.refund";

    fn direction(&self) -> Direction {
        direction(self.origin)
    }

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, RefundPayment>],
    ) -> Result<Vec<Outcome>, Error> {
        let charged = calls.iter().filter(|call| !call.nothing_to_undo);
        let charged: Vec<PaymentId> = charged.map(|call| call.command.payment_id).collect();
        let mut locked = payments::lock_all(tx.conn(), &charged, &[]).await?;

        let mut outcomes = Vec::with_capacity(calls.len());
        let mut transitions = Vec::new();
        for call in calls {
            outcomes.push(if call.nothing_to_undo {
                insert_tombstone(tx, call.command).await?
            } else {
                let id = call.command.payment_id;
                let record = locked.remove(&id).ok_or(Error::PaymentNotFound(id))?;
                transitions.extend(self.undo(tx, call, record).await?);
                // The outcome is stored by `save`: by the call below if nothing is left to refund, and otherwise by
                // the one that saves the worker's result.
                Outcome::Later
            });
        }
        let to_refund = transitions
            .iter()
            .filter(|transition| transition.work == Work::Continue);
        let new = to_refund
            .map(|transition| NewRefund::of_remainder(&transition.decision.payment, self.origin));
        let new: Vec<_> = new.collect();
        refunds::insert_all(tx.conn(), &new).await?;
        for record in self.inner.save(tx, &transitions).await? {
            self.inner.queue.send_after_commit(tx, record);
        }
        Ok(outcomes)
    }

    async fn resume(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, RefundPayment>,
    ) -> Result<(), Error> {
        self.inner
            .resume(tx, call.command.payment_id, &command_ref(call.key))
            .await
    }
}

impl Refund {
    /// Undoes a charge that has arrived, by the payment's status. Returns `None` if the undo must wait for the charge or
    /// for an operator's refund.
    async fn undo<'a>(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'a, RefundPayment>,
        record: Record,
    ) -> Result<Option<Transition<'a>>, Error> {
        let command = command_ref(call.key);
        self.check_payment(&record, call.command)?;
        let trace_context = call.span.in_scope(current_headers);
        let (decision, work) = match record.payment.request_undo(self.origin) {
            Undo::Wait(payment) => {
                payments::save_waiting_undo(tx.conn(), payment.id, &command, &trace_context)
                    .await?;
                self.inner.queue.wake_after_commit(tx);
                return Ok(None);
            }
            Undo::Refund(payment) => {
                let events = Vec::new();
                (PaymentDecision { payment, events }, Work::Continue)
            }
            Undo::Done(decision) => (decision, Work::Done),
            Undo::InProgress => return Err(Error::RefundInProgress(record.payment.id)),
        };
        Ok(Some(Transition {
            before: record,
            decision,
            hold: None,
            answers_return: false,
            undo: Some(command),
            work,
            trace_context: Some(trace_context),
            charge_id: None,
            span: call.span,
        }))
    }

    fn check_payment(&self, record: &Record, request: &RefundPayment) -> Result<(), Error> {
        let id = request.payment_id;
        let charged_by = record.charge.as_ref().map(|charge| charge.saga_id);
        match self.origin {
            // The saga that cancels the order did not charge, so the payment must belong to that order.
            Origin::Cancel if record.payment.order_id != request.order_id => {
                Err(Error::PaymentNotFound(id))
            }
            // The guard proves that this saga charged, but not that it charged this payment.
            Origin::Undo if charged_by != Some(request.command.saga_id) => {
                Err(StoreError::PaymentExists(id).into())
            }
            _ => Ok(()),
        }
    }
}

/// Saves an undo that has arrived before its charge. From now on, the guard rejects that charge.
async fn insert_tombstone(tx: &mut Transaction, request: &RefundPayment) -> Result<Outcome, Error> {
    let payment_id = request.payment_id;
    let order_id = request.order_id;
    payments::insert_tombstone(tx.conn(), payment_id, order_id, request.amount).await?;
    let event = PaymentEvent {
        payment_id,
        order_id,
        version: 1,
        balance: Balance::default(),
        kind: EventKind::Voided { changed: false },
    };
    Ok(Outcome::Now(events::event(&event)?))
}
