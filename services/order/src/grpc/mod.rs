//! gRPC services: convert requests, call the app, convert responses and errors.

mod admin;
mod convert;
mod history;
mod inbox_admin;
mod intervene;
mod ownership;
mod server;
mod status;

pub use admin::SagaAdmin;
pub(crate) use history::OrderHistory;
pub use inbox_admin::InboxAdmin;
pub use server::Orders;
