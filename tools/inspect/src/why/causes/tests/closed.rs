//! What is said about an order after an operator has closed one of its sagas.

use tercet_client::service::Service;
use tercet_order_model::domain::AfterSale;
use uuid::Uuid;

use super::{after, facts::*};
use crate::{
    fixture::{self, at},
    records::Refund,
    why::{
        cause::Cause,
        causes::add_after_sale,
        facts::{Facts, Missing},
    },
};

#[test]
fn refund_of_a_closed_order_is_reported_as_it_is() {
    for (status, next_attempt, refunded_minor, words) in [
        ("REFUNDING", Some(at(5_000)), 0, "may move twice"),
        ("REFUNDED", None, 500, "no further command"),
    ] {
        let diagnosis = after(|facts| {
            cancelled(facts, "HOLD_EXPIRED");
            saga(facts).status = "FAILED".to_owned();
            *payment(facts) = fixture::payment(status, 500);
            payment(facts).next_attempt = next_attempt;
            payment(facts).refunded_minor = refunded_minor;
        });
        let text = format!("{diagnosis:?}");
        assert_eq!(diagnosis.cause, Cause::ClosedByPerson);
        assert!(text.contains(words), "{text}");
        assert_eq!(
            text.contains("may move twice"),
            next_attempt.is_some(),
            "{text}"
        );
        assert!(
            !text.contains("payment refund") && !text.contains("was refunded"),
            "{text}"
        );
    }
}

/// A return of the whole sale was closed without its refund, and is not the order's latest saga.
fn closed_earlier(facts: &mut Facts) {
    finished(facts, "CONFIRMED");
    facts.found.as_mut().unwrap().closed_saga = Some(Uuid::max());
    facts.returned_minor = 500;
    *payment(facts) = fixture::payment("CHARGED", 500);
}

#[test]
fn other_refund_does_not_hide_an_earlier_closed_saga() {
    let diagnosis = after(|facts| {
        closed_earlier(facts);
        *payment(facts) = fixture::payment("REFUNDING", 500);
        payment(facts).next_attempt = Some(at(5_000));
    });
    assert_eq!(diagnosis.cause, Cause::ClosedByPerson);
    assert!(diagnosis.advice.join("\n").contains("may move twice"));
}

#[test]
fn advised_refund_keeps_its_id_until_a_refund_has_used_it() {
    let refused = |id: &Uuid| Refund {
        id: *id,
        amount_minor: 500,
        state: "REFUSED".to_owned(),
        changed: at(-700),
    };
    let id_after_refusal_of = |ids: &[Uuid]| {
        let diagnosis = after(|facts| {
            closed_earlier(facts);
            rows(facts, Service::Payment).refunds = ids.iter().map(refused).collect();
        });
        let advice = diagnosis.advice.join("\n");
        assert!(!advice.contains("other goods"), "{advice}");
        Uuid::parse_str(&advice.split_once("--id ").unwrap().1[..36]).unwrap()
    };
    let first = id_after_refusal_of(&[]);
    assert_eq!(id_after_refusal_of(&[Uuid::max()]), first);
    let second = id_after_refusal_of(&[first]);
    assert_ne!(second, first);
    let third = id_after_refusal_of(&[first, second]);
    assert!(![first, second].contains(&third));
}

#[test]
fn closed_order_whose_payment_was_not_read_gets_no_all_clear() {
    let diagnosis = after(|facts| {
        cancelled(facts, "HOLD_EXPIRED");
        saga(facts).status = "FAILED".to_owned();
        facts.databases.payment = Err(Missing::NoAnswer("refused".to_owned()));
    });
    let sentence = &diagnosis.sentence;
    assert!(sentence.contains("refund is not known"), "{sentence}");
}

#[test]
fn close_does_not_hide_a_dispute() {
    let diagnosis = after(|facts| {
        cancelled(facts, "HOLD_EXPIRED");
        saga(facts).status = "FAILED".to_owned();
        *payment(facts) = fixture::payment("CHARGED", 500);
        payment(facts).disputed_minor = 500;
    });
    assert_eq!(diagnosis.cause, Cause::Disputed);
}

#[test]
fn money_that_a_cancelled_order_has_kept_comes_with_its_refund() {
    for (status, owed_minor, cause) in [
        ("FAILED", 0, Cause::ClosedByPerson),
        ("FAILED", 300, Cause::RefundFailed),
        ("COMPENSATED", 300, Cause::RefundFailed),
    ] {
        let diagnosis = after(|facts| {
            cancelled(facts, "HOLD_EXPIRED");
            saga(facts).status = status.to_owned();
            *payment(facts) = fixture::payment("CHARGED", 500);
            (payment(facts).refunded_minor, payment(facts).owed_minor) = (200, owed_minor);
        });
        assert_eq!(diagnosis.cause, cause);
        let refund = format!("tercet payment refund {} 3.00 ", fixture::PAYMENT);
        assert!(
            diagnosis.advice.concat().contains(&refund),
            "{diagnosis:#?}"
        );
    }
}

#[test]
fn evidence_names_no_refunded_amount_beside_a_closed_saga() {
    for (disputed_minor, cause) in [(0, Cause::ClosedByPerson), (100, Cause::Disputed)] {
        let mut diagnosis = after(|facts| {
            closed_earlier(facts);
            payment(facts).disputed_minor = disputed_minor;
        });
        assert_eq!(diagnosis.cause, cause);
        let (order, mut sale) = (fixture::order("CONFIRMED"), AfterSale::default());
        let before = diagnosis.evidence.len();
        add_after_sale(&mut diagnosis, &order, &sale);
        assert_eq!(diagnosis.evidence.len(), before, "{diagnosis:#?}");

        sale.is_claimed = true;
        add_after_sale(&mut diagnosis, &order, &sale);
        assert_eq!(
            diagnosis.evidence[before].fact,
            "after the sale: claimed by the warehouse"
        );
    }
}
