//! Finds the tables that stop working in a publication.

use sqlx::PgPool;

/// A deferrable key is no identity, and a partition does not inherit `FULL`. With `FULL`, PostgreSQL 18 refuses a
/// generated column that is not published, and a subscriber cannot compare a type without equality.
const FIND: &str = "
    SELECT relname::text FROM pg_class AS it
     WHERE relkind = 'r' AND relpersistence = 'p' AND oid >= 16384
       AND CASE relreplident
           WHEN 'f' THEN EXISTS (SELECT FROM pg_attribute WHERE attrelid = it.oid
                                    AND (attgenerated <> '' OR atttypid = ANY ('{json,json[],xml,point}'::regtype[])))
           ELSE NOT EXISTS (SELECT FROM pg_index WHERE indrelid = it.oid AND indimmediate
                               AND CASE relreplident WHEN 'd' THEN indisprimary ELSE indisreplident END) END
     ORDER BY 1";

/// The tables of all schemas whose updates and deletes cannot be replicated by `CREATE PUBLICATION … FOR ALL TABLES`.
///
/// # Panics
/// If the query fails.
pub async fn tables_without_replica_identity(pool: &PgPool) -> Vec<String> {
    let tables = sqlx::query_scalar(FIND).fetch_all(pool).await;
    tables.expect("reading the catalog")
}

#[cfg(test)]
mod tests {
    use crate::postgres::TestDatabase;

    const TABLES: &str = "
        CREATE TABLE keyed (id int PRIMARY KEY, body json);
        CREATE TABLE whole (body jsonb); ALTER TABLE whole REPLICA IDENTITY FULL;
        CREATE TABLE keyless (id int UNIQUE);
        CREATE TABLE deferred (id int PRIMARY KEY DEFERRABLE);
        CREATE TABLE with_json (body json); ALTER TABLE with_json REPLICA IDENTITY FULL;
        CREATE TABLE derived (id int GENERATED ALWAYS AS (1) STORED); ALTER TABLE derived REPLICA IDENTITY FULL;
        CREATE TABLE parent (id int) PARTITION BY LIST (id); ALTER TABLE parent REPLICA IDENTITY FULL;
        CREATE TABLE part PARTITION OF parent DEFAULT";

    #[tokio::test]
    async fn each_kind_of_unusable_replica_identity_is_found() {
        let database = TestDatabase::from_sql("identities", &[TABLES]).await;
        assert_eq!(
            super::tables_without_replica_identity(database.pool()).await,
            ["deferred", "derived", "keyless", "part", "with_json"]
        );
    }
}
