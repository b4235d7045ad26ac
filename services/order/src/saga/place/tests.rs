//! Every way in which the saga can finish.

use serde_json::json;
use tercet_saga::{
    Direction::{Backward, Forward},
    Status,
    testing::{CommandResult, Conversation, Dialogue, Ending, sweep},
};

use super::*;
use crate::{
    domain::{CancelReason, LINES_MAX, MissingLine, PaymentMethod, QUANTITY_MAX, Sku},
    saga::{
        data::Purchase,
        tests::{an_order, reply},
    },
};

fn place() -> Conversation<PlaceOrder> {
    Dialogue::start(an_order())
}

fn with_customer() -> Placing {
    Placing {
        customer_present: true,
        ..an_order()
    }
}

/// The reply to a step's command, and to its undo.
fn to(step: &str, event: &str, reason: &str) -> Reply {
    let missing_lines = [json!({"sku": "TEA-GREEN-100G", "requested": "2", "available": "1"})];
    reply(
        step,
        Forward,
        event,
        &json!({"reason": reason, "missingLines": missing_lines}),
    )
}

fn to_undo(step: &str, event: &str, reason: &str) -> Reply {
    reply(step, Backward, event, &json!({"reason": reason}))
}

fn stock_reserved() -> Reply {
    to(RESERVE_STOCK, "StockReserved", "")
}

fn missing() -> Vec<MissingLine> {
    vec![MissingLine {
        sku: Sku::parse("TEA-GREEN-100G").unwrap(),
        requested: 2,
        available: 1,
    }]
}

fn cancelled(reason: &str, message: &str, missing_lines: Vec<MissingLine>) -> Local {
    Local::CancelOrder(CancelReason {
        reason: reason.to_owned(),
        message: message.to_owned(),
        missing_lines,
    })
}

fn cancelled_by_customer() -> Local {
    cancelled("CANCELLED_BY_CUSTOMER", "cancelled", Vec::new())
}

#[test]
fn order_is_confirmed_after_all_steps() {
    let order = an_order();
    let mut saga = place();
    saga.asks(Command::ReserveStock(order.clone()));
    saga.answer(stock_reserved());
    saga.asks(Command::ChargePayment(order.clone()));
    saga.answer(to(CHARGE_PAYMENT, "PaymentCharged", ""));
    saga.asks(Command::CommitReservation(order.order));
    saga.answer(to(COMMIT_STOCK, "ReservationCommitted", ""));
    saga.runs(Local::ConfirmOrder);
    saga.ends(Ending::Completed);
}

#[test]
fn out_of_stock_cancels_with_missing_lines_and_without_compensation() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK)
        .answer(to(RESERVE_STOCK, "ReservationRefused", "OUT_OF_STOCK"));
    let message = "the stock could not be reserved";
    saga.runs(cancelled("OUT_OF_STOCK", message, missing()));
    saga.ends(Ending::Compensated {
        because: "OUT_OF_STOCK",
    });
}

#[test]
fn declined_payment_releases_the_stock() {
    let order = an_order();
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .answer(to(CHARGE_PAYMENT, "PaymentDeclined", "CARD_DECLINED"));
    saga.asks(Command::ReleaseReservation(order.order));
    saga.answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
    saga.runs(cancelled(
        "CARD_DECLINED",
        "the payment was declined",
        Vec::new(),
    ));
    saga.ends(Ending::Compensated {
        because: "CARD_DECLINED",
    });
}

#[test]
fn unknown_payment_method_is_not_called_a_declined_payment() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT).answer(to(
        CHARGE_PAYMENT,
        "PaymentDeclined",
        "RESOURCE_MISSING",
    ));
    saga.answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
    saga.runs(cancelled(
        "RESOURCE_MISSING",
        "the card processor does not know this payment method",
        Vec::new(),
    ));
}

#[test]
fn refused_commit_refunds_the_payment() {
    let order = an_order();
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .answer(to(CHARGE_PAYMENT, "PaymentCharged", ""));
    saga.asks_step(COMMIT_STOCK)
        .answer(to(COMMIT_STOCK, "CommitRefused", "HOLD_EXPIRED"));
    saga.asks(Command::UndoPayment(order.order));
    saga.answer(to_undo(CHARGE_PAYMENT, "PaymentRefunded", ""));
    saga.undoes_step(RESERVE_STOCK)
        .answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
    let message = "the reservation had expired and the stock was no longer available";
    saga.runs(cancelled("HOLD_EXPIRED", message, missing()));
    saga.ends(Ending::Compensated {
        because: "HOLD_EXPIRED",
    });
}

#[test]
fn cancel_while_reserving_releases_the_reservation() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK)
        .cancel("CANCELLED_BY_CUSTOMER");
    saga.undoes_step(RESERVE_STOCK);
    // The stock was reserved in the meantime: that outcome is late, and the compensation releases it.
    saga.answer_late(RESERVE_STOCK, Forward, stock_reserved());
    saga.answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
    saga.runs(cancelled_by_customer());
    saga.ends(Ending::Compensated {
        because: "CANCELLED_BY_CUSTOMER",
    });
}

#[test]
fn cancel_during_an_unknown_charge_voids_or_refunds_it() {
    for refund in [
        to_undo(CHARGE_PAYMENT, "PaymentVoided", ""),
        to_undo(CHARGE_PAYMENT, "PaymentRefunded", ""),
    ] {
        let mut saga = place();
        saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
        saga.asks_step(CHARGE_PAYMENT)
            .acks()
            .cancel("CANCELLED_BY_CUSTOMER");
        saga.undoes_step(CHARGE_PAYMENT).answer(refund);
        saga.undoes_step(RESERVE_STOCK)
            .answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
        saga.runs(cancelled_by_customer());
        saga.ends(Ending::Compensated {
            because: "CANCELLED_BY_CUSTOMER",
        });
    }
}

#[test]
fn cancel_while_committing_stock_is_too_late() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .answer(to(CHARGE_PAYMENT, "PaymentCharged", ""));
    saga.asks_step(COMMIT_STOCK).cancel_is_too_late();
    saga.answer(to(COMMIT_STOCK, "ReservationCommitted", ""));
    saga.runs(Local::ConfirmOrder).ends(Ending::Completed);
}

#[test]
fn charge_timeout_starts_compensation() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT).times_out();
    saga.undoes_step(CHARGE_PAYMENT)
        .answer(to_undo(CHARGE_PAYMENT, "PaymentVoided", ""));
    saga.undoes_step(RESERVE_STOCK)
        .answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
    saga.ends(Ending::Compensated {
        because: "TIME_IS_UP",
    });
}

#[test]
fn delayed_refund_keeps_the_saga_waiting() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .cancel("CANCELLED_BY_CUSTOMER");
    saga.undoes_step(CHARGE_PAYMENT)
        .answer(to_undo(
            CHARGE_PAYMENT,
            "RefundDelayed",
            "GATEWAY_UNAVAILABLE",
        ))
        .is_not_stuck()
        .answer(to_undo(CHARGE_PAYMENT, "PaymentRefunded", ""));
    saga.undoes_step(RESERVE_STOCK)
        .answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
    saga.ends(Ending::Compensated {
        because: "CANCELLED_BY_CUSTOMER",
    });
}

#[test]
fn refund_that_is_pending_for_days_is_not_stuck() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .cancel("CANCELLED_BY_CUSTOMER");
    saga.undoes_step(CHARGE_PAYMENT).answer(to_undo(
        CHARGE_PAYMENT,
        "RefundDelayed",
        REFUND_PENDING,
    ));
    let week = Duration::from_hours(7 * 24);
    saga.wait(week).is_not_stuck().asks_again();
    saga.answer(to_undo(CHARGE_PAYMENT, "PaymentRefunded", ""))
        .undoes_step(RESERVE_STOCK);
}

#[test]
fn refused_refund_is_stuck_until_the_payment_is_refunded() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .cancel("CANCELLED_BY_CUSTOMER");
    saga.undoes_step(CHARGE_PAYMENT)
        .answer(to_undo(CHARGE_PAYMENT, "RefundRefused", "REFUND_REFUSED"))
        .is_stuck("REFUND_REFUSED")
        .answer(to_undo(CHARGE_PAYMENT, "PaymentRefunded", ""))
        .is_not_stuck();
    saga.undoes_step(RESERVE_STOCK)
        .answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
    saga.ends(Ending::Compensated {
        because: "CANCELLED_BY_CUSTOMER",
    });
}

#[test]
fn commit_without_an_outcome_is_retried_and_never_compensated() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .answer(to(CHARGE_PAYMENT, "PaymentCharged", ""));
    saga.asks_step(COMMIT_STOCK)
        .no_ack()
        .timer_fires()
        .asks_again();
    saga.times_out().is_stuck("TIME_IS_UP").asks_again();
    saga.answer(to(COMMIT_STOCK, "ReservationCommitted", ""));
    saga.runs(Local::ConfirmOrder).ends(Ending::Completed);
}

/// The participants' reply to a command that they carry out or refuse; `None` if it cannot be refused.
fn any_reply(command: &Command, result: CommandResult) -> Option<Reply> {
    let is_undo = matches!(
        command,
        Command::UndoPayment(_) | Command::ReleaseReservation(_) | Command::ReturnStock(_)
    );
    match result {
        CommandResult::Done => Some(Reply::Done),
        CommandResult::Refused => (!is_undo).then(|| Reply::refused("REFUSED".to_owned(), "")),
    }
}

#[test]
fn faults_never_leave_a_partial_order() {
    let mut free = an_order();
    free.order.card_minor = 0;
    for placing in [an_order(), with_customer(), free] {
        let order = placing.order;
        let pivot = if placing.customer_present {
            Command::CapturePayment(order)
        } else {
            Command::CommitReservation(order)
        };
        for run in sweep::<PlaceOrder>(placing.clone(), any_reply) {
            let did = |command: &Command| run.commands.contains(command);
            let paid = did(&charge_payment(&placing)) || did(&hold_payment(&placing));
            let unpaid = did(&Command::UndoPayment(order));
            let reserved = did(&reserve_stock(&placing));
            let released = did(&Command::ReleaseReservation(order));
            let sold = did(&Command::CommitReservation(order));
            let returned = did(&Command::ReturnStock(order));
            let is_whole = match (run.status, &run.locals[..]) {
                (Status::Completed, [Local::ConfirmOrder]) => {
                    paid == (order.card_minor > 0)
                        && reserved
                        && sold
                        && did(&pivot)
                        && !(unpaid || released || returned)
                }
                (Status::Compensated, [Local::CancelOrder(_)]) => {
                    paid == unpaid && reserved == released && sold == returned && !did(&pivot)
                }
                _ => false,
            };
            assert!(is_whole, "{run:?}");
        }
    }
}

#[test]
fn refused_capture_undoes_all_three_steps() {
    let order = an_order().order;
    let because = "CAPTURE_REFUSED";
    let mut saga: Conversation<PlaceOrder> = Dialogue::start(with_customer());
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(HOLD_PAYMENT)
        .answer(to(HOLD_PAYMENT, "PaymentChallenged", ""));
    saga.answer(to(HOLD_PAYMENT, "PaymentHeld", ""));
    saga.asks_step(SELL_STOCK)
        .answer(to(SELL_STOCK, "ReservationCommitted", ""));
    saga.asks(Command::CapturePayment(order));
    saga.answer(to(CAPTURE_PAYMENT, "PaymentDeclined", because));
    saga.asks(Command::ReturnStock(order));
    saga.answer(to_undo(SELL_STOCK, "StockReturned", ""));
    saga.undoes_step(HOLD_PAYMENT)
        .answer(to_undo(HOLD_PAYMENT, "PaymentRefunded", ""));
    saga.undoes_step(RESERVE_STOCK)
        .answer(to_undo(RESERVE_STOCK, "ReservationReleased", ""));
    saga.runs(cancelled(
        because,
        "the hold on the card could not be captured",
        Vec::new(),
    ));
    saga.ends(Ending::Compensated { because });
}

#[test]
fn saga_sleeps_for_the_time_that_its_order_was_given() {
    for challenge_seconds in [30, 7200] {
        let placing = Placing {
            challenge_seconds,
            ..with_customer()
        };
        let mut saga: Conversation<PlaceOrder> = Dialogue::start(placing);
        saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
        saga.asks_step(HOLD_PAYMENT)
            .answer(to(HOLD_PAYMENT, "PaymentChallenged", ""));
        saga.wait(Duration::from_secs(challenge_seconds.into()))
            .sends_nothing();
        saga.wait(Duration::from_mins(1)).asks_again();
    }
}

#[test]
fn largest_order_fits_into_the_saga_row() {
    let sku = Sku::parse(&"X".repeat(Sku::LENGTH_MAX)).unwrap();
    let order = Placing {
        order: Purchase {
            card_minor: i64::MAX,
            ..an_order().order
        },
        lines: vec![(sku, QUANTITY_MAX); LINES_MAX],
        reservation_ttl_seconds: u32::MAX,
        payment_method: PaymentMethod::parse(&"p".repeat(PaymentMethod::LENGTH_MAX)).unwrap(),
        reference: "𝄞".repeat(64),
        return_url: "u".repeat(500),
        challenge_seconds: u32::MAX,
        customer_present: true,
    };
    // As text, PostgreSQL's jsonb has a space after each colon and comma.
    let json = serde_json::to_string(&order).unwrap();
    let spaces = json.matches([',', ':']).count();
    assert!(json.len() + spaces <= 4096, "{} bytes", json.len() + spaces);
}
