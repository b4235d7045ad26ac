//! Calls that the card processor refuses or forbids.

use tercet_client::service::Service;

use super::{after, facts::*};
use crate::{
    fixture::at,
    health::Health,
    why::{cause::Cause, report::Diagnosis},
};

const REFUSAL: &str = "HTTP 400 invalid_request_error (param customer): It is missing.";

fn has_evidence(diagnosis: &Diagnosis, text: &str) -> bool {
    diagnosis.evidence.iter().any(|it| it.fact.contains(text))
}

#[test]
fn pending_refund_is_explained_with_its_reason_and_no_time_budget() {
    for has_saga in [true, false] {
        let diagnosis = after(|facts| {
            if has_saga {
                undoing(facts);
            } else {
                part_refund(facts, "OPEN");
            }
            call(facts, "LIST_REFUNDS", "TIMED_OUT", "an earlier read");
            let reason = Some("INSUFFICIENT_FUNDS".to_owned());
            let refund = crate::records::PendingRefund::new(200, reason, at(-900_000));
            rows(facts, Service::Payment).pending_refund = Some(refund);
        });
        assert_eq!(diagnosis.cause, Cause::RefundPending);
        assert!(diagnosis.sentence.ends_with("(INSUFFICIENT_FUNDS)."));
        assert!(diagnosis.advice[0].starts_with("add funds"));
        assert_eq!(diagnosis.also, []);
    }
}

#[test]
fn only_a_refused_refund_is_called_refund_refused() {
    for operation in ["CREATE_INTENT", "CONFIRM", "CANCEL", "FIND_INTENTS"] {
        let diagnosis = after(|facts| call(facts, operation, "REFUSED", REFUSAL));
        assert_eq!(diagnosis.cause, Cause::GatewayError, "{operation}");
        assert!(diagnosis.sentence.ends_with(REFUSAL), "{diagnosis:#?}");
    }
    let list = after(|facts| {
        undoing(facts);
        call(facts, "LIST_REFUNDS", "REFUSED", REFUSAL);
    });
    assert_eq!(list.cause, Cause::GatewayError);
    let later_refund = after(|facts| {
        part_refund(facts, "OPEN");
        call(facts, "REFUND", "REFUSED", REFUSAL);
        rows(facts, Service::Payment).calls[0].finished = at(-9_000);
    });
    assert_ne!(later_refund.cause, Cause::RefundRefused);
}

#[test]
fn cancelled_order_shows_the_processors_explanation() {
    let diagnosis = after(|facts| {
        cancelled(facts, "INVALID_REQUEST_ERROR");
        call(facts, "CREATE_INTENT", "REFUSED", REFUSAL);
    });
    assert_eq!(diagnosis.cause, Cause::Cancelled);
    assert!(has_evidence(&diagnosis, REFUSAL), "{diagnosis:#?}");
}

#[test]
fn forbidden_call_is_an_error_with_advice_on_the_key() {
    for (operation, status, advice) in [
        ("CREATE_INTENT", 403, "\"Payment Intents: Write\""),
        ("REFUND", 403, "\"Charges and Refunds: Write\""),
        ("LIST_DISPUTES", 403, "\"Disputes: Read\""),
        ("CONFIRM", 401, "a valid key"),
        ("RETRIEVE_INTENT", 404, "account and mode"),
    ] {
        let diagnosis = after(|facts| {
            if matches!(operation, "REFUND" | "LIST_DISPUTES") {
                undoing(facts);
            }
            call(facts, operation, "UNKNOWN", &format!("HTTP {status}"));
        });
        assert_eq!(diagnosis.cause, Cause::GatewayError, "{operation}");
        assert!(diagnosis.advice[0].contains(advice), "{diagnosis:#?}");
    }
}

#[test]
fn missing_permission_is_named_although_it_blocks_no_order() {
    let diagnosis = after(|facts| {
        finished(facts, "CONFIRMED");
        let lacks = vec!["gateway: grant the key \"Events: Read\"".to_owned()];
        facts.parts.services[Service::Payment] = Ok(Health { lacks });
    });
    assert_eq!(diagnosis.cause, Cause::Confirmed);
    assert!(has_evidence(&diagnosis, "Events: Read"), "{diagnosis:#?}");
}

#[test]
fn payment_without_an_attempt_waits_for_the_rate_limit() {
    let diagnosis = after(|facts| payment(facts).attempts = 0);
    assert_eq!(diagnosis.cause, Cause::GatewayError);
    assert!(diagnosis.sentence.contains("rate limit"), "{diagnosis:#?}");
    assert!(!has_evidence(&diagnosis, "tried"), "{diagnosis:#?}");
}

#[test]
fn refusal_is_not_shown_after_the_refund_has_succeeded() {
    let diagnosis = after(|facts| {
        part_refund(facts, "SUCCEEDED");
        call(facts, "REFUND", "REFUSED", REFUSAL);
        let calls = &mut rows(facts, Service::Payment).calls;
        calls.push(calls[0].clone());
        (calls[1].result, calls[1].detail) = ("SUCCEEDED".to_owned(), None);
    });
    assert!(!has_evidence(&diagnosis, REFUSAL), "{diagnosis:#?}");
}

#[test]
fn settling_a_refund_is_advised_only_if_money_was_captured() {
    for (reason, captured, is_advised) in [
        ("CHARGE_DISPUTED", 500, true),
        ("CHARGE_DISPUTED", 0, false),
        ("COMMAND_REJECTED", 500, false),
    ] {
        let diagnosis = after(|facts| {
            undoing(facts);
            saga(facts).stuck_reason = Some(reason.to_owned());
            payment(facts).captured_minor = captured;
        });
        let is_found = diagnosis.advice.iter().any(|it| it.starts_with("settle"));
        assert_eq!(is_found, is_advised, "{diagnosis:#?}");
    }
}

#[test]
fn debt_that_may_be_paid_otherwise_is_checked_first() {
    for (reason, disputed, first, has_refund) in [
        ("EXPIRED_OR_CANCELED_CARD", 0, "if the card works", true),
        ("FAILED_BEFORE_RESTORE", 0, "first check", true),
        ("EXPIRED_OR_CANCELED_CARD", 500, "answer the dispute", false),
    ] {
        let diagnosis = after(|facts| {
            cancelled(facts, "CANCELLED_BY_CUSTOMER");
            let payment = payment(facts);
            *payment = crate::fixture::payment("CHARGED", 500);
            (payment.owed_minor, payment.disputed_minor) = (500, disputed);
            payment.refund_failure = Some(reason.to_owned());
        });
        assert!(diagnosis.advice[0].starts_with(first), "{diagnosis:#?}");
        let advice = diagnosis.advice.concat();
        assert_eq!(advice.contains("payment refund"), has_refund, "{advice}");
    }
}

#[test]
fn last_change_is_not_called_the_start_of_a_state() {
    let diagnosis = after(|facts| part_refund(facts, "SUCCEEDED"));
    assert!(
        !diagnosis.sentence.contains("since") && !has_evidence(&diagnosis, "since"),
        "{diagnosis:#?}"
    );
}
