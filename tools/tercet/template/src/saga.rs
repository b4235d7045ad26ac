//! The saga's steps. Those that can be undone come first, then the pivot, which cannot.

use serde::{Deserialize, Serialize};
use tercet_sdk::{Command, Local, Reply, Result, Results, Saga, Step};

use crate::venue::{CHARGE, HOLD, ISSUE, REFUND, RELEASE, Ticket};

/// The saga's data, from which its commands are made. It is saved with the saga.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Wish {
    pub seat: String,
    pub cents: i64,
}

pub struct Booking;

impl Saga for Booking {
    const NAME: &str = "booking";
    // If a release no longer reads a field of `Wish`, the sagas that have it stop, instead of running without it.
    const KEEPS_FIELDS: bool = true;
    type Data = Wish;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            HOLD.with(|wish: &Wish| wish.seat.clone())
                .undo(RELEASE, |wish| wish.seat.clone()),
            CHARGE
                .with(|wish: &Wish| wish.cents)
                .undo(REFUND, |wish| wish.cents),
            ISSUE.with_results(ticket).pivot(),
        ]
    }
}

fn ticket(wish: &Wish, results: &Results) -> Result<Ticket> {
    Ok(Ticket {
        seat: wish.seat.clone(),
        charge: results.of(CHARGE)?,
    })
}
