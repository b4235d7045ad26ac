//! The saga that places an order.
//!
//! Stock and money are in two other databases, so no transaction covers both. The saga takes them step by step. If a
//! step fails before the pivot, every step that may have taken effect is undone, the last one first. After the pivot
//! nothing can fail for good, and the saga only goes forward.
//!
//! The pivot is the step that is hardest to undo. There are two ways to pay, and each has its own.

use std::time::Duration;

use tercet_order_model::saga::{
    REFUND_PENDING, kind,
    steps::{
        CAPTURE_PAYMENT, CHARGE_PAYMENT, COMMIT_STOCK, CONFIRM_ORDER, HOLD_PAYMENT, RESERVE_STOCK,
        SELL_STOCK,
    },
};
use tercet_saga::{Failure, Saga, Step};

use super::{
    commands::Command,
    data::{Local, Placing, steps_in},
    reply::{self, Reply},
};

/// payment-service ends a challenge at its deadline. The saga sleeps this much longer, and so learns of that.
const SLEEP_MARGIN: Duration = Duration::from_mins(1);

#[derive(Clone, Copy, Debug)]
pub(crate) struct PlaceOrder;

/// The card is charged at once. If the stock cannot be committed afterwards, the charge is refunded.
fn with_charge() -> Vec<Step<PlaceOrder>> {
    vec![
        Step::compensatable(RESERVE_STOCK, reserve_stock).undo(release_reservation),
        Step::compensatable(CHARGE_PAYMENT, charge_payment).undo(undo_payment),
        Step::pivot(COMMIT_STOCK, commit_reservation),
        Step::retriable_local(CONFIRM_ORDER, |_| Local::ConfirmOrder),
    ]
}

/// These steps are for a customer who is present. The bank may ask them to authenticate, and the saga sleeps meanwhile.
/// Money moves only at the pivot, so a compensation has nothing to refund.
fn with_hold() -> Vec<Step<PlaceOrder>> {
    vec![
        Step::compensatable(RESERVE_STOCK, reserve_stock).undo(release_reservation),
        Step::compensatable(HOLD_PAYMENT, hold_payment)
            .may_wait_for(sleep_limit)
            .undo(undo_payment),
        Step::compensatable(SELL_STOCK, commit_reservation).undo(return_stock),
        Step::pivot(CAPTURE_PAYMENT, capture_payment),
        Step::retriable_local(CONFIRM_ORDER, |_| Local::ConfirmOrder),
    ]
}

impl Saga for PlaceOrder {
    const NAME: &'static str = kind::PLACE_ORDER;
    // A new field is optional for the release before it, which must run these sagas during an upgrade.
    const KEEPS_FIELDS: bool = false;
    const VERSION: u32 = kind::PLACE_VERSION;
    const LONG_WAITS: &'static [&'static str] = &[REFUND_PENDING];
    type Data = Placing;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        with_charge()
    }

    fn kind_of(placing: &Placing) -> &'static str {
        if placing.order.card_minor == 0 {
            kind::PLACE_FREE
        } else if placing.customer_present {
            kind::PLACE_WITH_HOLD
        } else {
            kind::PLACE_ORDER
        }
    }

    fn steps_of(kind: &str, version: u32) -> Vec<Step<Self>> {
        let steps = if kind == kind::PLACE_WITH_HOLD {
            with_hold()
        } else {
            with_charge()
        };
        steps_in(kind, version, steps)
    }

    fn compensated(_: &Placing, failure: &Failure) -> Option<Local> {
        Some(Local::CancelOrder(reply::cancel_reason(failure)))
    }
}

fn reserve_stock(placing: &Placing) -> Command {
    Command::ReserveStock(placing.clone())
}

fn release_reservation(placing: &Placing) -> Command {
    Command::ReleaseReservation(placing.order)
}

fn charge_payment(placing: &Placing) -> Command {
    Command::ChargePayment(placing.clone())
}

fn hold_payment(placing: &Placing) -> Command {
    Command::HoldPayment(placing.clone())
}

fn sleep_limit(placing: &Placing) -> Duration {
    Duration::from_secs(placing.challenge_seconds.into()) + SLEEP_MARGIN
}

fn undo_payment(placing: &Placing) -> Command {
    Command::UndoPayment(placing.order)
}

fn commit_reservation(placing: &Placing) -> Command {
    Command::CommitReservation(placing.order)
}

fn return_stock(placing: &Placing) -> Command {
    Command::ReturnStock(placing.order)
}

fn capture_payment(placing: &Placing) -> Command {
    Command::CapturePayment(placing.order)
}

#[cfg(test)]
mod tests;
