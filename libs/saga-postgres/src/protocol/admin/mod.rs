//! `SagaAdminService` for any saga: what `tercet saga` and the console call.

mod compat;
mod filter;
mod intervene;
mod redact;
mod server;
mod views;

pub use filter::FilterParser;
pub use intervene::{Intervene, Operation, Why, Wish, problem};
pub use server::SagaAdmin;
