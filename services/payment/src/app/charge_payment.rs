//! Accept a charge or hold: save the payment, leased to this process. The worker calls the processor afterwards, and the
//! processor's answer is the outcome.

use std::sync::Arc;

use tercet_participant::{AdmittedCommand, CommandKey, Handler, Outcome, Transaction};
use tercet_telemetry::propagation::current_headers;

use super::{Ack, App, Error, state::Inner, transition::command_ref};
use crate::{
    domain::{Money, OrderId, PaymentId, PaymentMethod, Terms},
    store::payments::{self, NewPayment},
};

/// The command.
#[derive(Debug, Clone)]
pub struct ChargePayment {
    pub command: CommandKey,
    /// Chosen by the saga.
    pub payment_id: PaymentId,
    pub order_id: OrderId,
    pub amount: Money,
    pub payment_method: PaymentMethod,
}

impl App {
    pub async fn charge_payment(&self, request: ChargePayment) -> Result<Ack, Error> {
        self.open_payment(request, Terms::default()).await
    }

    #[tracing::instrument(name = "charge_payment", skip_all, fields(
        tercet.saga.id = %request.command.saga_id,
        tercet.command.id = request.command.command_id,
        tercet.order.id = %request.order_id,
    ))]
    pub(crate) async fn open_payment(
        &self,
        request: ChargePayment,
        terms: Terms,
    ) -> Result<Ack, Error> {
        self.charges
            .submit(request.command.clone(), (request, terms))
            .await
    }
}

pub(super) struct Charge(pub(super) Arc<Inner>);

impl Handler for Charge {
    type Command = (ChargePayment, Terms);
    type Error = Error;
    const CRASH_POINT: &str = "payment.charge";

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, (ChargePayment, Terms)>],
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
        call: &AdmittedCommand<'_, (ChargePayment, Terms)>,
    ) -> Result<(), Error> {
        self.0.retry_now(tx, call.command.0.payment_id).await
    }
}

fn new_payment(call: &AdmittedCommand<'_, (ChargePayment, Terms)>) -> NewPayment {
    let (request, terms) = call.command;
    NewPayment {
        id: request.payment_id,
        order_id: request.order_id,
        amount: request.amount,
        payment_method: request.payment_method.clone(),
        terms: terms.clone(),
        charge: command_ref(call.key),
        trace_context: call.span.in_scope(current_headers),
    }
}
