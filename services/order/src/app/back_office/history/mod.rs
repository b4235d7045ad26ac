//! Builds and reads the order history.

mod project;
mod read;

pub(crate) use project::HistoryProjector;
