//! The saga's steps. Those that can be undone come first, then the pivot, which cannot.

use serde::{Deserialize, Serialize};
use tercet_sdk::{Result, Results, Saga, Step, saga};

use crate::venue::{CHARGE, HOLD, ISSUE, Ticket};

/// The saga's data, from which its commands are made. It is saved with the saga.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Wish {
    pub seat: String,
    pub cents: i64,
}

pub struct Booking;

impl Saga for Booking {
    saga!(name = "booking", data = Wish);

    fn steps() -> Vec<Step<Self>> {
        vec![
            HOLD.with(|wish: &Wish| wish.seat.clone()).undoable(),
            CHARGE.with(|wish: &Wish| wish.cents).undoable(),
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
