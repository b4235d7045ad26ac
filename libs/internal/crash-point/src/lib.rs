//! Named points in a program at which a test can abort the process, as a power failure would: no unwinding, no
//! destructors, no flush.
//!
//! A service that must survive a crash at any line has to be crashed there. Each action that outlives the process (a
//! commit, a call, a message) stands between two points, and a test selects the one at which the process aborts.
//!
//! # Guarantees
//!
//! - `durable("payment.mark", tx.commit())` stands between the points `payment.mark.before` and `payment.mark.after`,
//!   and counts `tercet_db_commits_total{transaction="payment.mark"}`. [`commit`] takes a result, and rolls back
//!   instead if that is an error. [`around`] is for anything that is not a commit.
//! - The whole process aborts. A panic would end one task only, and run destructors.
//! - Without the variables below, a point costs two loads and two branches. Release builds have no points, unless the
//!   feature `enabled` is on.
//!
//! # Example
//!
//! ```rust
//! use tercet_crash_point::{around, durable};
//!
//! async fn refund(pool: &sqlx::PgPool, call_processor: impl Future<Output = ()>) -> Result<(), sqlx::Error> {
//!     around("processor.refund", call_processor).await;
//!     let tx = pool.begin().await?;
//!     // Store the result in `tx` here.
//!     durable("payment.mark", tx.commit()).await?;
//!     Ok(())
//! }
//! ```
//!
//! The environment selects one point per process. It is read once:
//!
//! ```console
//! $ TERCET_CRASH_AT=payment.mark.before   payment-service    # aborts before the first such commit
//! $ TERCET_CRASH_AT=payment.mark.after:3  payment-service    # aborts after the third
//! $ TERCET_STOP_AT=payment.mark.before    payment-service    # stops there until SIGCONT, like a suspended machine
//! $ TERCET_CRASH_AT=list                  payment-service    # never aborts, and prints each point that it passes
//! ```
//!
//! One line on stderr names the point. The process exits with SIGABRT.
//!
//! A test can also crash one thread instead of a process, with `halt_this_thread_after`. `make crash-matrix` crashes
//! Tercet at each of its points.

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
