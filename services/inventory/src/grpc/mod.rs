//! The gRPC API: converts messages to domain types and back, and errors to statuses.

mod convert;
mod server;
mod status;
mod stock_batch;

pub(crate) use server::Server;
pub(crate) use stock_batch::StockBatch;
