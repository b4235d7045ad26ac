//! A participant whose commands have a name and a JSON payload. Each runs through `tercet-participant`: one
//! transaction for the guard, the author's handler and the reply. A handler that calls another system runs after that
//! transaction, in [`attempts`].

mod attempts;
mod commands;
mod decision;
mod dispatch;
pub(crate) mod early;
mod ends;
mod execute;
mod handler;
mod host;
mod in_flight;
mod outside;
mod pace;
mod queue;
pub(crate) mod request;
mod rules;
mod server;
mod store;
mod system;

pub(crate) use commands::Commands;
pub use decision::Decision;
pub use early::Decided;
#[cfg(feature = "testing")]
pub(crate) use handler::AnyHandler;
pub use handler::{Call, Handler, OutsideCall};
pub(crate) use handler::{InTransaction, Named, Returned, State, WithoutTransaction, contained};
pub(crate) use host::Host;
pub use outside::Outside;
pub(crate) use server::Server;
pub(crate) use system::Systems;
