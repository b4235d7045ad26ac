//! A digest of all rows in the databases: equal digests mean equal rows.

use std::collections::BTreeMap;

use sqlx::{AssertSqlSafe, PgPool};

use crate::fixture::DatabasePools;

/// Leases and counters of the relays and the consumer, and the read model. They change independently of any request.
const OWN: [&str; 7] = [
    "installation_server",
    "order_history",
    "order_history_reader",
    "outbox_partitions",
    "outbox_relays",
    "inbox_partitions",
    "inbox_attempts",
];

/// Row count and hash of every table of every service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Digest(BTreeMap<String, (i64, String)>);

impl Digest {
    pub(crate) async fn of(pools: &DatabasePools) -> Self {
        let mut tables = BTreeMap::new();
        for (service, pool) in pools.iter() {
            for (table, rows, hash) in digest(pool).await {
                tables.insert(format!("{service}.{table}"), (rows, hash));
            }
        }
        Self(tables)
    }

    /// Which tables differ, and by how many rows.
    pub(crate) fn changes(&self, after: &Self) -> Vec<String> {
        assert!(self.0.keys().eq(after.0.keys()), "the same tables");
        let differing = self.0.iter().zip(after.0.values());
        differing
            .filter(|((_, before), after)| before != after)
            .map(|((table, before), after)| format!("{table}: {} → {} rows", before.0, after.0))
            .collect()
    }
}

async fn digest(pool: &PgPool) -> Vec<(String, i64, String)> {
    let tables: Vec<String> = sqlx::query_scalar(
        "SELECT tablename::text FROM pg_tables
          WHERE schemaname = 'public' AND tablename <> ALL($1) ORDER BY 1",
    )
    .bind(OWN.as_slice())
    .fetch_all(pool)
    .await
    .unwrap();
    assert!(tables.len() > 3, "{tables:?}");
    let pools: Vec<String> = tables
        .iter()
        .map(|table| {
            format!(
                "SELECT '{table}', count(*),
                        md5(coalesce(string_agg(md5(t::text), '' ORDER BY md5(t::text)), ''))
                   FROM \"{table}\" t"
            )
        })
        .collect();
    sqlx::query_as(AssertSqlSafe(pools.join(" UNION ALL ")))
        .fetch_all(pool)
        .await
        .unwrap()
}
