//! The use cases of saga administration.

pub(crate) mod intervene;

pub(crate) use intervene::{Intervene, Operation, OrderEnd};
