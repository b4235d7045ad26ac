//! The waits for an ack and for an outcome. For how long in total, see [`budgets`](crate::budgets).

use std::time::Duration;

use tercet_saga::{
    COMMAND_REJECTED, Direction, Entry, Input, Judgement, NO_ACK, OUTCOME_PENDING, SendFailure,
    Timing, Wait, command_id,
    testing::{Conversation, Dialogue, Ending},
};

use crate::trip::{Command, Reply, Trip, a_trip, at_buy_ticket, at_charge_card, at_refund_card};

/// Seconds from now until the timer fires.
fn due_in(saga: &Conversation<Trip>) -> i64 {
    (saga.instance().next_action_at.unwrap() - saga.now()).whole_seconds()
}

#[test]
fn unanswered_command_is_resent_with_backoff() {
    let mut saga = at_charge_card();
    let mut waits = vec![due_in(&saga)];
    for _ in 0..6 {
        saga.timer_fires().asks_again();
        waits.push(due_in(&saga));
    }
    assert_eq!(waits, [2, 2, 4, 8, 16, 30, 30]);
    assert_eq!(
        saga.instance().attempt,
        0,
        "only reported failures are counted"
    );
}

#[test]
fn new_step_keeps_an_earlier_timer_which_then_only_moves() {
    let mut saga = Dialogue::start::<Trip>(a_trip());
    saga.asks(Command::BookHotel);
    let first = saga.instance().next_action_at;
    saga.wait(Duration::from_secs(1))
        .answer(Reply::Done)
        .asks(Command::CheckVisa);
    assert_eq!(
        saga.instance().next_action_at,
        first,
        "a step without retries updates no index"
    );
    saga.timer_fires().sends_nothing();
    assert_eq!(due_in(&saga), 1, "moved to the step's own first retry");
    saga.timer_fires().asks_again();
}

#[test]
fn new_step_brings_a_later_timer_forward() {
    let mut saga = at_charge_card();
    for _ in 0..5 {
        saga.timer_fires().asks_again();
    }
    assert_eq!(due_in(&saga), 30);
    saga.answer(Reply::Done)
        .asks(Command::BuyTicket { seat: None });
    assert_eq!(due_in(&saga), 2);
}

#[test]
fn timer_that_is_not_due_changes_nothing() {
    use tercet_saga::{Input, Judgement};
    let mut saga = at_charge_card();
    let before = saga.instance().clone();
    assert_eq!(saga.input(Input::Timer), Judgement::Ignored);
    assert_eq!(saga.instance(), &before);
}

#[test]
fn ack_is_saved_once_and_later_sends_are_not_counted() {
    let mut saga = at_charge_card();
    saga.acks();
    assert_eq!(saga.instance().wait, Wait::Acked);
    assert_eq!(
        saga.instance().waiting_reason.as_deref(),
        Some(OUTCOME_PENDING)
    );
    let before = saga.instance().clone();
    saga.acks();
    assert_eq!(saga.instance(), &before);
    saga.timer_fires().asks_again().acks();
    assert_eq!(saga.instance().attempt, 0);
}

/// The earlier sends were lost, and the work starts only now: its outcome may come soon.
#[test]
fn first_ack_restarts_the_backoff() {
    let mut saga = at_charge_card();
    saga.timer_fires().asks_again();
    saga.timer_fires().asks_again();
    assert_eq!(due_in(&saga), 4);
    saga.acks();
    assert_eq!(due_in(&saga), 1);
    saga.timer_fires().asks_again().acks();
    assert_eq!(due_in(&saga), 2);
}

#[test]
fn notice_shows_the_reason_and_never_finishes_the_step() {
    let mut saga = at_refund_card();
    saga.answer(Reply::Delayed("REFUND_DELAYED"))
        .sends_nothing();
    assert_eq!(
        saga.instance().waiting_reason.as_deref(),
        Some("REFUND_DELAYED")
    );
    saga.answer(Reply::Stuck("REFUND_REFUSED"))
        .is_stuck("REFUND_REFUSED")
        .sends_nothing();
    saga.acks().is_stuck("REFUND_REFUSED"); // an ack is not an outcome
    saga.answer(Reply::Done)
        .is_not_stuck()
        .asks(Command::CancelHotel);
}

#[test]
fn too_many_sends_without_an_ack_compensate_the_saga() {
    let mut saga = Dialogue::start_with::<Trip>(
        a_trip(),
        Timing::default().budget("book-hotel", Duration::from_hours(1)),
    );
    saga.asks(Command::BookHotel);
    for _ in 0..11 {
        saga.no_ack().timer_fires().asks_again();
    }
    saga.no_ack().asks(Command::CancelHotel).answer(Reply::Done);
    saga.ends(Ending::Compensated { because: NO_ACK });
}

#[test]
fn ack_resets_the_attempt_count() {
    let mut saga = at_charge_card();
    saga.no_ack().no_ack();
    assert_eq!(saga.instance().attempt, 2);
    saga.acks();
    assert_eq!(saga.instance().attempt, 0);
}

#[test]
fn undo_without_an_ack_is_stuck_and_still_sent_until_an_ack() {
    let mut saga = at_refund_card();
    for _ in 0..12 {
        saga.no_ack();
    }
    saga.is_stuck(NO_ACK).timer_fires().asks_again().no_ack();
    let alerts = saga
        .log()
        .iter()
        .filter(|line| line.entry == Entry::Stuck)
        .count();
    assert_eq!(alerts, 1, "the same reason is logged once");
    assert!(
        due_in(&saga) > 30,
        "the cap is an hour where the saga cannot compensate"
    );
    saga.acks().is_not_stuck();
}

#[test]
fn connection_failures_retry_soon_and_are_not_counted() {
    let mut saga = at_charge_card();
    for _ in 0..50 {
        saga.cannot_connect();
        assert!(due_in(&saga) <= 2);
        saga.timer_fires().asks_again();
        assert!(
            due_in(&saga) <= 2,
            "also if the process dies before the report of this send"
        );
    }
    assert_eq!(saga.instance().attempt, 0);
    let logged = saga
        .log()
        .iter()
        .filter(|line| line.entry == Entry::Waiting)
        .count();
    assert_eq!(logged, 1, "the same reason is logged once");
}

#[test]
fn rejected_command_is_undone_before_the_pivot_and_stuck_elsewhere() {
    let mut saga = at_charge_card();
    saga.rejects("UNIMPLEMENTED")
        .asks(Command::RefundCard { seat_known: false });
    saga.rejects("INVALID_ARGUMENT")
        .is_stuck(COMMAND_REJECTED)
        .timer_fires()
        .asks_again();

    let mut saga = at_buy_ticket();
    saga.rejects("PERMISSION_DENIED").is_stuck(COMMAND_REJECTED);
    saga.answer(Reply::Done).is_not_stuck();
}

#[test]
fn timeline_of_a_saga_that_waits_for_weeks_stays_short() {
    let mut saga = at_refund_card();
    saga.acks().wait(Duration::from_hours(336));
    assert!(saga.log().len() < 60, "{} lines", saga.log().len());
}

/// An ack, a failed send, a higher epoch or an undone step may be reported when another command is
/// outstanding.
#[test]
fn answers_to_an_earlier_command_change_nothing() {
    let mut saga = at_charge_card();
    let command_id = || command_id(saga.instance().saga_id, "book-hotel", Direction::Forward);
    let late = [
        Input::Acked {
            command_id: command_id(),
        },
        Input::SendFailed {
            command_id: command_id(),
            kind: SendFailure::NoAck,
        },
        Input::SendFailed {
            command_id: command_id(),
            kind: SendFailure::Rejected("no".to_owned()),
        },
        Input::StaleEpoch {
            command_id: command_id(),
            highest: 9,
        },
        Input::AlreadyUndone {
            command_id: command_id(),
        },
    ];
    let before = saga.instance().clone();
    for input in late {
        assert_eq!(saga.input(input), Judgement::Ignored);
        assert_eq!(*saga.instance(), before);
    }
}
