//! Open charges and refunds.

use std::time::Duration;

use tercet_client::{
    service::Service,
    view::{money, span},
};
use tercet_order_model::saga::steps::REFUND_RETURN;
use tercet_payment_model::{
    CallFailure, GATEWAY_CHECK, Operation, PartialRefundState, Permission, Status,
};

use super::{Cause, Facts, Finding, Live, events::missed_challenge, order_name};
use crate::{
    records::{GatewayCall, Payment, Refund},
    why::{
        report::Evidence,
        words::{due, moment, times},
    },
};

/// A charge takes a second or two.
const SLOW: Duration = Duration::from_secs(5);

const PACED: &str = "it waits for its turn under the card processor's rate limit";

const CHARGE: [Operation; 6] = [
    Operation::CreateIntent,
    Operation::Confirm,
    Operation::Capture,
    Operation::Cancel,
    Operation::RetrieveIntent,
    Operation::FindIntents,
];
const REFUND: [Operation; 3] = [
    Operation::Refund,
    Operation::ListRefunds,
    Operation::ListDisputes,
];

/// A charge or a refund that is open, and that the latest call did not settle.
pub(super) fn open(facts: &Facts) -> Option<Finding> {
    let live = Live::of(facts).filter(|live| live.service() == Some(Service::Payment));
    // An operator's refund has no saga: it matters to those who ask about it.
    let refund = facts.refund().filter(|refund| {
        matches!(
            refund.state(),
            Some(PartialRefundState::Open | PartialRefundState::Refused)
        )
    });
    let (waits, since) = match (live, refund) {
        (Some(live), _) => (
            live.waits(),
            format!(" since {}", moment(live.saga.step_since)),
        ),
        (None, Some(_)) => ("waits for an operator's refund".to_owned(), String::new()),
        (None, None) => return None,
    };
    let is_pending = facts.rows(Service::Payment)?.pending_refund.is_some();
    if is_pending && facts.parts.gateway.is_ok() {
        return None;
    }
    let payment = facts.payment()?;
    let operations: &[Operation] = match payment.state() {
        Some(Status::Charging | Status::OutcomeUnknown) => &CHARGE,
        Some(Status::Refunding) => &REFUND,
        _ if refund.is_some() => &REFUND,
        _ => return None,
    };
    if live.is_some_and(|it| it.saga.waits_for_customer() || missed_challenge(facts, it).is_some())
        && payment.state() == Some(Status::Charging)
    {
        return None;
    }
    let failed = latest_failure(facts, operations);
    let is_refused = refund.and_then(Refund::state) == Some(PartialRefundState::Refused);
    let (cause, why) = match (failed, &facts.parts.gateway) {
        _ if is_refused => (
            Cause::RefundRefused,
            "the card processor refused it".to_owned(),
        ),
        (_, Err(why)) => (
            Cause::GatewayDown,
            format!("the card processor is unreachable: {why}"),
        ),
        // A worker gives its first claim back only while its calls are paced.
        (_, Ok(())) if payment.attempts == 0 => (Cause::GatewayError, PACED.to_owned()),
        (Some(call), Ok(())) => cause_of(call),
        (None, Ok(())) if payment.changed.age() >= SLOW => {
            let ago = span(payment.changed.age());
            let why = format!("the card processor was called {ago} ago and has not answered");
            (Cause::OutcomeUnknown, why)
        }
        (None, Ok(())) => return None,
    };
    let of = |minor: i64| format!(" of {}", money(minor, &payment.currency));
    let amount = match (refund, live) {
        (Some(refund), _) => of(refund.amount_minor),
        // These rows lack the amount of a return, and of a cancel after a refund.
        (_, Some(live)) if live.saga.step == REFUND_RETURN => String::new(),
        _ if payment.balance().remaining() < payment.captured_minor => String::new(),
        _ => of(payment.amount_minor),
    };
    let sentence = format!("{} {waits}{amount}{since}, and {why}.", order_name(facts));
    let finding = explain(Finding::new(cause, sentence), payment, failed);
    Some(match live {
        Some(live) => finding.next(live.timeout()),
        None => finding,
    })
}

/// Adds the attempts so far, the next one, and the advice.
fn explain(mut finding: Finding, payment: &Payment, failed: Option<&GatewayCall>) -> Finding {
    let cause = finding.cause;
    if payment.attempts == 0 && cause == Cause::GatewayError {
        return finding
            .next("payment-service calls the card processor for the oldest payments first")
            .advise(
                "if this is frequent, ask the card processor's support for a higher rate limit",
            );
    }
    if let Some(call) = failed {
        finding = finding.because(describe(call), "payment database, gateway_attempts");
    }
    if payment.attempts > 0 {
        let tries = times(payment.attempts);
        let fact = format!("tried {tries} so far; all tries together have one effect");
        finding = finding.because(fact, "payment database, payments");
    }
    if let Some(next) = payment.next_attempt {
        let next = due(next);
        let next =
            format!("payment-service calls the card processor again {next}, under the same key");
        finding = finding.next(next);
    }
    let key_advice = failed
        .filter(|_| cause == Cause::GatewayError)
        .and_then(key_advice);
    finding.advise(key_advice.unwrap_or_else(|| advice(cause).to_owned()))
}

fn latest_failure<'a>(facts: &'a Facts, operations: &[Operation]) -> Option<&'a GatewayCall> {
    let rows = facts.rows(Service::Payment)?;
    let calls = rows.calls.iter().rev();
    let mut calls = calls.filter(|call| {
        call.api_operation()
            .is_some_and(|operation| operations.contains(&operation))
    });
    let failed = calls.find(|call| call.failure().is_some())?;
    let mut refunds = rows.refunds.iter();
    let is_of_earlier_refund = failed.failure() == Some(CallFailure::Refused)
        && refunds.any(|it| {
            it.state() == Some(PartialRefundState::Open) && failed.finished.at < it.changed.at
        });
    (!is_of_earlier_refund).then_some(failed)
}

/// For an answer that only another key, or another permission, changes.
fn key_advice(call: &GatewayCall) -> Option<String> {
    Some(match http_status(call)? {
        401 => {
            "give payment-service a valid key of the same account and mode in PAYMENT_GATEWAY_KEY; then it continues".to_owned()
        }
        403 => format!(
            "in the card processor's Dashboard, grant the key of PAYMENT_GATEWAY_KEY \"{}\", \
             and any permission that the answer names; then it continues",
            Permission::for_operation(call.api_operation()?)
        ),
        404 => {
            "check PAYMENT_GATEWAY_URL, and that PAYMENT_GATEWAY_KEY is of the account and mode \
                that made the charge"
                .to_owned()
        }
        _ => return None,
    })
}

/// Of a call that was answered with an error.
fn http_status(call: &GatewayCall) -> Option<u16> {
    let detail = call.detail.as_deref()?.strip_prefix("HTTP ")?;
    detail.get(..3)?.parse().ok()
}

/// The card processor's own explanation of its latest refusal, also if the order has finished. Nothing once such a
/// call has succeeded.
pub(super) fn refusal(facts: &Facts) -> Option<Evidence> {
    let calls = &facts.rows(Service::Payment)?.calls;
    let is_refusal = |call: &GatewayCall| matches!(http_status(call), Some(400..=404));
    let call = calls.iter().rfind(|call| is_refusal(call))?;
    let mut later = calls.iter().rev().take_while(|it| !is_refusal(it));
    let is_refunded = facts.payment().and_then(Payment::state) == Some(Status::Refunded);
    if is_refunded || later.any(|it| it.operation == call.operation && it.failure().is_none()) {
        return None;
    }
    let source = "payment database, gateway_attempts";
    Some(super::evidence(describe(call), source))
}

/// What payment-service reports of the card processor. A key that may not read events or disputes blocks no
/// order, but failed refunds and disputes are missing from the diagnosis.
pub(super) fn readiness(facts: &Facts) -> Option<Evidence> {
    let health = facts.parts.services[Service::Payment].as_ref().ok()?;
    let mut lacks = health.lacks.iter();
    let why = lacks.find_map(|it| it.strip_prefix(GATEWAY_CHECK)?.strip_prefix(": "))?;
    let fact = format!("payment-service cannot make every call to the card processor: {why}");
    Some(super::evidence(fact, "payment-service, /readyz"))
}

fn advice(cause: Cause) -> &'static str {
    match cause {
        Cause::GatewayDown => "start the card processor, or correct PAYMENT_GATEWAY_URL",
        Cause::GatewayError => "ask the card processor's support about that answer",
        Cause::RefundRefused => {
            "settle it with the card processor; do not pay the customer in another way while this refund may still be made"
        }
        _ => "nothing: it continues as soon as the card processor says what it did",
    }
}

fn describe(call: &GatewayCall) -> String {
    let (operation, result, at) = (&call.operation, &call.result, moment(call.finished));
    let detail = call.detail.as_deref().map(|detail| format!(": {detail}"));
    let detail = detail.unwrap_or_default();
    let id = call.request_id.as_deref();
    let id = id.map_or_else(String::new, |id| format!(" (request {id})"));
    format!("{operation} finished {at} with {result}{detail}{id}")
}

fn cause_of(call: &GatewayCall) -> (Cause, String) {
    let detail = call.detail.as_deref().unwrap_or("no detail");
    let operation = call.operation.to_lowercase().replace('_', " ");
    let (cause, what) = match call.failure() {
        Some(CallFailure::NoAnswer) => (Cause::GatewayDown, "was unreachable at the last"),
        Some(CallFailure::Unknown) if detail.starts_with("HTTP 5") => (
            Cause::GatewayError,
            "failed with an internal error at the last",
        ),
        Some(CallFailure::Busy) => (Cause::GatewayError, "rejects for now each"),
        Some(CallFailure::Unknown) if matches!(http_status(call), Some(401 | 403)) => {
            (Cause::GatewayError, "does not allow the API key to")
        }
        Some(CallFailure::Unknown) if http_status(call) == Some(404) => {
            (Cause::GatewayError, "did not find the object of the last")
        }
        Some(CallFailure::Refused) if call.api_operation() == Some(Operation::Refund) => {
            (Cause::RefundRefused, "refuses the")
        }
        Some(CallFailure::Refused) => (Cause::GatewayError, "refuses the"),
        Some(CallFailure::Pending | CallFailure::Failed) => {
            (Cause::RefundPending, "has not finished the")
        }
        _ => (
            Cause::OutcomeUnknown,
            "has not said what it did at the last",
        ),
    };
    (
        cause,
        format!(
            "the card processor {what} {operation}: {}",
            detail.trim_end_matches('.')
        ),
    )
}
