//! The commands of sagas.

use std::time::Duration;

use tercet_contracts::{
    current::payment::v1 as pb,
    message,
    saga::v1::{CommandContext, Direction},
};
use tercet_grpc_status::FieldViolations;
use tercet_money::card;
use tercet_participant::CommandKey;
use tercet_participant_proto::{command_key, complete};
use tonic::{Request, Status as GrpcStatus};

use super::fields::money;
use crate::{
    app::{ChargePayment, RefundPayment},
    domain::{OrderId, PaymentId, PaymentMethod, Terms},
};

pub fn charge_payment(
    call: &Request<pb::ChargePaymentRequest>,
) -> Result<(ChargePayment, Terms), GrpcStatus> {
    new_payment(
        call,
        call.get_ref(),
        Terms::default(),
        FieldViolations::default(),
    )
}

pub fn hold_payment(
    call: &Request<pb::HoldPaymentRequest>,
) -> Result<(ChargePayment, Terms), GrpcStatus> {
    let (request, mut violations) = (call.get_ref().clone(), FieldViolations::default());
    let ttl = request
        .challenge_ttl
        .and_then(|it| u64::try_from(it.seconds).ok());
    let ttl = ttl.filter(|it| (1..=86_400).contains(it));
    violations.check(
        ttl.is_some(),
        "challenge_ttl",
        "must be from a second to a day",
    );
    let return_url = Some(request.return_url).filter(|it| !it.is_empty());
    violations.take(
        "return_url",
        return_url.as_deref().map_or(Ok(()), card::check_return_url),
    );
    let terms = Terms {
        reference: None,
        challenge_ttl: ttl.map(Duration::from_secs),
        return_url,
    };
    let charge = message!(pb::ChargePaymentRequest {
        context: request.context,
        payment_id: request.payment_id,
        order_id: request.order_id,
        amount_minor: request.amount_minor,
        currency: request.currency,
        payment_method: request.payment_method,
        reference: request.reference
    });
    new_payment(call, &charge, terms, violations)
}

pub fn capture_payment(
    call: &Request<pb::CapturePaymentRequest>,
) -> Result<(CommandKey, PaymentId), GrpcStatus> {
    let (request, mut violations) = (call.get_ref(), FieldViolations::default());
    let context = request.context.as_ref();
    let command = command_key(call, context, Direction::Forward, &mut violations);
    let id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    complete(command.zip(id), violations)
}

fn new_payment<T>(
    call: &Request<T>,
    request: &pb::ChargePaymentRequest,
    mut terms: Terms,
    mut violations: FieldViolations,
) -> Result<(ChargePayment, Terms), GrpcStatus> {
    let context = request.context.as_ref();
    let command = command_key(call, context, Direction::Forward, &mut violations);
    let id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    let order_id = violations.take("order_id", OrderId::parse(&request.order_id));
    let amount = money(request.amount_minor, &request.currency, &mut violations);
    let method = card::check_no_secret(&request.payment_method);
    let method = violations.take("payment_method", method).and_then(|()| {
        violations.take(
            "payment_method",
            PaymentMethod::parse(&request.payment_method),
        )
    });
    let parsed = (|| {
        Some(ChargePayment {
            command: command?,
            payment_id: id?,
            order_id: order_id?,
            amount: amount?,
            payment_method: method?,
        })
    })();
    violations.take("reference", card::check_reference(&request.reference));
    terms.reference = Some(request.reference.clone()).filter(|it| !it.is_empty());
    complete(parsed.map(|it| (it, terms)), violations)
}

pub fn refund_payment(
    call: &Request<pb::RefundPaymentRequest>,
) -> Result<RefundPayment, GrpcStatus> {
    let context = call.get_ref().context.as_ref();
    // BACKWARD is the undo of a charge. FORWARD is the step of a saga that cancels an order.
    let direction = match context.map(CommandContext::direction) {
        Some(Direction::Forward) => Direction::Forward,
        _ => Direction::Backward,
    };
    refund_command(call, call.get_ref(), direction)
}

pub fn refund_return(call: &Request<pb::RefundReturnRequest>) -> Result<RefundPayment, GrpcStatus> {
    let it = call.get_ref().clone();
    let request = message!(pb::RefundPaymentRequest {
        context: it.context,
        payment_id: it.payment_id,
        order_id: it.order_id,
        amount_minor: it.amount_minor,
        currency: it.currency
    });
    refund_command(call, &request, Direction::Forward)
}

fn refund_command<T>(
    call: &Request<T>,
    request: &pb::RefundPaymentRequest,
    direction: Direction,
) -> Result<RefundPayment, GrpcStatus> {
    let (context, mut violations) = (request.context.as_ref(), FieldViolations::default());
    let command = command_key(call, context, direction, &mut violations);
    let id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    let order_id = violations.take("order_id", OrderId::parse(&request.order_id));
    let amount = money(request.amount_minor, &request.currency, &mut violations);
    let parsed = (|| {
        Some(RefundPayment {
            command: command?,
            payment_id: id?,
            order_id: order_id?,
            amount: amount?,
        })
    })();
    complete(parsed, violations)
}

#[cfg(test)]
mod tests {
    use tercet_grpc_status::decode;

    use super::*;

    #[test]
    fn all_invalid_fields_of_a_charge_are_reported() {
        let request = message!(pb::ChargePaymentRequest {
            payment_id: "7".into(),
            payment_method: "4242 4242".into(),
            amount_minor: -1,
            currency: "eur".into(),
        });
        let status = charge_payment(&Request::new(request)).unwrap_err();
        let fields: Vec<_> = decode(&status)
            .violations
            .into_iter()
            .map(|violation| violation.field)
            .collect();
        let expected = [
            "context",
            "payment_id",
            "order_id",
            "currency",
            "amount_minor",
            "payment_method",
        ];
        assert_eq!(fields, expected);
    }
}
