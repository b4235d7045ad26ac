//! The events that this service publishes.

pub(crate) mod events;

// An order's path ends here. The other subjects have folders.
pub(crate) mod after_sale;
