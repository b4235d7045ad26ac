//! The use cases of saga administration.

pub(crate) mod intervene;

pub use intervene::{Intervene, Operation, OrderEnd};
