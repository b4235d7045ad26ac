//! Every way in which the saga can finish.

use tercet_saga::{
    Definition, Direction, Status, Timing,
    testing::{Conversation, Decision, Dialogue, Ending, sweep},
};
use uuid::Uuid;

use super::*;
use crate::layers::domain::LINES_MAX;

pub(crate) fn an_order() -> OrderInProgress {
    OrderInProgress {
        order_id: Uuid::from_u128(2).into(),
        reservation_id: Uuid::from_u128(3).into(),
        payment_id: Uuid::from_u128(4).into(),
        lines: vec![(Sku::parse("TEA-GREEN-100G").unwrap(), 2)],
        hold_ttl_seconds: 900,
        total_minor: 1780,
        currency: Currency::parse("EUR").unwrap(),
        payment_method: PaymentMethod::parse("pm_card_visa").unwrap(),
    }
}

fn place() -> Conversation<PlaceOrder> {
    Dialogue::start(an_order())
}

fn stock_reserved() -> Reply {
    Reply::StockReserved { expires_at: None }
}

fn missing() -> Vec<MissingLine> {
    vec![MissingLine {
        sku: Sku::parse("TEA-GREEN-100G").unwrap(),
        requested: 2,
        available: 1,
    }]
}

fn cancelled(reason: &str, message: &str, missing_lines: Vec<MissingLine>) -> Local {
    let (reason, message) = (reason.to_owned(), message.to_owned());
    Local::CancelOrder(CancelReason {
        reason,
        message,
        missing_lines,
    })
}

fn cancelled_by_customer() -> Local {
    cancelled("CANCELLED_BY_CUSTOMER", "cancelled", Vec::new())
}

#[test]
fn each_version_keeps_its_steps() {
    crate::layers::saga::steps::tests::assert_hashes::<PlaceOrder>(&[(
        1,
        "dc39822ceafced96a0ea34a08f38d3ae",
    )]);
}

#[test]
fn order_is_confirmed_after_all_steps() {
    let order = an_order();
    let mut saga = place();
    saga.asks(Command::ReserveStock {
        reservation_id: order.reservation_id,
        order_id: order.order_id,
        lines: order.lines.clone(),
        hold_ttl: Duration::from_mins(15),
    });
    saga.answer(stock_reserved());
    saga.asks(Command::ChargePayment {
        payment_id: order.payment_id,
        order_id: order.order_id,
        total_minor: 1780,
        currency: order.currency,
        payment_method: order.payment_method,
    });
    saga.answer(Reply::PaymentCharged);
    saga.asks(Command::CommitReservation {
        reservation_id: order.reservation_id,
    });
    saga.answer(Reply::ReservationCommitted {
        after_expiry: false,
    });
    saga.runs(Local::ConfirmOrder);
    saga.ends(Ending::Completed);
}

#[test]
fn out_of_stock_cancels_with_missing_lines_and_without_compensation() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK)
        .answer(Reply::ReservationRefused {
            reason: "OUT_OF_STOCK".to_owned(),
            missing_lines: missing(),
        });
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
        .answer(Reply::PaymentDeclined {
            reason: "CARD_DECLINED".to_owned(),
        });
    saga.asks(Command::ReleaseReservation {
        reservation_id: order.reservation_id,
        order_id: order.order_id,
    });
    saga.answer(Reply::ReservationReleased { changed: true });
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
    saga.asks_step(CHARGE_PAYMENT)
        .answer(Reply::PaymentDeclined {
            reason: "RESOURCE_MISSING".to_owned(),
        });
    saga.answer(Reply::ReservationReleased { changed: true });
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
    saga.asks_step(CHARGE_PAYMENT).answer(Reply::PaymentCharged);
    saga.asks_step(COMMIT_STOCK).answer(Reply::CommitRefused {
        reason: "HOLD_EXPIRED".to_owned(),
        missing_lines: missing(),
    });
    saga.asks(Command::RefundPayment {
        payment_id: order.payment_id,
        order_id: order.order_id,
        total_minor: 1780,
        currency: order.currency,
    });
    saga.answer(Reply::PaymentRefunded { changed: true });
    saga.undoes_step(RESERVE_STOCK)
        .answer(Reply::ReservationReleased { changed: false });
    let message = "the reservation had expired and the stock was no longer available";
    saga.runs(cancelled("HOLD_EXPIRED", message, missing()));
    saga.ends(Ending::Compensated {
        because: "HOLD_EXPIRED",
    });
}

#[test]
fn commit_after_expiry_confirms_the_order() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT).answer(Reply::PaymentCharged);
    saga.asks_step(COMMIT_STOCK)
        .answer(Reply::ReservationCommitted { after_expiry: true });
    saga.runs(Local::ConfirmOrder).ends(Ending::Completed);
}

#[test]
fn cancel_while_reserving_releases_the_reservation() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK)
        .cancel("CANCELLED_BY_CUSTOMER");
    saga.undoes_step(RESERVE_STOCK);
    // The stock was reserved in the meantime: that outcome is late, and the compensation releases it.
    saga.answer_late(RESERVE_STOCK, Direction::Forward, stock_reserved());
    saga.answer(Reply::ReservationReleased { changed: true });
    saga.runs(cancelled_by_customer());
    saga.ends(Ending::Compensated {
        because: "CANCELLED_BY_CUSTOMER",
    });
}

#[test]
fn cancel_during_an_unknown_charge_voids_or_refunds_it() {
    for refund in [
        Reply::PaymentVoided { changed: true },
        Reply::PaymentRefunded { changed: true },
    ] {
        let mut saga = place();
        saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
        saga.asks_step(CHARGE_PAYMENT)
            .acks()
            .cancel("CANCELLED_BY_CUSTOMER");
        saga.undoes_step(CHARGE_PAYMENT).answer(refund);
        saga.undoes_step(RESERVE_STOCK)
            .answer(Reply::ReservationReleased { changed: true });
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
    saga.asks_step(CHARGE_PAYMENT).answer(Reply::PaymentCharged);
    saga.asks_step(COMMIT_STOCK).cancel_is_too_late();
    saga.answer(Reply::ReservationCommitted {
        after_expiry: false,
    });
    saga.runs(Local::ConfirmOrder).ends(Ending::Completed);
}

#[test]
fn charge_timeout_starts_compensation() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT).times_out();
    saga.undoes_step(CHARGE_PAYMENT)
        .answer(Reply::PaymentVoided { changed: true });
    saga.undoes_step(RESERVE_STOCK)
        .answer(Reply::ReservationReleased { changed: true });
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
        .answer(Reply::RefundDelayed {
            reason: "GATEWAY_UNAVAILABLE".to_owned(),
        })
        .is_not_stuck()
        .answer(Reply::PaymentRefunded { changed: true });
    saga.undoes_step(RESERVE_STOCK)
        .answer(Reply::ReservationReleased { changed: true });
    saga.ends(Ending::Compensated {
        because: "CANCELLED_BY_CUSTOMER",
    });
}

#[test]
fn refund_that_is_pending_for_days_is_not_stuck() {
    let reason = crate::layers::saga::REFUND_PENDING.to_owned();
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .cancel("CANCELLED_BY_CUSTOMER");
    saga.undoes_step(CHARGE_PAYMENT)
        .answer(Reply::RefundDelayed { reason });
    let week = Duration::from_hours(7 * 24);
    saga.wait(week).is_not_stuck().asks_again();
    saga.answer(Reply::PaymentRefunded { changed: true })
        .undoes_step(RESERVE_STOCK);
}

#[test]
fn refused_refund_is_stuck_until_the_payment_is_refunded() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT)
        .cancel("CANCELLED_BY_CUSTOMER");
    saga.undoes_step(CHARGE_PAYMENT)
        .answer(Reply::RefundRefused {
            reason: "REFUND_REFUSED".to_owned(),
        })
        .is_stuck("REFUND_REFUSED")
        .answer(Reply::PaymentRefunded { changed: true })
        .is_not_stuck();
    saga.undoes_step(RESERVE_STOCK)
        .answer(Reply::ReservationReleased { changed: true });
    saga.ends(Ending::Compensated {
        because: "CANCELLED_BY_CUSTOMER",
    });
}

#[test]
fn commit_without_an_outcome_is_retried_and_never_compensated() {
    let mut saga = place();
    saga.asks_step(RESERVE_STOCK).answer(stock_reserved());
    saga.asks_step(CHARGE_PAYMENT).answer(Reply::PaymentCharged);
    saga.asks_step(COMMIT_STOCK)
        .no_ack()
        .timer_fires()
        .asks_again();
    saga.times_out().is_stuck("TIME_IS_UP").asks_again();
    saga.answer(Reply::ReservationCommitted {
        after_expiry: false,
    });
    saga.runs(Local::ConfirmOrder).ends(Ending::Completed);
}

/// The participants' reply to a command that they carry out or refuse; `None` if it cannot be refused.
fn reply(command: &Command, decision: Decision) -> Option<Reply> {
    let (reason, missing_lines) = ("REFUSED".to_owned(), Vec::new());
    Some(match (decision, command) {
        (Decision::Done, Command::ReserveStock { .. }) => stock_reserved(),
        (Decision::Done, Command::ChargePayment { .. }) => Reply::PaymentCharged,
        (Decision::Done, Command::CommitReservation { .. }) => Reply::ReservationCommitted {
            after_expiry: false,
        },
        (Decision::Done, Command::RefundPayment { .. }) => Reply::PaymentRefunded { changed: true },
        (Decision::Done, Command::ReleaseReservation { .. }) => {
            Reply::ReservationReleased { changed: true }
        }
        (Decision::Refused, Command::ReserveStock { .. }) => Reply::ReservationRefused {
            reason,
            missing_lines,
        },
        (Decision::Refused, Command::ChargePayment { .. }) => Reply::PaymentDeclined { reason },
        (Decision::Refused, Command::CommitReservation { .. }) => Reply::CommitRefused {
            reason,
            missing_lines,
        },
        (Decision::Refused, Command::RefundPayment { .. } | Command::ReleaseReservation { .. }) => {
            return None;
        }
    })
}

#[test]
fn faults_never_leave_a_partial_order() {
    for run in sweep::<PlaceOrder>(an_order(), reply) {
        let did = |it: fn(&Command) -> bool| run.commands.iter().any(it);
        let charged = did(|it| matches!(it, Command::ChargePayment { .. }));
        let refunded = did(|it| matches!(it, Command::RefundPayment { .. }));
        let reserved = did(|it| matches!(it, Command::ReserveStock { .. }));
        let released = did(|it| matches!(it, Command::ReleaseReservation { .. }));
        let committed = did(|it| matches!(it, Command::CommitReservation { .. }));
        let holds = match (run.status, &run.locals[..]) {
            (Status::Completed, [Local::ConfirmOrder]) => {
                charged && !refunded && reserved && !released && committed
            }
            (Status::Compensated, [Local::CancelOrder(_)]) => {
                charged == refunded && reserved == released && !committed
            }
            _ => false,
        };
        assert!(holds, "{run:?}");
    }
}

#[test]
fn definition_is_valid_and_has_these_steps() {
    let definition = Definition::<PlaceOrder>::build(Timing::default()).unwrap();
    let names: Vec<_> = definition.outline().map(|(name, _)| name).collect();
    assert_eq!(
        names,
        [RESERVE_STOCK, CHARGE_PAYMENT, COMMIT_STOCK, CONFIRM_ORDER]
    );
}

#[test]
fn largest_order_fits_into_the_saga_row() {
    let sku = Sku::parse(&"X".repeat(Sku::LENGTH_MAX)).unwrap();
    let order = OrderInProgress {
        lines: vec![(sku, crate::layers::domain::QUANTITY_MAX); LINES_MAX],
        payment_method: PaymentMethod::parse(&"p".repeat(PaymentMethod::LENGTH_MAX)).unwrap(),
        total_minor: i64::MAX,
        hold_ttl_seconds: u32::MAX,
        ..an_order()
    };
    let order = crate::layers::saga::place_with_hold::Checkout {
        order,
        reference: "𝄞".repeat(64),
        return_url: "u".repeat(500),
        challenge_seconds: u32::MAX,
    };
    // As text, PostgreSQL's jsonb has a space after each colon and comma.
    let json = serde_json::to_string(&order).unwrap();
    let spaces = json.matches([',', ':']).count();
    assert!(json.len() + spaces <= 4096, "{} bytes", json.len() + spaces);
}

#[test]
fn saga_data_round_trips_through_json() {
    let saved = serde_json::to_value(an_order()).unwrap();
    let order: OrderInProgress = serde_json::from_value(saved).unwrap();
    assert_eq!(order, an_order());
}
