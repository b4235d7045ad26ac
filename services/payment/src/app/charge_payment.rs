//! Accepts the command to charge a card, or to hold an amount on it.
//!
//! A call to the card processor can take seconds, and cannot be rolled back. So the command's transaction makes none:
//!
//! 1. It saves the payment as CHARGING, leased to this process. After a crash before the commit nothing exists, and
//!    the saga sends the command again.
//! 2. After the commit, the payment goes to this process's worker through a queue in memory. A crash loses the
//!    queue but not the row, and another worker claims the payment when its lease expires.
//! 3. The worker calls the processor (`advance_payment.rs`), and saves the answer as the command's outcome.
//!
//! If the saga repeats the command before there is an outcome, no second payment is saved.

use std::sync::Arc;

use tercet_participant::{AdmittedCommand, CommandKey, Handler, Outcome, Transaction};
use tercet_telemetry::propagation::current_headers;

use super::{Error, state::Inner, transition::command_ref};
use crate::{
    domain::{HoldTerms, Money, OrderId, PaymentId, PaymentMethod},
    store::payments::{self, NewPayment},
};

/// The command to charge a card, or to hold an amount on it.
#[derive(Debug, Clone)]
pub(crate) struct OpenPayment {
    pub(crate) command: CommandKey,
    /// The saga chooses this ID, so that its undo can name the payment before this command has arrived.
    pub(crate) payment_id: PaymentId,
    pub(crate) order_id: OrderId,
    pub(crate) amount: Money,
    pub(crate) payment_method: PaymentMethod,
    /// The shop's number of the order.
    pub(crate) reference: Option<String>,
    /// The terms of a hold. Without them, the amount is captured immediately.
    pub(crate) hold: Option<HoldTerms>,
}

pub(crate) struct Charge(pub(super) Arc<Inner>);

impl Handler for Charge {
    type Command = OpenPayment;
    type Error = Error;
    const CRASH_POINT: &str = "payment.charge";

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, OpenPayment>],
    ) -> Result<Vec<Outcome>, Error> {
        let new: Vec<NewPayment> = calls.iter().map(new_payment).collect();
        let mut leased = payments::insert_all(tx.conn(), &new, &self.0.lease).await?;
        for NewPayment { id, .. } in new {
            let record = leased.remove(&id).ok_or(Error::PaymentNotFound(id))?;
            self.0.queue.send_after_commit(tx, record);
        }
        Ok(vec![Outcome::Later; calls.len()])
    }

    async fn resume(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, OpenPayment>,
    ) -> Result<(), Error> {
        self.0
            .resume(tx, call.command.payment_id, &command_ref(call.key))
            .await
    }
}

fn new_payment(call: &AdmittedCommand<'_, OpenPayment>) -> NewPayment {
    let request = call.command;
    NewPayment {
        id: request.payment_id,
        order_id: request.order_id,
        amount: request.amount,
        payment_method: request.payment_method.clone(),
        reference: request.reference.clone(),
        hold: request.hold.clone(),
        charge: command_ref(call.key),
        trace_context: call.span.in_scope(current_headers),
    }
}
