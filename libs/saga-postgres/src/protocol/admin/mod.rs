//! This module implements `SagaAdminService`, which `tercet saga` and the console call, for any saga.

mod filter;
mod intervene;
mod redact;
mod server;
mod views;

pub use filter::FilterParser;
pub use intervene::{Intervene, Operation, Why, Wish, problem};
pub use server::SagaAdmin;
