//! Place the order of a customer who is present: reserve stock, hold the money, sell the stock, capture, confirm.
//! The bank may ask the customer to authenticate, and the saga sleeps meanwhile. Money moves only at the pivot, so a
//! compensation has nothing to refund.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tercet_saga::{Failure, Notice, Saga, Step, Verdict};

use super::{
    about::{About, OrderSaga},
    place_order::{self, CONFIRM_ORDER, Local, OrderInProgress, PlaceOrder, RESERVE_STOCK},
};
use crate::{
    Service,
    domain::{OrderId, PaymentId, ReservationId},
    saga::budgets,
};

pub use crate::saga::steps::{CAPTURE_PAYMENT, CHALLENGE_OPEN, HOLD_PAYMENT, SELL_STOCK};

/// How long the saga sleeps at most. payment-service ends a challenge at its deadline, and this is a little later.
pub fn sleep_limit(challenge_seconds: u32) -> Duration {
    Duration::from_secs(u64::from(challenge_seconds) + 60)
}

// === parameters ===

/// The data of every command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Checkout {
    #[serde(flatten)]
    pub order: OrderInProgress,
    /// Empty if there is none, like the next.
    pub reference: String,
    pub return_url: String,
    pub challenge_seconds: u32,
}

impl From<OrderInProgress> for Checkout {
    fn from(order: OrderInProgress) -> Self {
        Self {
            order,
            reference: String::new(),
            return_url: String::new(),
            challenge_seconds: budgets::CHALLENGE.default_seconds,
        }
    }
}

/// Commands to inventory-service and payment-service.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Command {
    Common(place_order::Command),
    /// With the reference.
    ChargePayment(Checkout),
    HoldPayment(Checkout),
    CapturePayment(PaymentId),
    ReturnStock(ReservationId, OrderId),
}

/// Their outcomes.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Reply {
    Common(place_order::Reply),
    PaymentChallenged,
    PaymentHeld,
    StockReturned,
}

#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct PlaceWithHold;

// === definition ===

impl Saga for PlaceWithHold {
    const NAME: &'static str = "place-order-with-hold";
    const LONG_WAITS: &'static [&'static str] = PlaceOrder::LONG_WAITS;
    type Data = Checkout;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable(RESERVE_STOCK, reserve_stock).undo(release_reservation),
            Step::compensatable(HOLD_PAYMENT, hold_payment)
                .may_wait_for(|it: &Checkout| sleep_limit(it.challenge_seconds))
                .undo(undo_payment),
            Step::compensatable(SELL_STOCK, commit_reservation).undo(return_stock),
            Step::pivot(CAPTURE_PAYMENT, capture_payment),
            Step::retriable_local(CONFIRM_ORDER, |_| Local::ConfirmOrder),
        ]
    }

    fn compensated(_: &Checkout, failure: &Failure) -> Option<Local> {
        Some(place_order::cancel_order(failure))
    }
}

// Its first and its last step are those of `PlaceOrder`.
impl OrderSaga for PlaceWithHold {
    const ABOUT: &'static [About] = &[
        About::new(HOLD_PAYMENT, Service::Payment),
        About::new(SELL_STOCK, Service::Inventory),
        About::new(CAPTURE_PAYMENT, Service::Payment),
    ];
    const SHARED: &'static [About] = PlaceOrder::ABOUT;
}

// === steps and compensations, in the order in which they run ===

pub(super) fn reserve_stock(it: &Checkout) -> Command {
    Command::Common(place_order::reserve_stock(&it.order))
}

fn hold_payment(it: &Checkout) -> Command {
    Command::HoldPayment(it.clone())
}

pub(super) fn commit_reservation(it: &Checkout) -> Command {
    Command::Common(place_order::commit_reservation(&it.order))
}

fn capture_payment(it: &Checkout) -> Command {
    Command::CapturePayment(it.order.payment_id)
}

fn return_stock(it: &Checkout) -> Command {
    Command::ReturnStock(it.order.reservation_id, it.order.order_id)
}

/// `RefundPayment` cancels an intent that has captured nothing, and that releases its hold.
pub(super) fn undo_payment(it: &Checkout) -> Command {
    Command::Common(place_order::refund_payment(&it.order))
}

pub(super) fn release_reservation(it: &Checkout) -> Command {
    Command::Common(place_order::release_reservation(&it.order))
}

// === replies ===

/// The reasons of `PaymentDeclined` that only a hold has.
const MESSAGES: [(&str, &str); 4] = [
    (
        "AUTHENTICATION_FAILED",
        "the authentication (3-D Secure) failed",
    ),
    (
        "AUTHENTICATION_EXPIRED",
        "the customer did not authenticate in time",
    ),
    (
        "HOLD_CANCELED",
        "the hold on the card expired or was cancelled",
    ),
    (
        "CAPTURE_REFUSED",
        "the hold on the card could not be captured",
    ),
];

impl tercet_saga::Reply for Reply {
    fn verdict(&self) -> Verdict {
        if let Self::Common(place_order::Reply::PaymentDeclined { reason }) = self
            && let Some((_, message)) = MESSAGES.iter().find(|(it, _)| it == reason)
        {
            return Verdict::refused(reason, *message);
        }
        match self {
            Self::Common(reply) => reply.verdict(),
            Self::PaymentChallenged => Verdict::Info(Notice::Waiting(CHALLENGE_OPEN.to_owned())),
            Self::PaymentHeld | Self::StockReturned => Verdict::Succeeded,
        }
    }
}
