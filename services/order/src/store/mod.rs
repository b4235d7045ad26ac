//! SQL, one file per table. Functions take a connection, because the caller owns the transaction.

pub(crate) mod activity;
pub(crate) mod admin;
pub(crate) mod bulk_items;
pub(crate) mod bulk_jobs;
mod error;
pub(crate) mod history;
pub mod orders;
pub mod products;

pub use error::{BoxError, StoreError};
pub use orders::{Progress, Revision, TrackedOrder};
