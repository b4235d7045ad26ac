//! SQL, one file per table. Functions take a connection, because the caller owns the transaction.

pub(crate) mod orders;
pub(crate) mod products;

// An order's path ends here. The other subjects have folders.
pub(crate) mod back_office {
    pub(crate) mod activity;
    pub(crate) mod admin;
    pub(crate) mod bulk_items;
    pub(crate) mod bulk_jobs;
    pub(crate) mod catalogue;
    pub(crate) mod history;
    pub(crate) mod reports;
    pub(crate) mod unshipped;
    pub(crate) mod webhooks;
}

/// The connections beside the pool, for placing orders and for the sagas each. One batch runs at a time, but the
/// next one starts while the connection of the last is still being returned.
pub(crate) const BATCH_CONNECTIONS: u32 = 2;
