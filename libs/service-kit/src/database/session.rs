//! Adapts to what the administrator has set for the role and the database.

use sqlx::postgres::PgConnectOptions;
use tercet_statements::{BatchPool, is_option_refused, solo::Isolation};
use tokio::time::timeout;

use super::{CONNECT_TIMEOUT, Error, address, connect_once, disconnect};

/// Beside the pool: 4 of the outbox relay, 3 of the inbox and 2 of the health check.
const OTHER_CONNECTIONS: u32 = 9;
/// Those of a service's [`BatchPool`]s, which only a pool that is large enough gets.
const BATCH_CONNECTIONS: u32 = 4;
const POOL_SIZE_MIN: u32 = 2;
const REQUIRED: [(&str, &str); 2] = [
    // After an insert has waited for a conflicting row, the next statement must see that row.
    ("default_transaction_isolation", "read committed"),
    // Each session parses the bodies of functions again, and some have backslashes.
    ("standard_conforming_strings", "on"),
];
const SETTINGS: &str = "SELECT ARRAY(SELECT current_setting(unnest($1::text[]))),
           least(nullif(rolconnlimit, -1), nullif(datconnlimit, -1))
      FROM pg_roles, pg_database WHERE rolname = session_user AND datname = current_database()";

pub(super) struct Session {
    pub(super) options: PgConnectOptions,
    /// The default that other clients get.
    pub(super) isolation: Isolation,
    connection_limit: Option<u32>,
}

/// Connects, and returns options with which sessions have the [`REQUIRED`] settings.
pub(super) async fn negotiate(mut options: PgConnectOptions) -> Result<Session, Error> {
    let (values, limit) = read_settings(&options).await?;
    let isolation = values.first().and_then(|it| Isolation::from_name(it));
    // Only if needed: connection poolers refuse or ignore this option.
    if missing(&values).next().is_some() {
        options = options.options(missing(&values));
        let values = match read_settings(&options).await {
            Err(Error::Connect { source, .. }) if is_option_refused(&source) => values,
            other => other?.0,
        };
        if let Some((name, value)) = missing(&values).next() {
            let reason = format!(
                "a required setting cannot be set through a connection pooler; run ALTER ROLE … SET {name} = '{value}', \
                 for a role that no other program uses"
            );
            return Err(Error::Refused {
                address: address(&options),
                reason,
            });
        }
    }
    Ok(Session {
        options,
        isolation: isolation.unwrap_or(Isolation::ReadCommitted),
        connection_limit: limit.map(i32::unsigned_abs),
    })
}

fn missing(values: &[String]) -> impl Iterator<Item = (&'static str, &'static str)> {
    let settings = REQUIRED.into_iter().zip(values);
    settings.filter_map(|(required, value)| (required.1 != value).then_some(required))
}

async fn read_settings(options: &PgConnectOptions) -> Result<(Vec<String>, Option<i32>), Error> {
    let mut connection = connect_once(options).await?;
    let read = timeout(CONNECT_TIMEOUT, async {
        let select = sqlx::query_as(SETTINGS).bind(REQUIRED.map(|(name, _)| name));
        let settings = select.fetch_one(&mut connection).await;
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
