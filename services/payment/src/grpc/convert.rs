//! Converts requests to domain types, reporting every invalid field, and domain types to responses.

use std::time::Duration;

use tercet_contracts::{
    current::payment::v1::{self as pb, payment::State},
    message,
    saga::v1::{CommandContext, Direction},
};
use tercet_grpc_status::FieldViolations;
use tercet_money::card;
use tercet_participant::CommandKey;
use tercet_participant_proto::{command_key, complete};
use tercet_service_kit::{
    access,
    page_token::{self, TimePosition},
};
use tonic::{Request, Status as GrpcStatus};

use crate::{
    app::{ChargePayment, PaymentDetails, RecordRepayment, RefundPart, RefundPayment},
    domain::{
        Currency, Dispute, DisputeState, Money, OperatorAction, OrderId, Payment, PaymentId,
        PaymentMethod, RefundId, Remark, Status, Terms,
    },
    store::{
        payments::Filter,
        refunds::{PartialRefund, PartialRefundState},
    },
};

pub const PAGE_DEFAULT: u32 = 50;
pub const PAGE_MAX: u32 = 200;

fn money(minor: i64, currency: &str, violations: &mut FieldViolations) -> Option<Money> {
    let currency = violations.take("currency", Currency::parse(currency));
    // Checked here, too, because `Money` needs a valid currency first.
    violations.check(minor > 0, "amount_minor", "must be 1 or more");
    Money::new(minor, currency?).ok()
}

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

fn operator_action(
    actor: &str,
    reason: &str,
    violations: &mut FieldViolations,
) -> Option<OperatorAction> {
    let actor = violations.take("actor", Remark::parse(&access::actor(actor)));
    let reason = violations.take("reason", Remark::parse(reason));
    Some(OperatorAction {
        actor: actor?,
        reason: reason?,
    })
}

pub fn refund_part(request: &pb::RefundPartRequest) -> Result<RefundPart, GrpcStatus> {
    let mut violations = FieldViolations::default();
    let id = violations.take("refund_id", RefundId::parse(&request.refund_id));
    let payment_id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    let amount = money(request.amount_minor, &request.currency, &mut violations);
    if let Some(amount) = amount {
        let (minor, currency) = (amount.minor(), amount.currency());
        let checked = card::check_refund(tercet_money::Money { minor, currency });
        violations.take("amount_minor", checked);
    }
    let action = operator_action(&request.actor, &request.reason, &mut violations);
    let parsed = (|| {
        Some(RefundPart {
            id: id?,
            payment_id: payment_id?,
            amount: amount?,
            action: action?,
        })
    })();
    complete(parsed, violations)
}

pub fn record_repayment(
    request: &pb::RecordRepaymentRequest,
) -> Result<RecordRepayment, GrpcStatus> {
    let mut violations = FieldViolations::default();
    let payment_id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    let amount = money(request.amount_minor, &request.currency, &mut violations);
    let action = operator_action(&request.actor, &request.reason, &mut violations);
    let parsed = (|| {
        Some(RecordRepayment {
            payment_id: payment_id?,
            amount: amount?,
            action: action?,
        })
    })();
    complete(parsed, violations)
}

pub fn reopen_payment(
    request: &pb::DoubtPaymentRequest,
) -> Result<(PaymentId, OperatorAction), GrpcStatus> {
    let mut violations = FieldViolations::default();
    let id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    let action = operator_action(&request.actor, &request.reason, &mut violations);
    complete(id.zip(action), violations)
}

/// Of a request without other fields.
pub fn payment_id(text: &str) -> Result<PaymentId, GrpcStatus> {
    let mut violations = FieldViolations::default();
    let id = violations.take("payment_id", PaymentId::parse(text));
    complete(id, violations)
}

/// One page of the list.
#[derive(Debug)]
pub struct Query {
    pub filter: Filter,
    pub after: Option<TimePosition>,
    pub limit: u32,
}

pub fn list_payments(request: &pb::ListPaymentsRequest) -> Result<Query, GrpcStatus> {
    query(request, false)
}

pub fn list_failed_refunds(request: pb::ListFailedRefundsRequest) -> Result<Query, GrpcStatus> {
    let request = message!(pb::ListPaymentsRequest {
        page_size: request.page_size,
        page_token: request.page_token,
        state: State::Unspecified.into(),
    });
    query(&request, true)
}

fn query(request: &pb::ListPaymentsRequest, refund_failed: bool) -> Result<Query, GrpcStatus> {
    let mut violations = FieldViolations::default();
    let size = page_token::size(request.page_size, PAGE_DEFAULT, PAGE_MAX);
    let limit = violations.take("page_size", size);
    let known = State::try_from(request.state).map_err(|_| "is not a state of a payment");
    let status = violations.take("state", known).and_then(status_of);
    let filter = Filter {
        status,
        refund_failed,
    };
    let after = page_token::decode(&token_scope(filter), &request.page_token);
    let after = violations.take("page_token", after);
    let parsed = (|| {
        Some(Query {
            filter,
            after: after?,
            limit: limit?,
        })
    })();
    complete(parsed, violations)
}

fn token_scope(filter: Filter) -> String {
    let failed = if filter.refund_failed { " failed" } else { "" };
    let state = filter.status.map_or("", Status::as_str);
    format!("payments state={state}{failed}")
}

pub fn page(payments: Vec<Payment>, more: bool, filter: Filter) -> pb::ListPaymentsResponse {
    let last = payments.last().filter(|_| more);
    let next_page_token = last.map(|last| {
        let (at, id) = (last.created_at, last.id.uuid());
        page_token::encode(&token_scope(filter), &TimePosition { at, id })
    });
    message!(pb::ListPaymentsResponse {
        next_page_token: next_page_token.unwrap_or_default(),
        payments: payments.into_iter().map(payment).collect(),
    })
}

pub fn payment(payment: Payment) -> pb::Payment {
    // The reason is saved before the intent is cancelled, which may still fail.
    let is_undecided =
        matches!(payment.status, Status::Charging | Status::OutcomeUnknown) && !payment.is_reopened;
    message!(pb::Payment {
        payment_id: payment.id.to_string(),
        order_id: payment.order_id.to_string(),
        state: state_of(payment.status).into(),
        currency: payment.amount.currency().to_string(),
        amount_minor: payment.amount.minor(),
        captured_minor: payment.captured_minor,
        refunded_minor: payment.refunded_minor,
        decline_reason: payment
            .decline_reason
            .filter(|_| !is_undecided)
            .map(|reason| reason.to_string())
            .unwrap_or_default(),
        gateway_payment_id: payment.gateway_intent_id.unwrap_or_default(),
        create_time: Some(payment.created_at.into()),
        update_time: Some(payment.updated_at.into()),
        version: payment.version,
        owed_minor: payment.owed_minor,
        refund_failure_reason: (payment.refund_failure)
            .filter(|_| payment.owed_minor > 0)
            .map(|reason| reason.to_string())
            .unwrap_or_default(),
        repaid_minor: payment.repaid_minor,
        disputed_minor: payment.disputed_minor,
        charged_back_minor: payment.charged_back_minor,
    })
}

pub fn dispute_state(state: DisputeState) -> pb::dispute::State {
    match state {
        DisputeState::Open => pb::dispute::State::Open,
        DisputeState::Won => pb::dispute::State::Won,
        DisputeState::Lost => pb::dispute::State::Lost,
    }
}

pub fn dispute(dispute: Dispute) -> pb::Dispute {
    message!(pb::Dispute {
        dispute_id: dispute.id,
        state: dispute_state(dispute.state).into(),
        amount_minor: dispute.amount.minor(),
        reason: dispute.reason.to_string(),
        create_time: Some(dispute.created_at.into()),
    })
}

/// A call's detail up to the processor's own text, which can name the shop's account, key and balance.
fn without_message(detail: &str) -> &str {
    let before_message = detail.split(": ").next().unwrap_or_default();
    before_message.split(" (param ").next().unwrap_or_default()
}

/// Only an operator gets the processor's messages: a shop may pass the response on to its customer.
pub fn details(details: PaymentDetails, is_operator: bool) -> pb::GetPaymentResponse {
    let disputes = details.disputes.into_iter().map(dispute);
    let calls = details.calls.into_iter().map(|call| {
        message!(pb::GatewayCall {
            operation: call.operation,
            result: call.result,
            detail: match call.detail.unwrap_or_default() {
                detail if is_operator => detail,
                detail => without_message(&detail).to_owned(),
            },
            request_id: call.request_id.unwrap_or_default(),
            record_time: Some(call.recorded_at.into()),
        })
    });
    message!(pb::GetPaymentResponse {
        payment: Some(payment(details.payment)),
        disputes: disputes.collect(),
        gateway_calls: calls.collect(),
    })
}

pub fn refund(refund: &PartialRefund) -> pb::Refund {
    let state = match refund.state {
        PartialRefundState::Open => pb::refund::State::Open,
        PartialRefundState::Succeeded => pb::refund::State::Succeeded,
        PartialRefundState::Refused => pb::refund::State::Refused,
        PartialRefundState::Failed => pb::refund::State::Failed,
    };
    message!(pb::Refund {
        refund_id: refund.id.to_string(),
        payment_id: refund.payment_id.to_string(),
        state: state.into(),
        amount_minor: refund.amount.minor(),
        currency: refund.amount.currency().to_string(),
        create_time: Some(refund.created_at.into()),
        update_time: Some(refund.updated_at.into()),
    })
}

fn state_of(status: Status) -> State {
    match status {
        Status::Charging => State::Charging,
        Status::OutcomeUnknown => State::OutcomeUnknown,
        Status::Charged => State::Charged,
        Status::Declined => State::Declined,
        Status::Voided => State::Voided,
        Status::Refunding => State::Refunding,
        Status::Refunded => State::Refunded,
    }
}

fn status_of(state: State) -> Option<Status> {
    Status::ALL
        .into_iter()
        .find(|status| state_of(*status) == state)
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

    #[test]
    fn processors_message_and_param_are_withheld_from_other_roles() {
        let code = "HTTP 400 invalid_request_error parameter_missing";
        for rest in [
            "",
            ": Missing: a card.",
            " (param customer)",
            " (param customer): Missing.",
        ] {
            assert_eq!(without_message(&format!("{code}{rest}")), code);
        }
    }

    #[test]
    fn every_status_maps_to_its_own_state() {
        for status in Status::ALL {
            assert_eq!(status_of(state_of(status)), Some(status));
        }
        assert_eq!(status_of(State::Unspecified), None);
    }
}
