//! The events that this service publishes.

pub(crate) mod after_sale;
pub mod events;

pub use crate::layers::compat::messaging::*;
