//! The inventory service's states and rows, its lookup of ids and its rules for archiving. The service and the tools
//! both use them.

pub mod audit;
mod model;
pub mod recovery;
pub mod rows;
mod state;
mod trials;

pub use model::MODEL;
pub use state::{State, UnknownState};
