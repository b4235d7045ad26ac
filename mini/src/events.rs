//! The events of an order. Their writer and their readers share these types, so the
//! compiler finds every use of a field.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::outbox::Event;

#[derive(Debug, Clone, Copy)]
pub enum OrderEvent {
    Placed,
    Confirmed,
    Cancelled,
}

/// The payload of each. Topics and rows still have the old JSON after a change. So
/// a new field needs `#[serde(default)]`, and a renamed one `#[serde(rename)]`.
#[derive(Debug, Serialize, Deserialize)]
pub struct OrderDetails {
    pub customer: String,
    pub product: String,
    pub quantity: i64,
    pub cents: i64,
}

impl OrderEvent {
    /// Returns the name that the event has on the topic.
    pub fn name(self) -> &'static str {
        match self {
            Self::Placed => "OrderPlaced",
            Self::Confirmed => "OrderConfirmed",
            Self::Cancelled => "OrderCancelled",
        }
    }

    /// Returns the payload of `event`, or `None` if that is of another kind.
    pub fn read(self, event: &Event) -> Result<Option<OrderDetails>> {
        let is_own = event.name == self.name();
        let details = is_own.then(|| OrderDetails::deserialize(&event.payload));
        Ok(details.transpose()?)
    }
}
