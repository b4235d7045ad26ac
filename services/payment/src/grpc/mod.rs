//! The gRPC API: requests, responses, and errors with machine-readable details.

mod convert;
mod server;
mod status;

// An order's path ends here. The other subjects have folders.
mod back_office {
    pub(super) mod admin;
}

pub(crate) use server::Server;
