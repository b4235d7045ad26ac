//! `OrderService`: converts requests, calls the app, converts responses and errors.

mod after_sale;
pub(crate) mod convert;
mod ownership;
mod server;
pub(crate) mod status;
pub(crate) mod view;

pub use server::Orders;

pub use crate::layers::compat::grpc::*;
pub use crate::layers::operations::{bulk_jobs::grpc::BulkJobs, dead_letters::grpc::InboxAdmin};
