//! The requests with which an operator changes a payment.

use tercet_contracts::payment::v1 as pb;
use tercet_grpc_status::FieldViolations;
use tercet_money::card;
use tercet_participant::protocol::complete;
use tercet_service_kit::access;
use tonic::Status as GrpcStatus;

use crate::grpc::convert::fields::money;
use crate::{
    app::{RecordRepayment, RefundPart},
    domain::{OperatorAction, PaymentId, RefundId, Remark},
};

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

pub(crate) fn refund_part(request: &pb::RefundPartRequest) -> Result<RefundPart, GrpcStatus> {
    let mut violations = FieldViolations::default();
    let id = violations.take("refund_id", RefundId::parse(&request.refund_id));
    let payment_id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    let amount = money(request.amount_minor, &request.currency, &mut violations);
    if let Some(amount) = amount {
        let minor = amount.minor();
        let currency = amount.currency();
        let checked = card::check_refund(tercet_money::Money { minor, currency });
        violations.take("amount_minor", checked);
    }
    let action = operator_action(&request.actor, &request.reason, &mut violations);
    let parsed = (|| {
        Some(RefundPart {
            id: id?,
            payment_id: payment_id?,
            amount: amount?,
            is_beyond_debt: request.beyond_debt,
            action: action?,
        })
    })();
    complete(parsed, violations)
}

pub(crate) fn record_repayment(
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
            is_beyond_debt: request.beyond_debt,
            action: action?,
        })
    })();
    complete(parsed, violations)
}

pub(crate) fn reopen_payment(
    request: &pb::DoubtPaymentRequest,
) -> Result<(PaymentId, OperatorAction), GrpcStatus> {
    let mut violations = FieldViolations::default();
    let id = violations.take("payment_id", PaymentId::parse(&request.payment_id));
    let action = operator_action(&request.actor, &request.reason, &mut violations);
    complete(id.zip(action), violations)
}
