#![allow(clippy::arithmetic_side_effects, reason = "the numbers here are small")]

use std::time::Duration;

use proptest::prelude::*;
use uuid::Uuid;

use super::*;
use crate::domain::{AttemptResult, Currency, HoldStage, Snapshot, Work, decide, event::ReplyTo};

pub(crate) fn payment(status: Status, is_undone: bool) -> Payment {
    let captured = matches!(
        status,
        Status::Charged | Status::Refunding | Status::Refunded
    );
    Payment {
        id: Uuid::from_u128(1).into(),
        order_id: Uuid::from_u128(2).into(),
        status,
        amount: eur(3_680),
        captured_minor: if captured { 3_680 } else { 0 },
        refunded_minor: if status == Status::Refunded { 3_680 } else { 0 },
        returned_minor: 0,
        returning_minor: 0,
        earlier_goodwill_minor: 0,
        goodwill_minor: 0,
        delayed_refund_minor: 0,
        pending_outside_minor: 0,
        owed_minor: 0,
        refund_failure: None,
        repaid_minor: 0,
        disputed_minor: 0,
        charged_back_minor: 0,
        decline_reason: None,
        gateway_intent_id: None,
        undo: is_undone.then_some(Origin::Undo),
        is_reopened: false,
        reported_reason: None,
        version: 4,
        created_at: OffsetDateTime::UNIX_EPOCH,
        updated_at: OffsetDateTime::UNIX_EPOCH,
    }
}

pub(crate) fn refund(minor: i64, origin: Origin) -> Refund {
    Refund {
        is_for_debt: false,
        id: Uuid::from_u128(3).into(),
        amount: eur(minor),
        origin,
        key_number: 0,
        key_is_old: false,
    }
}

fn full_refund() -> Refund {
    refund(3_680, Origin::Undo)
}

pub(crate) fn eur(minor: i64) -> Money {
    Money::new(minor, Currency::parse("EUR").unwrap()).unwrap()
}

fn declined() -> ChargeOutcome {
    ChargeOutcome::Declined(Reason::from_code("CARD_DECLINED"))
}

fn kinds(decision: &PaymentDecision) -> Vec<&EventKind> {
    decision.events.iter().map(|event| &event.kind).collect()
}

/// The versions and kinds of the events that `result` causes for a hold at `stage`.
fn hold_events(stage: HoldStage, result: &AttemptResult) -> Vec<(i64, EventKind)> {
    let payment = payment(Status::Charging, false);
    let now = Snapshot {
        payment: &payment,
        hold: Some(stage),
        attempts: 1,
    };
    let verdict = decide(now, now, result, Duration::MAX).unwrap();
    let events = verdict.decision.events.into_iter();
    events.map(|event| (event.version, event.kind)).collect()
}

#[test]
fn each_stage_of_a_hold_is_published_once() {
    let amount = eur(3_680);
    let challenged = AttemptResult::Challenged(Duration::ZERO);
    let first = hold_events(HoldStage::Requested, &challenged);
    assert_eq!(first, [(5, EventKind::Challenged)]);
    assert!(hold_events(HoldStage::Challenged, &challenged).is_empty());
    let held = hold_events(HoldStage::Challenged, &AttemptResult::Held);
    assert_eq!(held, [(5, EventKind::Held { amount })]);
    assert!(hold_events(HoldStage::Held, &AttemptResult::Held).is_empty());
}

#[test]
fn capture_found_after_a_restore_publishes_the_hold_first() {
    let amount = eur(3_680);
    let captured = AttemptResult::Charge(ChargeOutcome::Captured);
    let expected = [
        (5, EventKind::Held { amount }),
        (6, EventKind::Charged { amount }),
    ];
    assert_eq!(hold_events(HoldStage::Requested, &captured), expected);
}

#[test]
fn final_outcome_closes_a_charge() {
    for status in [Status::Charging, Status::OutcomeUnknown] {
        let open = payment(status, false);
        let captured = open.finish_charge(ChargeOutcome::Captured).unwrap();
        assert_eq!(captured.payment.status, Status::Charged);
        assert_eq!(captured.payment.captured_minor, 3_680);
        assert!(matches!(kinds(&captured)[..], [EventKind::Charged { .. }]));

        let declined = open.finish_charge(declined()).unwrap();
        assert_eq!(declined.payment.status, Status::Declined);
        assert!(matches!(kinds(&declined)[..], [EventKind::Declined { .. }]));

        let cancelled = open.finish_charge(ChargeOutcome::Canceled).unwrap();
        assert_eq!(cancelled.payment.status, Status::Declined);
    }
}

#[test]
fn final_outcome_of_a_charge_decides_its_waiting_undo() {
    let open = payment(Status::OutcomeUnknown, true);
    let captured = open.finish_charge(ChargeOutcome::Captured).unwrap();
    assert_eq!(captured.payment.status, Status::Refunding);
    assert!(matches!(kinds(&captured)[..], [EventKind::Charged { .. }]));

    let declined = open.finish_charge(declined()).unwrap();
    assert!(matches!(
        kinds(&declined)[..],
        [
            EventKind::Declined { .. },
            EventKind::Voided { changed: false }
        ]
    ));
    assert_eq!(declined.payment.version, 6);
    assert_eq!(declined.events[0].version, 5);
    assert_eq!(declined.events[1].version, 6);

    let cancelled = open.finish_charge(ChargeOutcome::Canceled).unwrap();
    assert_eq!(cancelled.payment.status, Status::Voided);
    assert!(matches!(
        kinds(&cancelled)[..],
        [EventKind::Voided { changed: true }]
    ));
}

#[test]
fn inputs_for_a_closed_payment_change_nothing() {
    for status in Status::ALL {
        let payment = payment(status, true);
        let is_charge = matches!(status, Status::Charging | Status::OutcomeUnknown);
        for outcome in [ChargeOutcome::Captured, declined(), ChargeOutcome::Canceled] {
            let decision = payment.finish_charge(outcome);
            assert_eq!(decision.is_some(), is_charge, "{status}");
        }
        let is_refunded = payment.finish_refund(&full_refund()).is_some();
        assert_eq!(is_refunded, status == Status::Refunding);
        let reason = Reason::from_code("X");
        assert_eq!(payment.delay(reason).is_some(), status.is_open());
    }
}

#[test]
fn undo_depends_on_the_state_of_the_charge() {
    let undo = |status| payment(status, false).request_undo(Origin::Undo);
    assert!(matches!(undo(Status::Charging), Undo::Wait(p) if p.undo == Some(Origin::Undo)));
    assert!(matches!(undo(Status::OutcomeUnknown), Undo::Wait(_)));
    assert!(matches!(undo(Status::Charged), Undo::Refund(p) if p.status == Status::Refunding));
    // An operator's refund is in progress; the remainder follows.
    assert!(matches!(undo(Status::Refunding), Undo::Wait(p) if p.undo == Some(Origin::Undo)));
    let twice = payment(Status::Refunding, true).request_undo(Origin::Undo);
    assert!(matches!(twice, Undo::InProgress));
    for status in [Status::Declined, Status::Voided] {
        let Undo::Done(decision) = undo(status) else {
            panic!("{status}")
        };
        assert_eq!(decision.payment.status, status);
        assert_eq!(kinds(&decision), [&EventKind::Voided { changed: false }]);
    }
    let Undo::Done(again) = undo(Status::Refunded) else {
        panic!()
    };
    assert!(matches!(
        kinds(&again)[..],
        [EventKind::Refunded { changed: false, .. }]
    ));
}

#[test]
fn delay_is_reported_to_the_undo_once_for_each_reason() {
    let reason = Reason::from_code;
    let without_undo = payment(Status::Charging, false).delay(reason("A")).unwrap();
    assert_eq!(without_undo.payment.status, Status::OutcomeUnknown);
    assert_eq!(without_undo.events, []);

    let first = payment(Status::Refunding, true).delay(reason("A")).unwrap();
    assert_eq!(first.events.len(), 1);
    let second = first.payment.delay(reason("A")).unwrap();
    assert_eq!(second.events, []);
    assert_eq!(second.payment.version, first.payment.version);
    let third = second
        .payment
        .refuse_refund(&full_refund(), reason("B"))
        .unwrap();
    assert!(matches!(
        kinds(&third)[..],
        [EventKind::RefundRefused { .. }]
    ));
    assert_eq!(third.payment.status, Status::Refunding);
}

#[test]
fn partial_refund_by_an_operator_keeps_the_payment_charged() {
    let charged = payment(Status::Charged, false);
    let open = charged.start_refund(eur(680)).unwrap();
    assert_eq!(open.status, Status::Refunding);
    assert_eq!(open.start_refund(eur(1)), Err(RefundRejected::InProgress));
    let part = refund(680, Origin::Operator);
    let refunded = open.finish_refund(&part).unwrap();
    assert_eq!(refunded.payment.status, Status::Charged);
    assert_eq!(refunded.payment.net_paid_minor(), 3_000);
    assert!(
        matches!(kinds(&refunded)[..], [EventKind::RefundedWithoutSaga { amount }] if amount.minor() == 680)
    );
    let refused = open.refuse_refund(&part, Reason::from_code("X")).unwrap();
    assert_eq!(
        (refused.payment.status, refused.events.len()),
        (Status::Charged, 0)
    );
    let too_large = charged.start_refund(eur(3_681)).unwrap_err();
    assert!(
        matches!(too_large, RefundRejected::TooLarge { remaining } if remaining.minor == 3_680)
    );
    let voided = payment(Status::Voided, false).start_refund(eur(1));
    assert_eq!(voided, Err(RefundRejected::NotCharged(Status::Voided)));
}

#[test]
fn undo_during_a_full_refund_reports_nothing_changed() {
    let all = refund(3_680, Origin::Operator);
    let open = payment(Status::Charged, false)
        .start_refund(all.amount)
        .unwrap();
    let alone = open.finish_refund(&all).unwrap();
    assert_eq!(alone.payment.status, Status::Refunded);
    assert!(matches!(
        kinds(&alone)[..],
        [EventKind::RefundedWithoutSaga { .. }]
    ));

    let Undo::Wait(waiting) = open.request_undo(Origin::Cancel) else {
        panic!("the full refund is in progress")
    };
    let done = waiting.finish_refund(&all).unwrap();
    assert_eq!(done.payment.status, Status::Refunded);
    let events = kinds(&done);
    assert!(
        matches!(
            events[..],
            [
                EventKind::RefundedWithoutSaga { .. },
                EventKind::Refunded { changed: false, .. }
            ]
        ),
        "{events:?}"
    );
}

#[test]
fn undo_during_a_partial_refund_refunds_the_remainder() {
    let open = payment(Status::Charged, false)
        .start_refund(eur(680))
        .unwrap();
    let Undo::Wait(waiting) = open.request_undo(Origin::Undo) else {
        panic!("the partial refund is in progress")
    };
    let part = refund(680, Origin::Operator);
    let refused = waiting.refuse_refund(&part, Reason::from_code("X"));
    assert_eq!(refused.unwrap().payment.status, Status::Refunding);
    let refunded = waiting.finish_refund(&part).unwrap().payment;
    assert_eq!(
        (refunded.status, refunded.net_paid_minor()),
        (Status::Refunding, 3_000)
    );
    let done = refunded
        .finish_refund(&refund(3_000, Origin::Undo))
        .unwrap();
    assert_eq!(done.payment.status, Status::Refunded);
    assert!(
        matches!(kinds(&done)[..], [EventKind::Refunded { amount, .. }] if amount.minor() == 3_000)
    );
}

#[test]
fn refusal_is_final_for_a_cancel_which_may_be_requested_again() {
    let Undo::Refund(open) = payment(Status::Charged, false).request_undo(Origin::Cancel) else {
        panic!("the payment is charged")
    };
    let all = refund(3_680, Origin::Cancel);
    let delayed = open.delay(Reason::from_code("TIMEOUT")).unwrap();
    let refused = delayed
        .payment
        .refuse_refund(&all, Reason::from_code("DISPUTED"))
        .unwrap();
    assert_eq!(refused.payment.status, Status::Charged);
    let [event] = kinds(&refused)[..] else {
        panic!("one event")
    };
    assert_eq!(event.reply_to(), ReplyTo::Undo, "it is final");
    assert!(matches!(event, EventKind::RefundRefused { .. }));

    let Undo::Refund(again) = refused.payment.request_undo(Origin::Cancel) else {
        panic!("a new cancel starts a new refund")
    };
    let refunded = again.finish_refund(&all).unwrap();
    assert_eq!(refunded.payment.status, Status::Refunded);
    assert!(matches!(
        kinds(&refunded)[..],
        [EventKind::Refunded { changed: true, .. }]
    ));
}

#[test]
fn saved_reason_is_that_of_any_decline_and_of_nothing_else() {
    let saved = Reason::from_code("CAPTURE_REFUSED");
    for (outcome, is_undone, is_declined) in [
        (ChargeOutcome::Canceled, false, true),
        (declined(), false, true),
        (ChargeOutcome::Canceled, true, false),
        (ChargeOutcome::Captured, false, false),
    ] {
        let failed = payment(Status::Charging, is_undone).begin_decline(saved.clone());
        let after = failed.payment.finish_charge(outcome).unwrap().payment;
        assert_eq!(after.decline_reason, is_declined.then(|| saved.clone()));
    }
}

#[test]
fn reopened_payment_closes_again_or_refunds_a_late_capture() {
    for (status, is_undone) in [(Status::Voided, true), (Status::Declined, false)] {
        let mut closed = payment(status, is_undone);
        closed.decline_reason = (status == Status::Declined).then(|| Reason::from_code("NO"));
        let reopened = closed.reopen().unwrap();
        assert!(reopened.must_be_undone(), "it must never be charged again");
        assert_eq!(reopened.request_undo(Origin::Undo), Undo::InProgress);
        let delayed = reopened.delay(Reason::from_code("TIMEOUT")).unwrap();
        assert_eq!(delayed.events, []);

        let nothing = reopened.finish_charge(ChargeOutcome::Canceled).unwrap();
        assert_eq!((nothing.payment.status, nothing.events.len()), (status, 0));
        let mut captured = reopened.finish_charge(ChargeOutcome::Captured).unwrap();
        assert!(matches!(
            kinds(&captured)[..],
            [EventKind::CapturedLate { .. }]
        ));
        captured.payment.undo = Some(Origin::Cancel);
        assert_eq!(
            captured.payment.remainder_origin(),
            Origin::Undo,
            "a refusal is not final"
        );
        let refunded = captured.payment.finish_refund(&full_refund()).unwrap();
        assert_eq!(refunded.payment.status, Status::Refunded);
        assert!(matches!(
            kinds(&refunded)[..],
            [EventKind::RefundedWithoutSaga { .. }]
        ));
    }
    let charged = payment(Status::Charged, false).reopen().unwrap_err();
    assert_eq!(
        (charged.from, charged.to),
        (Status::Charged, Status::OutcomeUnknown)
    );
}

#[test]
fn late_capture_on_a_closed_card_ends_with_a_debt() {
    let reopened = payment(Status::Voided, true).reopen().unwrap();
    let captured = reopened.finish_charge(ChargeOutcome::Captured).unwrap();
    let now = Snapshot {
        payment: &captured.payment,
        hold: None,
        attempts: 1,
    };
    let failed = AttemptResult::RefundRefused {
        refund: full_refund(),
        reason: Reason::from_code(REFUND_FAILED),
    };
    let verdict = decide(now, now, &failed, Duration::MAX).unwrap();
    assert_eq!(verdict.work, Work::Done);
    let after = &verdict.decision.payment;
    assert_eq!((after.status, after.owed_minor), (Status::Charged, 3_680));
    assert!(!after.must_be_undone());
    let events = kinds(&verdict.decision);
    assert!(
        matches!(events[..], [EventKind::RefundFailed { .. }]),
        "no saga waits for an outcome: {events:?}"
    );
}

/// An input to a payment; they come in any order.
#[derive(Debug, Clone)]
enum Input {
    Captured,
    Declined,
    Canceled,
    NoAnswer,
    Undo(Origin),
    StartRefund(i64),
    Refunded,
    RefundRefused,
    Reopen,
}

fn inputs() -> impl Strategy<Value = Vec<Input>> {
    let input = prop_oneof![
        Just(Input::Captured),
        Just(Input::Declined),
        Just(Input::Canceled),
        Just(Input::NoAnswer),
        Just(Input::Undo(Origin::Undo)),
        Just(Input::Undo(Origin::Cancel)),
        (1..4_000_i64).prop_map(Input::StartRefund),
        Just(Input::Refunded),
        Just(Input::RefundRefused),
        Just(Input::Reopen)
    ];
    proptest::collection::vec(input, 0..24)
}

/// A payment with its open refund, which exists exactly while it is REFUNDING.
struct Run {
    payment: Payment,
    refund: Option<Refund>,
}

impl Run {
    fn apply(&mut self, input: &Input) -> Option<PaymentDecision> {
        let (payment, reason) = (&self.payment, Reason::from_code("WHY"));
        let without_events = |payment| PaymentDecision {
            payment,
            events: Vec::new(),
        };
        match input {
            Input::Captured => payment.finish_charge(ChargeOutcome::Captured),
            Input::Declined => payment.finish_charge(declined()),
            Input::Canceled => payment.finish_charge(ChargeOutcome::Canceled),
            Input::NoAnswer => payment.delay(reason),
            Input::Refunded => payment.finish_refund(&self.refund.take()?),
            Input::RefundRefused => {
                let refused = payment.refuse_refund(self.refund.as_ref()?, reason);
                self.refund.take_if(|refund| refund.origin != Origin::Undo);
                refused
            }
            Input::StartRefund(minor) => {
                let after = payment.start_refund(eur(*minor)).ok()?;
                self.refund = Some(refund(*minor, Origin::Operator));
                Some(without_events(after))
            }
            Input::Reopen => payment.reopen().ok().map(without_events),
            Input::Undo(origin) => match payment.request_undo(*origin) {
                Undo::Wait(after) | Undo::Refund(after) => Some(without_events(after)),
                Undo::Done(decision) => Some(decision),
                Undo::InProgress => None,
            },
        }
    }

    /// Opens a refund of the remainder with each change to REFUNDING, as the service does.
    fn update(&mut self, payment: Payment) {
        self.payment = payment;
        if self.payment.status == Status::Refunding && self.refund.is_none() {
            let origin = self.payment.remainder_origin();
            self.refund = Some(refund(self.payment.net_paid_minor(), origin));
        }
    }
}

proptest! {
    #[test]
    fn any_order_of_inputs_charges_and_refunds_at_most_once(inputs in inputs()) {
        let mut run = Run { payment: payment(Status::Charging, false), refund: None };
        let (mut charges, mut refunds, mut version) = (0, 0, run.payment.version);
        for input in &inputs {
            let before = run.payment.status;
            let Some(decision) = run.apply(input) else { continue };
            for event in &decision.events {
                prop_assert_eq!(event.version, version + 1, "versions have no gap");
                version = event.version;
                charges += i32::from(event.kind.reply_to() == ReplyTo::Charge);
                refunds += i32::from(matches!(event.kind, EventKind::Refunded { changed: true, .. }));
            }
            run.update(decision.payment);
            let now = &run.payment;
            prop_assert_eq!(before.check_transition(now.status), Ok(()));
            prop_assert_eq!(now.version, version);
            prop_assert!(now.refunded_minor <= now.captured_minor);
            prop_assert!(now.captured_minor <= now.amount.minor());
            prop_assert_eq!(run.refund.is_some(), now.status == Status::Refunding);
        }
        prop_assert!(charges <= 1 && refunds <= 1);
        let now = &run.payment;
        if now.must_be_undone() && !now.status.is_open() {
            prop_assert_eq!(now.net_paid_minor(), 0, "an undo leaves nothing captured");
        }
    }
}
