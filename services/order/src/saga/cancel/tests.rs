//! Every way in which the saga can finish.

use serde_json::json;
use tercet_saga::{
    Direction, Status,
    testing::{CommandResult, Conversation, Dialogue, Ending, sweep},
};

use super::*;
use crate::saga::tests::{self, reply};

fn an_order() -> Purchase {
    tests::an_order().order
}

fn to(step: &str, event: &str, reason: &str) -> Reply {
    reply(step, Direction::Forward, event, &json!({"reason": reason}))
}

fn cancel() -> Conversation<CancelOrder> {
    Dialogue::start(an_order())
}

#[test]
fn payment_is_refunded_before_stock_is_returned() {
    let order = an_order();
    let mut saga = cancel();
    saga.runs(Local::MarkCancelling);
    saga.asks(Command::RefundPayment(order));
    saga.answer(to(REFUND_PAYMENT, "PaymentRefunded", ""));
    saga.asks(Command::ReturnStock(order));
    saga.answer(to(RETURN_STOCK, "StockReturned", ""));
    saga.runs(Local::MarkCancelled).ends(Ending::Completed);
}

#[test]
fn refused_refund_leaves_the_order_confirmed_and_publishes_the_reason() {
    let mut saga = cancel();
    saga.runs(Local::MarkCancelling);
    saga.asks_step(REFUND_PAYMENT)
        .answer(to(REFUND_PAYMENT, "RefundRefused", "CHARGE_DISPUTED"));
    saga.runs(Local::MarkConfirmed);
    saga.runs(Local::PublishRefusal {
        reason: "CHARGE_DISPUTED".to_owned(),
    });
    saga.ends(Ending::Compensated {
        because: "CHARGE_DISPUTED",
    });
}

#[test]
fn delayed_refund_keeps_the_saga_waiting() {
    let mut saga = cancel();
    saga.asks_step(REFUND_PAYMENT)
        .answer(to(REFUND_PAYMENT, "RefundDelayed", "GATEWAY_UNAVAILABLE"))
        .is_not_stuck()
        .cancel_is_too_late();
    saga.times_out().is_stuck("TIME_IS_UP").asks_again();
    saga.answer(to(REFUND_PAYMENT, "PaymentRefunded", ""))
        .is_not_stuck();
    saga.asks_step(RETURN_STOCK)
        .answer(to(RETURN_STOCK, "StockReturned", ""));
    saga.ends(Ending::Completed);
}

#[test]
fn refund_that_is_pending_for_days_is_not_stuck() {
    let mut saga = cancel();
    saga.asks_step(REFUND_PAYMENT)
        .answer(to(REFUND_PAYMENT, "RefundDelayed", REFUND_PENDING));
    let week = std::time::Duration::from_hours(7 * 24);
    saga.wait(week).is_not_stuck().asks_again();
    saga.answer(to(REFUND_PAYMENT, "PaymentRefunded", ""));
    saga.asks_step(RETURN_STOCK)
        .answer(to(RETURN_STOCK, "StockReturned", ""));
    saga.ends(Ending::Completed);
}

/// The participants' reply to a command that they carry out or refuse; `None` if it cannot be refused.
fn any_reply(command: &Command, result: CommandResult) -> Option<Reply> {
    match result {
        CommandResult::Done => Some(Reply::Done),
        CommandResult::Refused => matches!(command, Command::RefundPayment(_))
            .then(|| Reply::refused("REFUSED".to_owned(), "")),
    }
}

#[test]
fn faults_never_leave_a_partial_cancel() {
    for run in sweep::<CancelOrder>(an_order(), any_reply) {
        let is_return = |command: &Command| matches!(command, Command::ReturnStock(_));
        let returned = run.commands.iter().any(is_return);
        let is_whole = match (run.status, &run.locals[..]) {
            (Status::Completed, [Local::MarkCancelling, Local::MarkCancelled]) => returned,
            (
                Status::Compensated,
                [
                    Local::MarkCancelling,
                    Local::MarkConfirmed,
                    Local::PublishRefusal { .. },
                ],
            ) => !returned,
            _ => false,
        };
        assert!(is_whole, "{run:?}");
    }
}
