//! SQL, as functions over the caller's connection: the use case owns the transaction.

mod error;
pub(crate) mod gateway_attempts;
pub(crate) mod payments;
pub(crate) mod refunds;
pub(crate) mod waits;

// An order's path ends here. The other subjects have folders.
pub(crate) mod disputes;
pub(crate) mod holds;
pub(crate) mod back_office {
    pub(crate) mod admin;
    pub(crate) mod operator_actions;
}

pub(crate) use error::StoreError;

/// One column of `rows`, for `unnest`.
fn column<'a, T, V>(rows: &'a [T], value: impl Fn(&'a T) -> V) -> Vec<V> {
    rows.iter().map(value).collect()
}
