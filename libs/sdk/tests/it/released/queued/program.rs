//! A program for commit bbbda490, whose sagas can wait for a partner's limits at each kind of step.

use std::{sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Config, Otherwise, Outcome, Outside, OutsideCall, Result, Saga, Service, Step, Uuid,
    Wait, saga,
};

const DAY: Duration = Duration::from_hours(24);

const LABEL: Action<u32> = Action::new("partner", "label");
pub const REVIEW: Wait = Wait::named("review");
const CHARGE: Action<u32> = Action::new("partner", "charge");
pub const RECEIPT: Wait = Wait::named("receipt");
const PAY_OUT: Action<u32> = Action::new("partner", "pay-out");

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Order {
    pub cents: u32,
    pub cools_off: bool,
}

pub struct Sale;

impl Saga for Sale {
    saga!(name = "sale", data = Order);

    fn steps() -> Vec<Step<Self>> {
        let cents = |order: &Order| order.cents;
        vec![
            LABEL.with(cents).undoable(),
            REVIEW.within(3 * DAY, Otherwise::Undo),
            Step::delay("cool-off", DAY).only_if(|order: &Order| order.cools_off),
            CHARGE.with(cents).pivot(),
            RECEIPT.within(7 * DAY, Otherwise::Continue),
            PAY_OUT.with(cents).retriable(),
        ]
    }
}

/// Stands in for the other system, and gets a call's subject and what it asks for.
pub type Partner = Arc<dyn Fn(Uuid, String) -> Result + Send + Sync>;

pub fn handlers(config: Config, outside: &Outside, partner: Partner) -> Service {
    let ask = |what: &'static str| {
        move |call: OutsideCall, cents: u32| async move {
            call.state::<Partner>()?(call.subject_id, format!("{what} {cents}"))
        }
    };
    let step =
        |what| move |call, cents| async move { ask(what)(call, cents).await.map(Outcome::Done) };
    Service::new(config)
        .state(partner)
        .handle_outside(LABEL, outside, step("label"))
        .handle_outside_undo(LABEL, outside, ask("void"))
        .handle_outside(CHARGE, outside, step("charge"))
        .handle_outside(PAY_OUT, outside, step("pay"))
}
