//! The outbox publishes an event if and only if the change that it reports has committed.
//!
//! [`events`] builds each event. A handler returns it as its command's *outcome*, and the sweeper publishes an expiry.
//! Either way, the transaction that changes the stock inserts it into the table `outbox_events`.
//! The relay of `tercet-outbox` sends the row to Kafka after the commit, and again after a crash if it must.

pub(crate) mod events;

/// The `source` of this service's events, as `CloudEvents` defines it.
pub(crate) const SOURCE: &str = "//tercet/inventory";
