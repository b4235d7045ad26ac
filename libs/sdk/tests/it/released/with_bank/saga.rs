//! The saga's steps. Those that can be undone come first, then the pivot, which cannot.

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Local, Result, Results, Saga, Step, Value,
    untyped::{Command, Reply},
};

use super::venue::{CHARGE, ISSUE, Ticket};

/// What the commands are made of. It is saved with the saga.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Wish {
    pub seat: String,
    pub cents: i64,
}

pub struct Booking;

impl Saga for Booking {
    const NAME: &str = "booking";
    type Data = Wish;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("hold-seat", |wish: &Wish| venue("hold", &*wish.seat))
                .undo(|wish: &Wish| venue("release", &*wish.seat)),
            Step::compensatable("pay", |wish: &Wish| venue("charge", wish.cents))
                .undo(|wish: &Wish| venue("refund", wish.cents)),
            ISSUE.as_step("issue-ticket").with_results(ticket).pivot(),
        ]
    }
}

fn ticket(wish: &Wish, results: &Results) -> Result<Ticket> {
    Ok(Ticket {
        seat: wish.seat.clone(),
        charge: results.of(CHARGE.as_step("pay"))?,
    })
}

fn venue(handler: &'static str, payload: impl Into<Value>) -> Command {
    Command::new("venue", handler, payload)
}
