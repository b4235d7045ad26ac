#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod halt;
mod trigger;

use std::sync::LazyLock;

pub use halt::halt_this_thread_after;
use opentelemetry::{KeyValue, global, metrics::Counter};
use sqlx::{Postgres, Transaction};
use trigger::Side;
pub use trigger::{STOP_VARIABLE, VARIABLE};

static COMMITS: LazyLock<Counter<u64>> = LazyLock::new(|| {
    global::meter("tercet-crash-point")
        .u64_counter("tercet.db.commits")
        .with_description(
            "Committed write transactions by name, including those that changed nothing",
        )
        .build()
});

/// Awaits a commit, or a single statement outside a transaction. All of them go through here, so that a test can
/// abort the process before and after each.
///
/// If it succeeds, it is counted in `tercet_db_commits_total{transaction}`.
///
/// # Errors
/// Those of `write`.
pub async fn durable<T, E>(
    name: &'static str,
    write: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let result = around(name, write).await?;
    COMMITS.add(1, &[KeyValue::new("transaction", name)]);
    Ok(result)
}

/// Commits the transaction as [`durable`] does if `result` is `Ok`. Rolls it back if not.
///
/// The rollback is awaited. A transaction that is only dropped keeps its locks until a background task has
/// rolled it back.
///
/// # Errors
/// That of `result`, or the commit's.
pub async fn commit<T, E: From<sqlx::Error>>(
    name: &'static str,
    tx: Transaction<'_, Postgres>,
    result: Result<T, E>,
) -> Result<T, E> {
    if result.is_ok() {
        durable(name, tx.commit()).await?;
    } else if let Err(error) = tx.rollback().await {
        tracing::debug!(%error, "rollback failed; PostgreSQL rolls back when the session ends");
    }
    result
}

/// Awaits an action that other processes can observe, such as a call or a message.
pub async fn around<T>(name: &'static str, action: impl Future<Output = T>) -> T {
    reached(name, Side::Before);
    halt::wait_if_halted().await;
    let result = action.await;
    halt::passed(name);
    halt::wait_if_halted().await;
    reached(name, Side::After);
    result
}

/// [`around`] for an action that blocks.
pub fn around_blocking<T>(name: &'static str, action: impl FnOnce() -> T) -> T {
    reached(name, Side::Before);
    let result = action();
    reached(name, Side::After);
    result
}

#[inline]
fn reached(name: &'static str, side: Side) {
    if cfg!(any(debug_assertions, feature = "enabled")) {
        trigger::reached(name, side);
    }
}
