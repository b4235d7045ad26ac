//! The kinds of orders, and how each may end.

use std::fmt::Write as _;

use tercet_contracts::order::v1::{Order, order::State};

/// Enough that concurrent orders rarely wait for each other.
pub(super) const PRODUCTS: usize = 50;
pub(super) const SOLD_OUT: &str = "CHAOS-SOLD-OUT";

pub(crate) const CONFIRMED: &str = "confirmed";
const BY_CUSTOMER: &str = "CANCELLED_BY_CUSTOMER";
/// Any order may end so, if a fault outlasts the budget of a step.
const TOO_LATE: &str = "TIME_IS_UP";
const GOOD: &[&str] = &["pm_card_visa"];
const CHALLENGED: &[&str] = &["pm_card_threeDSecure2Required"];

#[derive(Debug)]
pub(crate) struct Kind {
    pub(crate) name: &'static str,
    /// Its weight among the kinds.
    pub(super) share: u32,
    pub(super) cards: &'static [&'static str],
    /// Ordered in addition to a product in stock.
    pub(super) extra_sku: Option<&'static str>,
    pub(super) calls: Calls,
    pub(super) has_hold: bool,
    /// `None`: it must be refused.
    pub(crate) ending: Option<&'static str>,
    /// Whether it finishes within a second without a fault. Only these measure the recovery.
    pub(crate) is_quick: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Calls {
    /// Repeats the call until it is answered, or refused the first time.
    Place,
    /// The same on all instances concurrently, under one key.
    PlaceEverywhere,
    /// One call with a short deadline.
    PlaceOnce,
    CancelImmediately,
    CancelAfterConfirmation,
    /// Ends its challenge at the bank with this result.
    Authenticate(&'static str),
    /// The warehouse ships it, and one unit comes back.
    ShipAndReturn,
}

const PAID: Kind = Kind {
    name: "paid",
    share: 34,
    cards: GOOD,
    extra_sku: None,
    calls: Calls::Place,
    has_hold: false,
    ending: Some(CONFIRMED),
    is_quick: true,
};

const SLOW: Kind = Kind {
    is_quick: false,
    ..PAID
};

pub(crate) static KINDS: [Kind; 17] = [
    PAID,
    Kind {
        name: "invalid",
        share: 2,
        extra_sku: Some("CHAOS-UNKNOWN"),
        ending: None,
        ..PAID
    },
    Kind {
        name: "saved card",
        share: 4,
        cards: &["cus_ada:pm_card_visa_of_ada"],
        ..PAID
    },
    Kind {
        name: "declined",
        share: 8,
        cards: &["pm_card_chargeDeclined"],
        ending: Some("CARD_DECLINED"),
        ..PAID
    },
    Kind {
        name: "sold out",
        share: 4,
        extra_sku: Some(SOLD_OUT),
        ending: Some("OUT_OF_STOCK"),
        ..PAID
    },
    Kind {
        name: "sent to both instances",
        share: 6,
        calls: Calls::PlaceEverywhere,
        ..PAID
    },
    Kind {
        name: "impatient client",
        share: 6,
        calls: Calls::PlaceOnce,
        ..PAID
    },
    Kind {
        name: "disputed",
        share: 1,
        cards: &["pm_card_createDispute"],
        ..PAID
    },
    Kind {
        name: "cancelled",
        share: 5,
        calls: Calls::CancelImmediately,
        ending: Some(BY_CUSTOMER),
        ..SLOW
    },
    Kind {
        name: "returned",
        share: 4,
        calls: Calls::CancelAfterConfirmation,
        ending: Some(BY_CUSTOMER),
        ..SLOW
    },
    Kind {
        name: "difficult charge",
        share: 4,
        cards: &[
            "pm_sim_slow",
            "pm_sim_confirm_acts_then_times_out",
            "pm_sim_confirm_times_out",
            "pm_sim_confirm_acts_late",
            "pm_sim_confirm_locked_once",
            "pm_sim_create_500_stored_once",
            "pm_sim_500_stored_once",
            "pm_sim_500_stored_acts",
        ],
        ..SLOW
    },
    Kind {
        name: "difficult refund",
        share: 2,
        cards: &[
            "pm_sim_refund_acts_then_times_out",
            "pm_sim_refund_pending",
            "pm_sim_refund_500_stored_once",
            "pm_sim_refund_500_stored_acts",
        ],
        calls: Calls::CancelAfterConfirmation,
        ending: Some(BY_CUSTOMER),
        ..SLOW
    },
    Kind {
        name: "held",
        share: 8,
        has_hold: true,
        ..PAID
    },
    Kind {
        name: "challenge passed",
        share: 4,
        cards: CHALLENGED,
        calls: Calls::Authenticate("succeeded"),
        has_hold: true,
        ..SLOW
    },
    Kind {
        name: "challenge failed",
        share: 2,
        cards: CHALLENGED,
        calls: Calls::Authenticate("failed"),
        has_hold: true,
        ending: Some("AUTHENTICATION_FAILED"),
        ..SLOW
    },
    Kind {
        name: "cancelled with a hold",
        share: 2,
        cards: &["pm_card_visa", "pm_card_threeDSecure2Required"],
        calls: Calls::CancelImmediately,
        has_hold: true,
        ending: Some(BY_CUSTOMER),
        ..SLOW
    },
    Kind {
        name: "shipped, and a unit returned",
        share: 4,
        calls: Calls::ShipAndReturn,
        ..SLOW
    },
];

impl Kind {
    /// Whether commit 37db3641 lacks a call that it needs.
    pub(super) fn is_new(&self) -> bool {
        self.has_hold || self.calls == Calls::ShipAndReturn
    }

    pub(crate) fn may_end(&self, ending: &str) -> bool {
        self.ending
            .is_some_and(|it| ending == it || ending == TOO_LATE)
    }
}

/// [`CONFIRMED`], or why it was cancelled. `None` while it is in progress.
pub(crate) fn ending(order: &Order) -> Option<&str> {
    match order.state() {
        State::Confirmed => Some(CONFIRMED),
        State::Cancelled => Some(order.cancel_reason.as_ref().map_or("", |it| &it.reason)),
        _ => None,
    }
}

pub(super) fn sku(number: usize) -> String {
    format!("CHAOS-{number:02}")
}

/// The file for `tercet product import`.
pub(crate) fn catalogue() -> String {
    let mut csv = format!("sku,name,price,currency,stock\n{SOLD_OUT},Sold out,9.00,EUR,0\n");
    for number in 0..PRODUCTS {
        let (sku, price) = (sku(number), number + 5);
        let _ = writeln!(csv, "{sku},Product {number},{price}.50,EUR,1000000");
    }
    csv
}
