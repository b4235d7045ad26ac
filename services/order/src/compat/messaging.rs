//! The events that this service publishes.

#![allow(deprecated, reason = "the former type keeps working")]

use tercet_order_model::Service;

/// The names of the Kafka topics.
#[deprecated(since = "0.1.1", note = "use `tercet_order_model::Service::topic`")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topics {
    pub order: String,
    pub payment: String,
    pub inventory: String,
}

impl Topics {
    /// `{prefix}.order.events.v1` and so on.
    pub fn new(prefix: &str) -> Self {
        Self {
            order: Service::Order.topic(prefix),
            payment: Service::Payment.topic(prefix),
            inventory: Service::Inventory.topic(prefix),
        }
    }

    /// The topics of payment-service and inventory-service.
    pub fn outcomes(&self) -> Vec<String> {
        vec![self.payment.clone(), self.inventory.clone()]
    }
}

/// Moved to `saga::Outcomes`.
#[deprecated(since = "0.1.1", note = "moved to `saga::Outcomes`")]
pub type Outcomes = super::saga::Outcomes;

pub mod events {
    use tercet_outbox::NewEvent;

    use crate::{
        compat::order::{CancelReason, Order, saved},
        layers::outbox::events as live,
    };

    pub fn placed(order: &Order, topic: &str) -> Result<NewEvent, serde_json::Error> {
        live::placed(&saved(order), topic)
    }

    pub fn confirmed(order: &Order, topic: &str) -> Result<NewEvent, serde_json::Error> {
        live::confirmed(&saved(order), topic)
    }

    pub fn cancelling(order: &Order, topic: &str) -> Result<NewEvent, serde_json::Error> {
        live::cancelling(&saved(order), topic)
    }

    pub fn cancel_refused(
        order: &Order,
        reason: String,
        topic: &str,
    ) -> Result<NewEvent, serde_json::Error> {
        live::cancel_refused(&saved(order), reason, topic)
    }

    pub fn cancelled(
        order: &Order,
        reason: &CancelReason,
        topic: &str,
    ) -> Result<NewEvent, serde_json::Error> {
        live::cancelled(&saved(order), reason, topic)
    }

    /// A refund failed for this `reason`, or, without one, the customer has its money.
    pub fn refund_failure(
        order: &Order,
        reason: Option<String>,
        topic: &str,
    ) -> Result<NewEvent, serde_json::Error> {
        let mut order = saved(order);
        order.refund_failure = reason;
        live::refund_failure(&order, uuid::Uuid::now_v7(), topic)
    }
}
