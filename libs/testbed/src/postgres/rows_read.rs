//! Counts what statements read, for tests that bound their work without measuring time.

use sqlx::PgConnection;

/// The rows of sequential scans and the index entries that this connection has read, without the catalog's.
///
/// Call it before and after a statement in one transaction, and subtract: between transactions the count may restart.
///
/// # Panics
/// If the query fails.
pub async fn rows_read(conn: &mut PgConnection) -> i64 {
    // 16384 is the first number of an object that initdb has not created.
    let read = "SELECT coalesce(sum(pg_stat_get_xact_tuples_returned(oid)), 0)::bigint FROM pg_class WHERE oid >= 16384";
    sqlx::query_scalar(read)
        .fetch_one(conn)
        .await
        .expect("reading the statistics")
}
