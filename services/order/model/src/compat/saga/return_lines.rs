//! Take a part of a confirmed order back: refund its share, then return its stock. If the card processor refuses the
//! refund, nothing has changed.

use serde::{Deserialize, Serialize};
use tercet_saga::{Failure, Saga, Step, Verdict};

use super::{
    about::{About, OrderSaga},
    cancel_order::{self, ConfirmedOrder},
};
use crate::{
    Service,
    domain::{Return, Units},
};

pub use crate::saga::steps::{FINISH_RETURN, REFUND_RETURN, RESTOCK_LINES};

// === parameters ===

/// The data of every command. The return's id is the saga's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Returning {
    pub order: ConfirmedOrder,
    pub lines: Units,
    pub is_unsellable: bool,
    /// The share, and after the refund what it has sent.
    pub amount_minor: i64,
}

impl Returning {
    pub fn new(order: ConfirmedOrder, taken: &Return) -> Self {
        Self {
            order,
            lines: taken.lines.clone(),
            is_unsellable: taken.is_unsellable,
            amount_minor: taken.amount_minor,
        }
    }
}

/// Commands to payment-service and inventory-service.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Command {
    RefundReturn(Returning),
    RestockLines(Returning),
}

/// Their outcomes.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Reply {
    /// In minor units.
    Refunded(i64),
    /// The refund is delayed or refused.
    Common(cancel_order::Reply),
    Restocked,
}

/// Ends the return in the order's row: with the refunded minor units, or with the reason for a refusal.
pub type Local = Result<i64, String>;

#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ReturnLines;

// === definition ===

impl Saga for ReturnLines {
    const NAME: &'static str = "return-lines";
    const LONG_WAITS: &'static [&'static str] = &[crate::saga::REFUND_PENDING];
    type Data = Returning;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::pivot(REFUND_RETURN, refund_return),
            Step::retriable(RESTOCK_LINES, restock_lines),
            Step::retriable_local(FINISH_RETURN, |it: &Returning| Ok(it.amount_minor)),
        ]
    }

    fn learn(data: &mut Returning, reply: &Reply) {
        if let Reply::Refunded(minor) = reply {
            data.amount_minor = *minor;
        }
    }

    fn compensated(_: &Returning, failure: &Failure) -> Option<Local> {
        Some(Err(failure.reason.clone()))
    }
}

impl OrderSaga for ReturnLines {
    const ABOUT: &'static [About] = &[
        About::new(REFUND_RETURN, Service::Payment),
        About::new(RESTOCK_LINES, Service::Inventory),
        About::new(FINISH_RETURN, Service::Order),
    ];
}

// === steps ===

fn refund_return(it: &Returning) -> Command {
    Command::RefundReturn(it.clone())
}

fn restock_lines(it: &Returning) -> Command {
    Command::RestockLines(it.clone())
}

// === replies ===

impl tercet_saga::Reply for Reply {
    fn verdict(&self) -> Verdict {
        match self {
            Self::Refunded(_) | Self::Restocked => Verdict::Succeeded,
            Self::Common(reply) => reply.verdict(),
        }
    }
}
