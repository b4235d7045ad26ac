//! A sale, from the reservation to the seller's payout.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tercet_sdk::{Action, Otherwise, Result, Results, Saga, Step, Wait, saga};

const DAY: Duration = Duration::from_hours(24);

pub const RESERVE: Action<Order> = Action::new("shop", "reserve");
pub const AUTHORIZE: Action<Order, String> = Action::new("shop", "authorize");
pub const REVIEW: Wait = Wait::named("review");
pub const COOLING_OFF: Wait = Wait::named("cooling-off");
pub const LABEL: Action<Order, String> = Action::new("shop", "label");
pub const CAPTURE: Action<String> = Action::new("shop", "capture");
pub const RECEIPT: Wait = Wait::named("receipt");
pub const PAY_OUT: Action<Payout> = Action::new("shop", "pay-out");

pub struct Sale;

impl Saga for Sale {
    saga!(name = "sale", data = Order);

    fn steps() -> Vec<Step<Self>> {
        let review = REVIEW.within(3 * DAY, Otherwise::Undo);
        let capture = CAPTURE.with_results(|_, results| results.of(AUTHORIZE));
        vec![
            RESERVE.with(Order::clone).undoable(),
            AUTHORIZE.with(Order::clone).undoable(),
            review.only_if(|order: &Order| order.cents > 50_000),
            COOLING_OFF.within(DAY, Otherwise::Continue),
            LABEL.with(Order::clone).undoable(),
            capture.pivot(),
            RECEIPT.within(7 * DAY, Otherwise::Continue),
            PAY_OUT.with_results(payout).retriable(),
        ]
    }
}

fn payout(order: &Order, results: &Results) -> Result<Payout> {
    let (cents, is_received) = (order.cents, results.get(RECEIPT)?.is_some());
    Ok(Payout { cents, is_received })
}

/// The data has only what the buyer has sent, and no time from our clock. So a repeated request has the same data.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Order {
    pub item: String,
    pub cents: u32,
}

#[derive(Serialize, Deserialize)]
pub struct Payout {
    pub cents: u32,
    pub is_received: bool,
}
