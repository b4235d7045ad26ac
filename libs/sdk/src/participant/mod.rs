//! A participant whose commands have a name and a JSON payload. Each runs through `tercet-participant`: one
//! transaction for the guard, the author's handler and the reply.

mod execute;
mod handler;
mod server;

pub use execute::Decision;
pub(crate) use execute::Named;
pub(crate) use handler::Typed;
pub use handler::{Call, Handler};
pub(crate) use server::Commands;
