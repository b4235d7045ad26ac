//! What a saga's row stores of its order, and what a saga changes in the order's row.
//!
//! The data is saved before the first command is sent, and has all that the commands and their undos need. So an undo
//! needs nothing from the reply of a step that may never have answered. An older instance may continue the saga, and
//! a newer one may find an older row: never rename a field in the JSON, and give a new one a default.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tercet_order_model::saga::{StepInfo, budgets};
use tercet_saga::{Saga, Step};

use crate::domain::{
    CancelReason, Currency, Order, OrderId, PaymentId, PaymentMethod, ReservationId, Return, Sku,
    Units,
};

/// What every saga knows of its order. It is all the data of the one that cancels.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Purchase {
    pub(crate) order_id: OrderId,
    pub(crate) payment_id: PaymentId,
    pub(crate) reservation_id: ReservationId,
    #[serde(rename = "total_minor")]
    pub(crate) card_minor: i64,
    pub(crate) currency: Currency,
}

/// The data of the saga that places an order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Placing {
    #[serde(flatten)]
    pub(crate) order: Purchase,
    /// SKU and quantity. They are pairs because the saga's row limits the size of the data.
    pub(crate) lines: Vec<(Sku, i64)>,
    #[serde(rename = "hold_ttl_seconds")]
    pub(crate) reservation_ttl_seconds: u32,
    pub(crate) payment_method: PaymentMethod,
    /// Empty if there is none, like the next.
    #[serde(default)]
    pub(crate) reference: String,
    #[serde(default)]
    pub(crate) return_url: String,
    #[serde(default = "default_challenge_seconds")]
    pub(crate) challenge_seconds: u32,
    /// It only chooses the kind of a new saga. An older instance does not store it, so no step may read it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) customer_present: bool,
}

/// The data of the saga that takes goods back. The return's id is the saga's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Returning {
    pub(crate) order: Purchase,
    pub(crate) lines: Units,
    pub(crate) is_unsellable: bool,
    /// What it is to refund, and after the refund what it has sent.
    pub(crate) amount_minor: i64,
    /// After the refund: what became a debt instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) owed_minor: Option<i64>,
}

/// How long the parts of a new order may take.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lifetimes {
    pub(crate) reservation_seconds: u32,
    pub(crate) challenge_seconds: u32,
}

/// A change of the order's row. It is made in the transaction that advances the saga.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Local {
    ConfirmOrder,
    CancelOrder(CancelReason),
    MarkCancelling,
    /// Undoes `MarkCancelling`.
    MarkConfirmed,
    /// Publishes why the order was not cancelled.
    PublishRefusal {
        reason: String,
    },
    MarkCancelled,
    CompleteReturn {
        refunded_minor: i64,
        owed_minor: i64,
    },
    RefuseReturn {
        reason: String,
    },
}

/// What a reply is checked against.
pub(crate) trait SagaData {
    fn purchase(&self) -> Purchase;

    /// For how long its stock is to be reserved, if it reserves any.
    fn reservation_ttl(&self) -> Option<Duration> {
        None
    }
}

impl SagaData for Purchase {
    fn purchase(&self) -> Purchase {
        *self
    }
}

impl SagaData for Placing {
    fn purchase(&self) -> Purchase {
        self.order
    }

    fn reservation_ttl(&self) -> Option<Duration> {
        Some(Duration::from_secs(self.reservation_ttl_seconds.into()))
    }
}

impl SagaData for Returning {
    fn purchase(&self) -> Purchase {
        self.order
    }
}

impl From<&Order> for Purchase {
    fn from(order: &Order) -> Self {
        Self {
            order_id: order.id,
            payment_id: order.payment_id,
            reservation_id: order.reservation_id,
            card_minor: order.card_minor(),
            currency: order.currency,
        }
    }
}

impl Placing {
    pub(crate) fn new(order: &Order, return_url: &str, lifetimes: Lifetimes) -> Self {
        let lines = order.lines.iter();
        let mut reservation_ttl_seconds = lifetimes.reservation_seconds;
        if order.customer_present && order.card_minor() > 0 {
            // The reservation outlasts the wait for the customer.
            reservation_ttl_seconds += lifetimes.challenge_seconds;
        }
        Self {
            order: order.into(),
            lines: lines
                .map(|line| (line.sku.clone(), line.quantity))
                .collect(),
            reservation_ttl_seconds,
            payment_method: order.payment_method.clone(),
            reference: order.reference.clone(),
            return_url: return_url.to_owned(),
            challenge_seconds: lifetimes.challenge_seconds,
            customer_present: order.customer_present,
        }
    }
}

impl Returning {
    pub(crate) fn new(order: &Order, taken: &Return) -> Self {
        Self {
            order: order.into(),
            lines: taken.lines.clone(),
            is_unsellable: taken.is_unsellable,
            amount_minor: taken.amount_minor,
            owed_minor: None,
        }
    }
}

/// Those of `steps` that this kind of saga has in this version. A free one has none of payment-service, and an older
/// one lacks those that were added since.
pub(crate) fn steps_in<S: Saga>(kind: &str, version: u32, mut steps: Vec<Step<S>>) -> Vec<Step<S>> {
    steps.retain(|step| StepInfo::of_saga(kind, version).any(|known| known.name == step.name()));
    steps
}

fn default_challenge_seconds() -> u32 {
    budgets::CHALLENGE.default_seconds
}
