//! gRPC services: convert requests, call the app, convert responses and errors.

mod admin;
mod convert;
mod inbox_admin;
mod intervene;
mod ownership;
mod server;
mod status;

pub use admin::SagaAdmin;
pub use inbox_admin::InboxAdmin;
pub use server::Orders;
