//! Gets a connection also while the server refuses new ones.

use std::time::Duration;

use futures::{FutureExt as _, StreamExt as _, stream::FuturesUnordered};
use sqlx::{PgPool, Postgres, pool::PoolConnection};
use tokio::time::timeout;

/// A server that accepts a connection usually needs far less time.
const CONNECTS_WITHIN: Duration = Duration::from_millis(300);
const LOOK_EVERY: Duration = Duration::from_millis(10);

type Acquired = sqlx::Result<PoolConnection<Postgres>>;

/// Returns a connection of `pool`, and takes one that becomes idle if no new one can be opened.
///
/// If no connection is idle, `PgPool::acquire` opens one. At the server's connection limit it repeats that until its
/// timeout, and ignores the connections that other callers return meanwhile.
pub async fn acquire(pool: &PgPool) -> Acquired {
    or_idle(pool.acquire(), pool).await.0
}

/// Awaits `preferred`, or if that is slow, an idle connection of `pool`. The second value is true for the first case.
pub(crate) async fn or_idle(
    preferred: impl Future<Output = Acquired> + Send + 'static,
    pool: &PgPool,
) -> (Acquired, bool) {
    let mut preferred = Box::pin(preferred);
    if let Ok(result) = timeout(CONNECTS_WITHIN, &mut preferred).await {
        return (result, true);
    }
    let mut attempts = FuturesUnordered::new();
    attempts.push(preferred.map(|result| (result, true)).boxed());
    loop {
        if pool.num_idle() > 0 {
            attempts.push(pool.acquire().map(|result| (result, false)).boxed());
        }
        if let Ok(Some(first)) = timeout(LOOK_EVERY, attempts.next()).await {
            // The others go on, so that a pool whose server is only distant still grows.
            #[expect(clippy::disallowed_methods, reason = "the pool's timeout ends it")]
            tokio::spawn(attempts.for_each(|_unneeded| async {}));
            return first;
        }
    }
}
