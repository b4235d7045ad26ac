//! How `tercet detach` makes the copy of a database an installation of its own. See docs/operate/staging.md.

use sqlx::{AssertSqlSafe, PgConnection};

/// One service's part.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Rules {
    /// The table of its aggregates.
    pub table: &'static str,
    kept: &'static [&'static str],
    reset: &'static str,
}

const KEPT: [&str; 4] = [
    "installation",
    "installation_stamps",
    "outbox_partitions",
    "outbox_debezium",
];

/// A copy has no replication slot, so its relay publishes until it has a connector of its own. Debezium's header with
/// the identity is a literal in `outbox_to_log`.
const RESET: &str = "
    UPDATE outbox_partitions SET owner = NULL, lease_until = '-infinity';
    UPDATE outbox_debezium SET confirmed_id = NULL, has_gap = false, epoch = epoch + 1;
    SELECT outbox_apply_switch();
    DO $$
    DECLARE
        fresh uuid := gen_random_uuid();
    BEGIN
        EXECUTE replace(pg_get_functiondef('outbox_to_log'::regproc), (SELECT id::text FROM installation), fresh::text);
        UPDATE installation SET id = fresh, created_at = now(), location = NULL;
    END $$";

crate::row! {
    /// What a database holds, and who uses it.
    #[derive(Debug, Clone, Default)]
    #[non_exhaustive]
    pub struct Usage {
        pub database: String,
        /// The rows of [`Rules::table`].
        pub aggregates: i64,
        /// Whether a service has started under its present identity.
        pub was_opened: bool,
        /// The application or the role of each other session.
        pub clients: Vec<String>,
    }
}

impl Rules {
    /// All tables but the `kept` ones are emptied, so a later migration cannot leave the original's work in a copy by
    /// mistake. The statements of `reset` run after that.
    pub const fn new(
        table: &'static str,
        kept: &'static [&'static str],
        reset: &'static str,
    ) -> Self {
        Self { table, kept, reset }
    }

    /// `own_pids` are the caller's sessions.
    pub async fn usage(
        &self,
        connection: &mut PgConnection,
        own_pids: &[i32],
    ) -> sqlx::Result<Usage> {
        // Autovacuum has no role. `backend_type` is hidden for the sessions of other roles.
        let select = format!(
            "SELECT current_database()::text AS database, (SELECT count(*) FROM {}) AS aggregates,
                    location IS NOT NULL AS was_opened,
                    ARRAY(SELECT DISTINCT coalesce(nullif(application_name, ''), usename::text) FROM pg_stat_activity
                           WHERE datname = current_database() AND usename IS NOT NULL AND pid <> ALL ($1)
                             AND pid <> pg_backend_pid()) AS clients
               FROM installation",
            self.table
        );
        // The workers of a parallel count would be listed as sessions.
        let mut tx = sqlx::Connection::begin(connection).await?;
        let serial = sqlx::query("SET LOCAL max_parallel_workers_per_gather = 0");
        serial.execute(&mut *tx).await?;
        let usage = sqlx::query_as(AssertSqlSafe(select)).bind(own_pids);
        let usage = usage.fetch_one(&mut *tx).await?;
        tx.rollback().await?;
        Ok(usage)
    }

    /// Deletes the original's work, and gives the database a new identity. `tables` are those of the service's
    /// migrations. Call it as their owner, in a transaction.
    pub async fn detach(&self, connection: &mut PgConnection, tables: &[&str]) -> sqlx::Result<()> {
        let emptied: String = sqlx::query_scalar(
            "SELECT string_agg(to_regclass(name)::text, ', ') FROM unnest($1::text[]) AS name WHERE name <> ALL ($2)",
        )
        .bind(tables)
        .bind([KEPT.as_slice(), self.kept].concat())
        .fetch_one(&mut *connection)
        .await?;
        // No CASCADE: it would empty the tables of another program that refer to ours.
        let all = format!(
            "SET LOCAL lock_timeout = '5s'; TRUNCATE {emptied}; {RESET}; {}",
            self.reset
        );
        let all = sqlx::raw_sql(AssertSqlSafe(all));
        all.execute(connection).await.map(drop)
    }
}
