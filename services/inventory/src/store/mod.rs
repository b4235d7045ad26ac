//! SQL, as functions over the caller's connection: the use case owns the transaction.

mod error;
pub(crate) mod reservations;
pub(crate) mod shards;

// An order's path ends here. The other subjects have folders.
pub(crate) mod back_office {
    pub(crate) mod admin;
    pub(crate) mod counts;
    pub(crate) mod stock;
}

pub(crate) use error::StoreError;
