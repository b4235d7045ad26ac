//! Names of earlier releases.

use sqlx::{Postgres, Transaction};

/// The former name of [`commit`](crate::commit).
#[deprecated(since = "0.1.1", note = "renamed to `commit`")]
pub async fn close<T, E: From<sqlx::Error>>(
    name: &'static str,
    tx: Transaction<'_, Postgres>,
    result: Result<T, E>,
) -> Result<T, E> {
    crate::commit(name, tx, result).await
}

/// Moved to the crate `tercet-work`.
pub mod work {
    pub use tercet_work::{
        Board, Entry, Loop, call_failed, inherit, polled, sqlstate, write_failed, wrote,
    };
}
