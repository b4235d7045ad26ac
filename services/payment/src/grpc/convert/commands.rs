//! The commands of sagas.

use std::time::Duration;

use tercet_contracts::{
    payment::v1 as pb,
    saga::v1::{CommandContext, Direction},
};
use tercet_grpc_status::FieldViolations;
use tercet_money::card;
use tercet_participant::CommandKey;
use tercet_participant::protocol::{command_key, complete};
use tonic::{Request, Status as GrpcStatus};
use uuid::Uuid;

use super::fields::money;
use crate::{
    app::{OpenPayment, RefundPayment, WaitingCommand},
    domain::{HoldTerms, OrderId, PaymentId, PaymentMethod},
};

pub(crate) fn charge_payment(
    call: &Request<pb::ChargePaymentRequest>,
) -> Result<OpenPayment, GrpcStatus> {
    open_payment(call, call.get_ref(), None, FieldViolations::default())
}

pub(crate) fn hold_payment(
    call: &Request<pb::HoldPaymentRequest>,
) -> Result<OpenPayment, GrpcStatus> {
    let request = call.get_ref().clone();
    let mut violations = FieldViolations::default();
    let ttl_seconds = request
        .challenge_ttl
        .and_then(|ttl| u64::try_from(ttl.seconds).ok())
        .filter(|seconds| (1..=86_400).contains(seconds));
    violations.check(
        ttl_seconds.is_some(),
        "challenge_ttl",
        "must be from a second to a day",
    );
    let return_url = Some(request.return_url).filter(|url| !url.is_empty());
    violations.take(
        "return_url",
        return_url.as_deref().map_or(Ok(()), card::check_return_url),
    );
    // Without a valid TTL there is a violation, so the hold cannot become a charge.
    let hold = ttl_seconds.map(|seconds| HoldTerms {
        challenge_ttl: Duration::from_secs(seconds),
        return_url,
    });
    let charge = pb::ChargePaymentRequest {
        context: request.context,
        payment_id: request.payment_id,
        order_id: request.order_id,
        amount_minor: request.amount_minor,
        currency: request.currency,
        payment_method: request.payment_method,
        reference: request.reference,
    };
    open_payment(call, &charge, hold, violations)
}

pub(crate) fn capture_payment(
    call: &Request<pb::CapturePaymentRequest>,
) -> Result<(CommandKey, PaymentId), GrpcStatus> {
    let request = call.get_ref();
    let mut violations = FieldViolations::default();
    let context = request.context.as_ref();
    let command = command_key(call, context, Direction::Forward, &mut violations);
    let id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    complete(command.zip(id), violations)
}

fn open_payment<T>(
    call: &Request<T>,
    request: &pb::ChargePaymentRequest,
    hold: Option<HoldTerms>,
    mut violations: FieldViolations,
) -> Result<OpenPayment, GrpcStatus> {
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
    violations.take("reference", card::check_reference(&request.reference));
    let parsed = (|| {
        Some(OpenPayment {
            command: command?,
            payment_id: id?,
            order_id: order_id?,
            amount: amount?,
            payment_method: method?,
            reference: Some(request.reference.clone()).filter(|text| !text.is_empty()),
            hold,
        })
    })();
    complete(parsed, violations)
}

pub(crate) fn refund_payment(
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

pub(crate) fn refund_return(
    call: &Request<pb::RefundReturnRequest>,
) -> Result<RefundPayment, GrpcStatus> {
    let returned = call.get_ref().clone();
    let request = pb::RefundPaymentRequest {
        context: returned.context,
        payment_id: returned.payment_id,
        order_id: returned.order_id,
        amount_minor: returned.amount_minor,
        currency: returned.currency,
    };
    refund_command(call, &request, Direction::Forward)
}

fn refund_command<T>(
    call: &Request<T>,
    request: &pb::RefundPaymentRequest,
    direction: Direction,
) -> Result<RefundPayment, GrpcStatus> {
    let context = request.context.as_ref();
    let mut violations = FieldViolations::default();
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

pub(crate) fn waiting_commands(
    request: &pb::GetEndedWaitsRequest,
) -> Result<Vec<WaitingCommand>, GrpcStatus> {
    let mut violations = FieldViolations::default();
    let fits = (1..=500).contains(&request.commands.len());
    violations.check(fits, "commands", "must have 1 to 500 entries");
    let parse = |command: &pb::WaitingCommand| {
        let id = &command.command_id;
        let is_id = !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_graphic());
        Some(WaitingCommand {
            id: is_id.then(|| id.clone())?,
            saga: Uuid::try_parse(&command.saga_id).ok()?,
            payment: PaymentId::parse(&command.payment_id).ok()?,
        })
    };
    let commands: Option<Vec<_>> = request.commands.iter().map(parse).collect();
    let description = "each must have a command_id, and UUIDs as saga_id and payment_id";
    violations.check(commands.is_some(), "commands", description);
    complete(commands, violations)
}

#[cfg(test)]
mod tests {
    use tercet_grpc_status::decode;

    use super::*;

    #[test]
    fn all_invalid_fields_of_a_charge_are_reported() {
        let request = pb::ChargePaymentRequest {
            payment_id: "7".into(),
            payment_method: "4242 4242".into(),
            amount_minor: -1,
            currency: "eur".into(),
            ..Default::default()
        };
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
