//! Waits that the participant announces, and that may last for days.

use std::time::Duration;

use tercet_saga::{
    Input, Instance, Jitter, NO_ACK, Status, TIME_IS_UP, Timing, advance, testing::Conversation,
};

use crate::trip::{Reply, Trip, at_buy_ticket, at_charge_card, at_refund_card};

const BY_POST: Reply = Reply::Delayed("BY_POST");
const WEEK: Duration = Duration::from_hours(7 * 24);

fn waiting() -> Conversation<Trip> {
    let mut saga = at_refund_card();
    saga.answer(BY_POST).wait(WEEK).asks_again();
    saga
}

#[test]
fn long_wait_spends_no_budget_and_asks_hourly() {
    for mut saga in [at_refund_card(), at_buy_ticket()] {
        saga.answer(BY_POST).wait(WEEK).is_not_stuck();
        let asks = saga.instance().asks;
        assert!((7 * 24..7 * 24 + 15).contains(&asks), "{asks}");
    }
}

#[test]
fn long_wait_outlasts_failed_sends_retries_and_restarts() {
    let mut saga = waiting();
    saga.cannot_connect().timer_fires().asks_again();
    saga.no_ack().timer_fires().asks_again().acks();
    saga.is_retried().asks_again().acks();
    saga.is_resumed().asks_again();
    saga.wait(WEEK).is_not_stuck();
    assert_eq!(saga.instance().waiting_reason.as_deref(), Some("BY_POST"));
}

#[test]
fn participant_that_stops_acking_makes_a_long_wait_stuck() {
    let mut saga = waiting();
    for _ in 0..Timing::DEFAULT_ATTEMPTS_MAX {
        saga.no_ack().timer_fires().asks_again();
    }
    saga.is_stuck(NO_ACK).acks().is_not_stuck();
}

#[test]
fn budget_starts_again_after_a_long_wait() {
    let mut saga = waiting();
    let ended = saga.answer(Reply::Delayed("BANK_DOWN")).now();
    saga.times_out().is_stuck(TIME_IS_UP);
    assert_eq!(saga.now() - ended, Timing::DEFAULT_BUDGET);
}

#[test]
fn latest_notice_decides_whether_the_saga_is_stuck() {
    let mut saga = waiting();
    saga.answer(Reply::Stuck("REFUSED")).timer_fires();
    saga.asks_again().no_ack().acks().is_stuck("REFUSED");
    saga.answer(BY_POST).is_not_stuck();
}

#[test]
fn flag_of_an_engine_without_long_waits_is_removed() {
    let flagged = Instance {
        stuck_reason: Some(TIME_IS_UP.to_owned()),
        ..waiting().instance().clone()
    };
    let definition = tercet_saga::Definition::<Trip>::build(Timing::default()).unwrap();
    let due = flagged.next_action_at.unwrap();
    let after = advance(&definition, &flagged, Input::Timer, due, Jitter::NONE).unwrap();
    assert_eq!(after.instance.stuck_reason, None);
}

#[test]
fn step_before_the_pivot_keeps_its_budget() {
    let mut saga = at_charge_card();
    saga.answer(BY_POST).wait(Duration::from_hours(1));
    assert_eq!(saga.instance().status, Status::Compensating);
}

#[test]
fn refusal_after_a_long_wait_ends_the_hourly_pace() {
    let mut saga = waiting();
    saga.answer(BY_POST).answer(Reply::Stuck("REFUSED"));
    let due = saga.instance().next_action_at.unwrap();
    assert_eq!(due - saga.now(), Timing::default().ask_cap);
}
