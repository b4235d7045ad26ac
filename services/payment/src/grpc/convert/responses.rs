//! Payments, disputes and refunds as they are returned.

use tercet_contracts::payment::v1::{self as pb, payment::State};

use crate::{
    app::PaymentDetails,
    domain::{DisputeState, Status, disputes::dispute::Dispute, payment::Payment},
    store::refunds::{PartialRefund, PartialRefundState},
};

pub(crate) fn payment(payment: Payment) -> pb::Payment {
    // The reason is saved before the intent is cancelled, which may still fail.
    let is_undecided =
        matches!(payment.status, Status::Charging | Status::OutcomeUnknown) && !payment.is_reopened;
    pb::Payment {
        withdrawn_minor: Some(payment.balance().withdrawn()),
        pending_refund_minor: payment.balance().pending,
        unclear_minor: payment.balance().unclear(),
        overpaid_minor: payment.balance().overpaid(),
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
    }
}

pub(crate) fn dispute_state(state: DisputeState) -> pb::dispute::State {
    match state {
        DisputeState::Open => pb::dispute::State::Open,
        DisputeState::Won => pb::dispute::State::Won,
        DisputeState::Lost => pb::dispute::State::Lost,
    }
}

pub(crate) fn dispute(dispute: Dispute) -> pb::Dispute {
    pb::Dispute {
        dispute_id: dispute.id,
        state: dispute_state(dispute.state).into(),
        amount_minor: dispute.amount.minor(),
        reason: dispute.reason.to_string(),
        create_time: Some(dispute.created_at.into()),
    }
}

/// A call's detail up to the processor's own text, which can name the shop's account, key and balance.
fn without_message(detail: &str) -> &str {
    let before_message = detail.split(": ").next().unwrap_or_default();
    before_message.split(" (param ").next().unwrap_or_default()
}

/// Only an operator gets the processor's messages: a shop may pass the response on to its customer.
pub(crate) fn details(details: PaymentDetails, is_operator: bool) -> pb::GetPaymentResponse {
    let disputes = details.disputes.into_iter().map(dispute);
    let calls = details.calls.into_iter().map(|call| pb::GatewayCall {
        operation: call.operation,
        result: call.result,
        detail: match call.detail.unwrap_or_default() {
            detail if is_operator => detail,
            detail => without_message(&detail).to_owned(),
        },
        request_id: call.request_id.unwrap_or_default(),
        record_time: Some(call.recorded_at.into()),
    });
    pb::GetPaymentResponse {
        payment: Some(payment(details.payment)),
        disputes: disputes.collect(),
        gateway_calls: calls.collect(),
    }
}

pub(crate) fn refund(refund: &PartialRefund) -> pb::Refund {
    let state = match refund.state {
        PartialRefundState::Open => pb::refund::State::Open,
        PartialRefundState::Succeeded => pb::refund::State::Succeeded,
        PartialRefundState::Refused => pb::refund::State::Refused,
        PartialRefundState::Failed => pb::refund::State::Failed,
    };
    pb::Refund {
        refund_id: refund.id.to_string(),
        payment_id: refund.payment_id.to_string(),
        state: state.into(),
        amount_minor: refund.amount.minor(),
        currency: refund.amount.currency().to_string(),
        create_time: Some(refund.created_at.into()),
        update_time: Some(refund.updated_at.into()),
    }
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

pub(super) fn status_of(state: State) -> Option<Status> {
    Status::ALL
        .into_iter()
        .find(|status| state_of(*status) == state)
}

#[cfg(test)]
mod tests {
    use super::*;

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
