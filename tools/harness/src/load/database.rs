//! PostgreSQL's own counters.

use anyhow::Context as _;
use serde::Serialize;
use sqlx::{Connection as _, PgConnection, Row as _};
use tercet_client::service::Service;

use super::round::rate;
use crate::system::System;

/// An order's cost on the database server, in all databases.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[cfg_attr(test, derive(Default))]
pub struct Writes {
    /// Statements, including BEGIN and COMMIT: each is one round trip. `None` if they are not counted.
    pub round_trips: Option<f64>,
    /// Transactions that wrote something, including those of the outbox relays.
    pub transactions: f64,
    /// WAL flushes to the disk. Concurrent commits share one. `None` if the server does not report them.
    pub flushes: Option<f64>,
    /// Bytes of WAL.
    pub wal_bytes: f64,
}

/// The counters at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Counters {
    round_trips: Option<i64>,
    transactions: i64,
    flushes: Option<i64>,
    wal_bytes: i64,
}

/// Through JSON, because newer servers have no column `wal_sync`.
const COUNTERS: &str = "
    SELECT pg_snapshot_xmax(pg_current_snapshot())::text::bigint AS transactions,
           (SELECT (to_jsonb(wal) ->> 'wal_sync')::bigint FROM pg_stat_wal AS wal) AS flushes,
           pg_wal_lsn_diff(pg_current_wal_insert_lsn(), '0/0')::bigint AS wal_bytes";

impl Counters {
    pub(super) async fn read(system: &System) -> anyhow::Result<Self> {
        let url = &system.stack.options().postgres_url;
        let mut server = PgConnection::connect(url).await?;
        let row = sqlx::query(COUNTERS).fetch_one(&mut server).await;
        let row = row.context("cannot read PostgreSQL's counters")?;
        let counters = Self {
            round_trips: match system.servers.postgres_pid() {
                Some(_private) => round_trips(&mut server).await,
                None => None,
            },
            transactions: row.try_get("transactions")?,
            flushes: row.try_get("flushes")?,
            wal_bytes: row.try_get("wal_bytes")?,
        };
        server.close().await?;
        Ok(counters)
    }

    /// The cost of each of `orders` orders since `before`.
    pub(super) fn since(&self, before: &Self, orders: usize) -> Writes {
        let each = |after: i64, before: i64| 1.0 / rate(orders, as_f64(after - before));
        let optional = |after: Option<i64>, before: Option<i64>| Some(each(after?, before?));
        Writes {
            round_trips: optional(self.round_trips, before.round_trips),
            transactions: each(self.transactions, before.transactions),
            flushes: optional(self.flushes, before.flushes),
            wal_bytes: each(self.wal_bytes, before.wal_bytes),
        }
    }
}

/// The size of the services' databases, with indexes and dead rows.
pub(super) async fn stored_bytes(system: &System) -> anyhow::Result<f64> {
    let mut server = PgConnection::connect(&system.stack.options().postgres_url).await?;
    let names = Service::ALL.map(|it| system.stack.databases()[it].name.as_str());
    let size = "SELECT sum(pg_database_size(name))::float8 FROM unnest($1::text[]) AS name";
    let size = sqlx::query_scalar(size).bind(names);
    Ok(size.fetch_one(&mut server).await?)
}

/// A private server counts them if `pg_stat_statements` is installed.
async fn round_trips(server: &mut PgConnection) -> Option<i64> {
    let create = "CREATE EXTENSION IF NOT EXISTS pg_stat_statements";
    sqlx::query(create).execute(&mut *server).await.ok()?;
    let calls = "SELECT sum(calls)::bigint FROM pg_stat_statements";
    sqlx::query_scalar(calls).fetch_one(server).await.ok()
}

#[expect(clippy::cast_precision_loss, reason = "far below 2^53")]
fn as_f64(count: i64) -> f64 {
    count as f64
}
