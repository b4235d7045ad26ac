//! The events that this service publishes.

pub(crate) mod after_sale;
pub(crate) mod events;
