//! The outbox publishes an event if and only if the change that it reports has committed.
//!
//! [`events`] builds each event. The transaction that changes the payment inserts it into the table `outbox_events`,
//! mostly in `app/transition.rs`. An event that answers a saga's command is that command's *outcome*.
//! The relay of `tercet-outbox` sends the row to Kafka after the commit, and again after a crash if it must.

pub(crate) mod events;

/// The `source` of this service's events, as `CloudEvents` defines it.
pub(crate) const SOURCE: &str = "//tercet/payment";
