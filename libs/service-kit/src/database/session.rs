//! Adapts to what the administrator has set for the role and the database.

use sqlx::postgres::PgConnectOptions;
use tercet_statements::BatchPool;
use tokio::time::timeout;

use super::{CONNECT_TIMEOUT, Error, address, connect_once, disconnect};

/// Beside the pool: 4 of the outbox relay, 3 of the inbox and 2 of the health check.
const OTHER_CONNECTIONS: u32 = 9;
/// Those of a service's [`BatchPool`]s, which only a pool that is large enough gets.
const BATCH_CONNECTIONS: u32 = 4;
const POOL_SIZE_MIN: u32 = 2;
const SETTINGS: &str = "SELECT current_setting('default_transaction_isolation') = 'read committed',
           least(nullif(rolconnlimit, -1), nullif(datconnlimit, -1))
      FROM pg_roles, pg_database WHERE rolname = session_user AND datname = current_database()";

pub(super) struct Session {
    pub(super) options: PgConnectOptions,
    connection_limit: Option<u32>,
}

/// Connects, and returns options with which transactions are READ COMMITTED: after an insert has waited for a
/// conflicting row, the next statement must see that row.
pub(super) async fn negotiate(mut options: PgConnectOptions) -> Result<Session, Error> {
    let (is_read_committed, limit) = read_settings(&options).await?;
    // Only if needed: connection poolers refuse or ignore this option.
    if !is_read_committed {
        options = options.options([("default_transaction_isolation", "read committed")]);
        if !read_settings(&options).await?.0 {
            let reason = "the isolation level cannot be set through a connection pooler; \
                run ALTER ROLE … SET default_transaction_isolation = 'read committed'";
            return Err(Error::Refused {
                address: address(&options),
                reason: reason.to_owned(),
            });
        }
    }
    Ok(Session {
        options,
        connection_limit: limit.map(i32::unsigned_abs),
    })
}

async fn read_settings(options: &PgConnectOptions) -> Result<(bool, Option<i32>), Error> {
    let mut connection = connect_once(options).await?;
    let read = timeout(CONNECT_TIMEOUT, async {
        let settings = sqlx::query_as(SETTINGS).fetch_one(&mut connection).await;
        disconnect(connection).await;
        settings
    });
    let settings = read
        .await
        .unwrap_or_else(|elapsed| Err(sqlx::Error::Io(elapsed.into())));
    settings.map_err(|source| Error::Connect {
        address: address(options),
        source,
    })
}

impl Session {
    /// A larger pool would take the connections that the outbox relay needs.
    pub(super) fn pool_size(&self, wanted: u32) -> u32 {
        let Some(limit) = self.connection_limit else {
            return wanted;
        };
        let pool_size = largest_pool(limit).min(wanted);
        if pool_size < wanted {
            let needed = connections(wanted);
            tracing::warn!(
                limit,
                needed,
                pool_size,
                "pool reduced to fit the CONNECTION LIMIT of the role or database"
            );
        }
        pool_size
    }
}

/// All connections of a service whose pool has this size.
fn connections(pool_size: u32) -> u32 {
    let has_batch_pools = pool_size >= BatchPool::POOL_SIZE_MIN;
    let for_batches = if has_batch_pools {
        BATCH_CONNECTIONS
    } else {
        0
    };
    pool_size.saturating_add(OTHER_CONNECTIONS + for_batches)
}

fn largest_pool(limit: u32) -> u32 {
    let room = limit.saturating_sub(OTHER_CONNECTIONS);
    let with_batch_pools = room.saturating_sub(BATCH_CONNECTIONS);
    let without = room.min(BatchPool::POOL_SIZE_MIN - 1);
    with_batch_pools.max(without).max(POOL_SIZE_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pool_is_the_largest_that_fits_the_limit() {
        for limit in connections(POOL_SIZE_MIN)..100 {
            let size = largest_pool(limit);
            assert!(connections(size) <= limit, "{limit}");
            assert!(connections(size + 1) > limit, "{limit}");
        }
    }
}
