//! The gRPC API: converts messages to domain types and back, and errors to statuses.

mod convert;
mod server;
mod status;

// An order's path ends here. The other subjects have folders.
mod back_office {
    pub(super) mod stock_batch;
}

pub(crate) use back_office::stock_batch::StockBatch;
pub(crate) use server::Server;
