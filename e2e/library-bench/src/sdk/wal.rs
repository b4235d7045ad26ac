//! Counts the commits of a server.

use sqlx::{Connection, PgConnection};

use crate::{Result, postgres::Postgres};

const COMMITS_SINCE: &str = r#"
    SELECT count FROM pg_get_wal_stats($1::pg_lsn, pg_current_wal_flush_lsn(), true)
     WHERE "resource_manager/record_type" = 'Transaction/COMMIT'"#;

/// The whole server's WAL, which has one commit record for each transaction that has written.
///
/// The simpler counters are too high: a savepoint takes a transaction ID too, and `xact_commit` includes reads.
pub(crate) struct Wal(PgConnection);

impl Wal {
    pub(crate) async fn open(postgres: &mut Postgres) -> Result<Self> {
        let url = postgres.create_database("wal").await?;
        let mut connection = PgConnection::connect(&url).await?;
        let create = sqlx::raw_sql("CREATE EXTENSION pg_walinspect");
        let created = create.execute(&mut connection).await;
        created.map_err(|why| format!("cannot count commits without pg_walinspect: {why}"))?;
        Ok(Self(connection))
    }

    pub(crate) async fn position(&mut self) -> Result<String> {
        let query = sqlx::query_scalar::<_, String>("SELECT pg_current_wal_insert_lsn()::text");
        Ok(query.fetch_one(&mut self.0).await?)
    }

    pub(crate) async fn commits_since(&mut self, position: &str) -> Result<i64> {
        let query = sqlx::query_scalar::<_, i64>(COMMITS_SINCE).bind(position);
        Ok(query.fetch_one(&mut self.0).await?)
    }
}
