//! The requests that an order saga sends by gRPC.

use tercet_contracts::{
    command::command_id,
    payment::v1::{ChargePaymentRequest, RefundPaymentRequest},
    saga::v1::{CommandContext, Direction},
};
use tercet_grpc_status::is_transient;
use tercet_testbed::retry_transient;
use tonic::{Response, Status};

use super::{AMOUNT, STEP, Saga};

/// The answer to an idempotent call. A real service may reject any call on a busy machine, so those are repeated.
pub(crate) async fn answered<T, F>(call: impl FnMut() -> F) -> Result<T, Status>
where
    F: Future<Output = Result<Response<T>, Status>>,
{
    // A connection that breaks may give any code, but no details.
    let is_lost = |status: &Status| is_transient(status.code()) || status.details().is_empty();
    let answer = retry_transient(is_lost, call);
    answer.await.map(Response::into_inner)
}

pub(crate) fn context(saga: Saga, direction: Direction) -> CommandContext {
    CommandContext {
        saga_id: saga.id.to_string(),
        command_id: command_id(saga.id, STEP, direction),
        step: STEP.to_owned(),
        direction: direction.into(),
        epoch: 1,
    }
}

pub(crate) fn charge(saga: Saga, card: &str) -> ChargePaymentRequest {
    ChargePaymentRequest {
        context: Some(context(saga, Direction::Forward)),
        payment_id: saga.payment.to_string(),
        order_id: saga.order.to_string(),
        amount_minor: AMOUNT,
        currency: "EUR".to_owned(),
        payment_method: card.to_owned(),
        ..Default::default()
    }
}

pub(crate) fn refund(saga: Saga) -> RefundPaymentRequest {
    RefundPaymentRequest {
        context: Some(context(saga, Direction::Backward)),
        payment_id: saga.payment.to_string(),
        order_id: saga.order.to_string(),
        amount_minor: AMOUNT,
        currency: "EUR".to_owned(),
    }
}
