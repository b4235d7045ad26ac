//! All decisions of the saga, without a database, a network or a clock.

use std::fmt;

use serde::{Deserialize, Serialize};

use self::State::{At, Ended};
use crate::step::Outcome::{self, Refused, Succeeded};
use crate::step::Step::{self, Charge, Invoice, Refund, Release, Reserve, Ship};

pub const FIRST: State = At(Reserve);

/// No saga enters a state twice, so a late reply never fits again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum State {
    /// This step's command is outstanding.
    At(Step),
    Ended(End),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    Confirmed,
    Cancelled,
}

/// Returns the state that follows an outcome, or `None` if the saga stays.
#[expect(clippy::match_same_arms, reason = "one line for each transition")]
pub fn after(step: Step, outcome: Outcome) -> Option<State> {
    Some(match (step, outcome) {
        // Ship is the pivot: once it has succeeded, there is no way back.
        (Reserve, Succeeded) => At(Charge),
        (Charge, Succeeded) => At(Ship),
        (Ship, Succeeded) => At(Invoice),
        (Invoice, Succeeded) => Ended(End::Confirmed),

        // A refusal undoes the steps before it, last first.
        (Reserve, Refused(_)) => Ended(End::Cancelled),
        (Charge, Refused(_)) => At(Release),
        (Ship, Refused(_)) => At(Refund),
        (Refund, Succeeded) => At(Release),
        (Release, Succeeded) => Ended(End::Cancelled),

        // These have no right to refuse. If one does, the saga becomes stuck.
        (Invoice | Refund | Release, Refused(_)) => return None,
    })
}

/// Returns the step's undo. A step without an outcome may have run, so giving it up
/// begins with that undo. A step that has none is never given up.
pub fn undo_of(step: Step) -> Option<Step> {
    match step {
        Reserve => Some(Release),
        Charge => Some(Refund),
        Ship | Invoice | Refund | Release => None,
    }
}

impl State {
    /// Reads a stored state. It is `None` for a step that this program lacks.
    pub fn parse(name: &str) -> Option<Self> {
        serde_json::from_value(name.into()).ok()
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
