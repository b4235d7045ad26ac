//! Every way in which the saga can finish.

use tercet_saga::{
    Definition, Status, Timing,
    testing::{Conversation, Decision, Dialogue, Ending, sweep},
};
use uuid::Uuid;

use super::*;
use crate::layers::saga::place_order::PlaceOrder;

fn an_order() -> ConfirmedOrder {
    ConfirmedOrder {
        order_id: Uuid::from_u128(2).into(),
        reservation_id: Uuid::from_u128(3).into(),
        payment_id: Uuid::from_u128(4).into(),
        total_minor: 1780,
        currency: Currency::parse("EUR").unwrap(),
    }
}

fn cancel() -> Conversation<CancelOrder> {
    Dialogue::start(an_order())
}

#[test]
fn each_version_keeps_its_steps() {
    crate::layers::saga::steps::tests::assert_hashes::<CancelOrder>(&[(
        1,
        "43d870c2a183be88cb0659760009b739",
    )]);
}

#[test]
fn payment_is_refunded_before_stock_is_returned() {
    let order = an_order();
    let mut saga = cancel();
    saga.runs(Local::MarkCancelling);
    saga.asks(Command::RefundPayment {
        payment_id: order.payment_id,
        order_id: order.order_id,
        total_minor: 1780,
        currency: order.currency,
    });
    saga.answer(Reply::PaymentRefunded);
    saga.asks(Command::ReturnStock {
        reservation_id: order.reservation_id,
        order_id: order.order_id,
    });
    saga.answer(Reply::StockReturned);
    saga.runs(Local::MarkCancelled).ends(Ending::Completed);
}

#[test]
fn refused_refund_leaves_the_order_confirmed_and_publishes_the_reason() {
    let mut saga = cancel();
    saga.runs(Local::MarkCancelling);
    saga.asks_step(REFUND_PAYMENT).answer(Reply::RefundRefused {
        reason: "CHARGE_DISPUTED".to_owned(),
    });
    saga.runs(Local::MarkConfirmed);
    saga.runs(Local::PublishRefusal("CHARGE_DISPUTED".to_owned()));
    saga.ends(Ending::Compensated {
        because: "CHARGE_DISPUTED",
    });
}

#[test]
fn delayed_refund_keeps_the_saga_waiting() {
    let mut saga = cancel();
    saga.asks_step(REFUND_PAYMENT)
        .answer(Reply::RefundDelayed {
            reason: "GATEWAY_UNAVAILABLE".to_owned(),
        })
        .is_not_stuck()
        .cancel_is_too_late();
    saga.times_out().is_stuck("TIME_IS_UP").asks_again();
    saga.answer(Reply::PaymentRefunded).is_not_stuck();
    saga.asks_step(RETURN_STOCK).answer(Reply::StockReturned);
    saga.ends(Ending::Completed);
}

#[test]
fn refund_that_is_pending_for_days_is_not_stuck() {
    let reason = crate::layers::saga::REFUND_PENDING.to_owned();
    let mut saga = cancel();
    saga.asks_step(REFUND_PAYMENT)
        .answer(Reply::RefundDelayed { reason });
    let week = std::time::Duration::from_hours(7 * 24);
    saga.wait(week).is_not_stuck().asks_again();
    saga.answer(Reply::PaymentRefunded);
    saga.asks_step(RETURN_STOCK).answer(Reply::StockReturned);
    saga.ends(Ending::Completed);
}

/// The participants' reply to a command that they carry out or refuse; `None` if it cannot be refused.
fn reply(command: &Command, decision: Decision) -> Option<Reply> {
    Some(match (decision, command) {
        (Decision::Done, Command::RefundPayment { .. }) => Reply::PaymentRefunded,
        (Decision::Done, Command::ReturnStock { .. }) => Reply::StockReturned,
        (Decision::Refused, Command::RefundPayment { .. }) => Reply::RefundRefused {
            reason: "REFUSED".to_owned(),
        },
        (Decision::Refused, Command::ReturnStock { .. }) => return None,
    })
}

#[test]
fn faults_never_leave_a_partial_cancel() {
    for run in sweep::<CancelOrder>(an_order(), reply) {
        let is_return = |it: &Command| matches!(it, Command::ReturnStock { .. });
        let returned = run.commands.iter().any(is_return);
        let holds = match (run.status, &run.locals[..]) {
            (Status::Completed, [Local::MarkCancelling, Local::MarkCancelled]) => returned,
            (
                Status::Compensated,
                [
                    Local::MarkCancelling,
                    Local::MarkConfirmed,
                    Local::PublishRefusal(_),
                ],
            ) => !returned,
            _ => false,
        };
        assert!(holds, "{run:?}");
    }
}

/// The stage of an order is derived from the step alone.
#[test]
fn steps_have_unique_names_across_sagas() {
    let cancel = Definition::<CancelOrder>::build(Timing::default()).unwrap();
    let names: Vec<_> = cancel.outline().map(|(name, _)| name).collect();
    assert_eq!(
        names,
        [
            MARK_CANCELLING,
            REFUND_PAYMENT,
            RETURN_STOCK,
            MARK_CANCELLED
        ]
    );
    let place = Definition::<PlaceOrder>::build(Timing::default()).unwrap();
    assert!(place.outline().all(|(name, _)| !names.contains(&name)));
}
