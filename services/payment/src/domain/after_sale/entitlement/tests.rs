#![allow(clippy::arithmetic_side_effects, reason = "the numbers here are small")]

use proptest::{prelude::*, test_runner::TestRunner};
use tercet_payment_model::recovery::new_remainder_id;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{DISPUTE_WON_LATE, MAY_BE_REPAID};
use crate::domain::{
    DisputeState, ListedRefund, Reason, RefundState, Status,
    disputes::{
        check::{Differences, Recorded},
        dispute::Dispute,
    },
    event::EventKind,
    payment::{
        Payment, PaymentDecision,
        tests::{eur, payment, refund},
    },
    refund::Origin,
};

const TOTAL: i64 = 3_680;

fn charged() -> Payment {
    payment(Status::Charged, false)
}

/// Sets what open and lost disputes withhold.
fn dispute(before: &Payment, open: i64, lost: i64) -> PaymentDecision {
    let dispute = Dispute {
        id: "du_1".to_owned(),
        amount: eur(TOTAL),
        state: DisputeState::Lost,
        processor_status: None,
        reason: Reason::from_code("FRAUDULENT"),
        movements: Vec::new(),
        created_at: OffsetDateTime::UNIX_EPOCH,
    };
    before.change_dispute(dispute, open, lost)
}

fn lose(before: &Payment, lost: i64) -> Payment {
    dispute(before, 0, lost).payment
}

fn fail(before: &Payment, minor: i64) -> PaymentDecision {
    before.fail_refund(eur(minor), Reason::from_code("CLOSED"))
}

/// A whole return, whose refund succeeds or gets this refusal.
fn take_return(before: &Payment, share: i64, refusal: Option<&str>) -> PaymentDecision {
    let minor = before.returnable_minor(share);
    if minor == 0 {
        return before.finish_return_without_refund(share, 0);
    }
    let open = before.start_return(share, eur(minor)).unwrap();
    let refund = refund(minor, Origin::Return);
    let decision = match refusal {
        Some(code) => open.refuse_return(&refund, Reason::from_code(code)),
        None => open.finish_return(&refund),
    };
    decision.unwrap()
}

/// What the reply says is refunded and owed. `None`: the return is refused.
fn reply(decision: &PaymentDecision) -> Option<(i64, i64)> {
    match decision.events[0].kind {
        EventKind::ReturnCompleted {
            refunded,
            owed_minor,
            ..
        } => Some((refunded.minor, owed_minor)),
        _ => None,
    }
}

fn withdrawn(decision: &PaymentDecision) -> i64 {
    decision.events.last().unwrap().balance.withdrawn()
}

#[test]
fn only_a_permanent_refusal_makes_a_return_a_debt() {
    let partly_lost = lose(&charged(), 100);
    for (before, code, expected) in [
        (charged(), "REFUND_FAILED", Some((0, 500))),
        (charged(), "PROCESSOR_ERROR", None),
        (charged(), "CHARGE_DISPUTED", None),
        (
            dispute(&partly_lost, 200, 100).payment,
            "CHARGE_DISPUTED",
            None,
        ),
        (partly_lost, "CHARGE_DISPUTED", Some((0, 400))),
    ] {
        let decision = take_return(&before, 500, Some(code));
        assert_eq!(reply(&decision), expected, "{code}");
        let owed = expected.map_or(0, |(_, owed)| owed);
        assert_eq!(decision.payment.owed_minor, owed);
        assert_eq!(decision.payment.returned_minor, expected.map_or(0, |_| 500));
    }
}

#[test]
fn reversal_during_a_reduced_refund_owes_the_rest() {
    let open = lose(&charged(), TOTAL - 100).start_return(500, eur(100));
    let reversed = lose(&open.unwrap(), 0);
    let done = reversed
        .finish_return(&refund(100, Origin::Return))
        .unwrap();
    assert_eq!(reply(&done), Some((100, 400)));
    assert_eq!(
        done.payment.refund_failure,
        Some(Reason::from_code(DISPUTE_WON_LATE))
    );
}

#[test]
fn debt_of_an_operators_refund_returns_with_a_reversal() {
    let mut refunded = charged();
    refunded.refunded_minor = 300;
    let failed_first = lose(&fail(&refunded, 300).payment, TOTAL);
    let lost_first = fail(&lose(&refunded, TOTAL), 300).payment;
    for lost in [failed_first, lost_first] {
        assert_eq!((lost.owed_minor, lost.balance().credited()), (0, 300));
        assert_eq!(lost.balance().withdrawn(), TOTAL);
        assert_eq!(lose(&lost, 0).owed_minor, 300);
    }
}

#[test]
fn nothing_is_withdrawn_after_an_undo() {
    let undone = payment(Status::Refunded, true);
    assert_eq!(withdrawn(&dispute(&undone, TOTAL, 0)), 0);
    let failed = fail(&undone, TOTAL);
    assert_eq!(withdrawn(&failed), 0);
    assert_eq!(lose(&lose(&failed.payment, TOTAL), 0).owed_minor, TOTAL);
}

#[test]
fn open_dispute_is_withdrawn_until_it_is_won() {
    let returned = take_return(&charged(), 500, None);
    assert_eq!(withdrawn(&returned), 0);
    let opened = dispute(&returned.payment, TOTAL, 0);
    assert_eq!(withdrawn(&opened), TOTAL - 500);
    assert_eq!(withdrawn(&dispute(&opened.payment, 0, 0)), 0);
}

#[test]
fn new_debt_keeps_the_mark_of_a_restore() {
    let mut marked = charged();
    marked.owed_minor = 300;
    marked.refund_failure = Some(Reason::from_code(MAY_BE_REPAID));
    let after = take_return(&marked, 500, Some("REFUND_FAILED")).payment;
    assert_eq!(after.refund_failure, marked.refund_failure);
}

/// A check that finds a refund of ours whose row was lost in a restore.
fn find_lost_refund(before: &Payment, id: Uuid, amount_minor: i64) -> Differences {
    let lost = listed(Some(id), amount_minor, RefundState::Succeeded);
    Differences::of_refunds(before, Recorded::default(), &[lost], |_| true)
}

fn return_id() -> Uuid {
    Uuid::new_v5(&Uuid::nil(), b"return-1")
}

#[test]
fn lost_refund_pays_an_equal_debt_unless_it_is_a_cancels() {
    let owing = take_return(&charged(), 300, Some("REFUND_FAILED")).payment;
    for (id, owed) in [(new_remainder_id(), 300), (Uuid::from_u128(3), 0)] {
        let after = find_lost_refund(&owing, id, 300).payment;
        assert_eq!((after.refunded_minor, after.owed_minor), (300, owed));
    }
}

#[test]
fn lost_return_is_counted_once_when_its_saga_repeats_it() {
    let owing = take_return(&charged(), 300, Some("REFUND_FAILED")).payment;
    for (before, owed) in [(charged(), 0), (owing, 300)] {
        let found = find_lost_refund(&before, return_id(), 500).payment;
        let after = found.finish_return_without_refund(500, 500).payment;
        assert_eq!(
            (after.owed_minor, after.balance().credited()),
            (owed, 500 + owed)
        );
    }
}

#[test]
fn lost_refund_of_a_return_is_not_published_as_withdrawn() {
    for (id, withdrawn) in [(return_id(), 0), (Uuid::from_u128(3), 300)] {
        let found = find_lost_refund(&charged(), id, 300);
        let published = found.decisions[0].events[0].balance;
        assert_eq!(
            (published.withdrawn(), published.credited()),
            (withdrawn, 300)
        );
        assert_eq!(found.payment.returned_minor, 0);
    }
}

#[test]
fn restored_credit_that_no_refund_explains_is_owed_once() {
    let mut restored = charged();
    restored.returned_minor = 500;
    let mut found = find_lost_refund(&restored, return_id(), 200);
    for _ in 0..2 {
        found.finish(&restored);
        assert_eq!((found.payment.owed_minor, found.decisions.len()), (300, 2));
    }
    let mark = Reason::from_code(MAY_BE_REPAID);
    assert_eq!(found.payment.refund_failure, Some(mark));
}

#[derive(Debug, Clone)]
enum Input {
    Return(i64, Option<&'static str>),
    LatestRefundFails,
    /// What lost disputes withhold from now on.
    Lost(i64),
    Repay,
}

fn inputs() -> impl Strategy<Value = Vec<Input>> {
    let refusal = prop_oneof![
        Just(None),
        Just(Some("REFUND_FAILED")),
        Just(Some("PROCESSOR_ERROR"))
    ];
    let input = prop_oneof![
        (1..1_500_i64, refusal).prop_map(|(share, refusal)| Input::Return(share, refusal)),
        Just(Input::LatestRefundFails),
        (0..TOTAL).prop_map(Input::Lost),
        Just(Input::Lost(TOTAL)),
        Just(Input::Repay),
    ];
    proptest::collection::vec(input, 0..20)
}

/// What the customer has returned and got.
#[derive(Debug, Default)]
struct Customer {
    returned: i64,
    refunds: Vec<i64>,
    repaid: i64,
    charged_back: i64,
}

impl Customer {
    fn apply(&mut self, now: &Payment, input: &Input) -> Option<PaymentDecision> {
        match *input {
            Input::Return(share, _) if self.returned + share > TOTAL => None,
            Input::Return(share, refusal) => {
                let decision = take_return(now, share, refusal);
                if let Some((refunded, owed)) = reply(&decision) {
                    assert!(refunded + owed <= share);
                    self.returned += share;
                    self.refunds.extend((refunded > 0).then_some(refunded));
                }
                Some(decision)
            }
            Input::LatestRefundFails => Some(fail(now, self.refunds.pop()?)),
            Input::Lost(minor) => {
                self.charged_back = minor;
                Some(dispute(now, 0, minor))
            }
            Input::Repay if now.owed_minor == 0 => None,
            Input::Repay => {
                self.repaid += now.owed_minor;
                now.repay(eur(now.owed_minor), false).ok()
            }
        }
    }
}

/// Each history ends with a reversal of all disputes, after which the two bounds are equal.
#[test]
fn customer_gets_the_returned_amount_in_any_history() {
    let result = TestRunner::deterministic().run(&inputs(), |inputs| {
        let mut now = charged();
        let mut customer = Customer::default();
        for input in inputs.iter().chain([&Input::Lost(0)]) {
            let Some(decision) = customer.apply(&now, input) else {
                continue;
            };
            let refunded: i64 = customer.refunds.iter().sum();
            let granted = refunded + customer.repaid + decision.payment.owed_minor;
            let with_disputes = (granted + customer.charged_back).min(TOTAL);
            prop_assert!(granted <= customer.returned);
            prop_assert!(with_disputes >= customer.returned);
            prop_assert_eq!(withdrawn(&decision), with_disputes - customer.returned);
            prop_assert!(decision.payment.balance().credited() >= now.balance().credited());
            now = decision.payment;
            prop_assert!(now.owed_minor <= now.net_paid_minor());
            prop_assert_eq!(now.owed_minor, now.balance().debt());
        }
        Ok(())
    });
    result.unwrap();
}

#[test]
fn pending_refund_is_withdrawn_as_far_as_it_pays_no_debt() {
    let mut owing = take_return(&charged(), 500, Some("REFUND_FAILED")).payment;
    for (pending, expected) in [(500, 0), (700, 200), (2 * TOTAL, TOTAL - 500)] {
        owing.pending_outside_minor = pending;
        owing.settle(None);
        assert_eq!(owing.balance().withdrawn(), expected);
    }
}

/// A check that finds only this refund.
fn find_refund(
    before: &Payment,
    id: Option<Uuid>,
    amount_minor: i64,
    state: RefundState,
) -> Payment {
    let mut found = Differences::of_refunds(
        before,
        Recorded::default(),
        &[listed(id, amount_minor, state)],
        |_| true,
    );
    found.finish(before);
    found.payment
}

fn listed(id: Option<Uuid>, amount_minor: i64, state: RefundState) -> ListedRefund {
    ListedRefund {
        id: "re_1".to_owned(),
        refund_id: id.map(Into::into),
        amount_minor,
        state,
        failure_reason: None,
        is_reversed: false,
        created_at: OffsetDateTime::UNIX_EPOCH,
    }
}

#[test]
fn pending_refund_from_outside_pays_a_debt_until_it_fails() {
    let owing = take_return(&charged(), 500, Some("REFUND_FAILED")).payment;
    let pending = find_refund(&owing, None, 500, RefundState::Pending);
    assert_eq!(pending.owed_minor, 0);
    assert!(pending.is_for_debt(eur(500), false).is_err());
    assert_eq!(pending.is_for_debt(eur(500), true), Ok(false));
    for (state, owed) in [(RefundState::Failed, 500), (RefundState::Succeeded, 0)] {
        assert_eq!(find_refund(&pending, None, 500, state).owed_minor, owed);
    }
}

#[test]
fn reversal_owes_nothing_for_a_return_whose_lost_refund_is_pending() {
    let counted = take_return(&lose(&charged(), TOTAL), 500, None).payment;
    let pending = find_refund(&counted, Some(return_id()), 500, RefundState::Pending);
    let reversed = lose(&pending, 0);
    let arrived = find_refund(&reversed, Some(return_id()), 500, RefundState::Succeeded);
    assert_eq!((reversed.owed_minor, arrived.owed_minor), (0, 0));
    assert_eq!(arrived.balance().credited(), 500);
}

#[test]
fn repayment_of_what_a_dispute_left_unclear_counts_once() {
    let unclear = take_return(&lose(&charged(), 500), 500, None).payment;
    assert_eq!((unclear.owed_minor, unclear.balance().unclear()), (0, 500));
    assert!(unclear.repay(eur(500), false).is_err());
    let repaid = unclear.repay(eur(500), true).unwrap().payment;
    assert!(repaid.repay(eur(500), true).is_err());
    assert_eq!(lose(&repaid, 0).owed_minor, 0);
}

/// One thing that happens to a payment. None of the returns gets its money.
#[derive(Debug, Clone, Copy)]
enum Happening {
    RefusedReturn(i64),
    /// Its refund succeeds, and fails after the next happening.
    FailingReturn(i64),
    DisputeIsLost(i64),
    PendingOutside(i64),
}

fn debt_after(happenings: &[Happening]) -> i64 {
    let (mut now, mut failing) = (charged(), 0);
    for happening in happenings.iter().chain([&Happening::DisputeIsLost(0)]) {
        let failed = std::mem::take(&mut failing);
        now = match *happening {
            Happening::RefusedReturn(share) => {
                take_return(&now, share, Some("REFUND_FAILED")).payment
            }
            Happening::FailingReturn(share) => {
                failing = now.returnable_minor(share);
                take_return(&now, share, None).payment
            }
            Happening::DisputeIsLost(minor) => lose(&now, now.charged_back_minor + minor),
            Happening::PendingOutside(minor) => find_refund(
                &now,
                None,
                now.pending_outside_minor + minor,
                RefundState::Pending,
            ),
        };
        if failed > 0 {
            now = fail(&now, failed).payment;
        }
    }
    now.owed_minor
}

#[test]
fn same_records_give_the_same_debt_in_every_order() {
    let happening = prop_oneof![
        (1..600_i64).prop_map(Happening::RefusedReturn),
        (1..600_i64).prop_map(Happening::FailingReturn),
        (1..600_i64).prop_map(Happening::DisputeIsLost),
        (1..300_i64).prop_map(Happening::PendingOutside),
    ];
    let orders = proptest::collection::vec(happening, 1..7)
        .prop_flat_map(|all| (Just(all.clone()), Just(all).prop_shuffle()));
    let result = TestRunner::deterministic().run(&orders, |(one, other)| {
        let lacking = one.iter().map(|happening| match *happening {
            Happening::RefusedReturn(minor) | Happening::FailingReturn(minor) => minor,
            Happening::DisputeIsLost(minor) | Happening::PendingOutside(minor) => -minor,
        });
        let expected = lacking.sum::<i64>().max(0);
        prop_assert_eq!((debt_after(&one), debt_after(&other)), (expected, expected));
        Ok(())
    });
    result.unwrap();
}
