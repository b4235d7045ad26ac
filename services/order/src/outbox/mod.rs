//! The outbox publishes an event if and only if the change that it reports has committed.
//!
//! [`events`] builds each event. The transaction that changes the order inserts it into the table `outbox_events`, in
//! `app/place_order.rs` and `saga/local_steps.rs`. A saga's commands are no events: they wait in the saga's row.
//! The relay of `tercet-outbox` sends the row to Kafka after the commit, and again after a crash if it must.

pub(crate) mod events;

// An order's path ends here. The other subjects have folders.
pub(crate) mod after_sale;

/// The `source` of this service's events, as `CloudEvents` defines it.
pub(crate) const SOURCE: &str = "//tercet/order";
