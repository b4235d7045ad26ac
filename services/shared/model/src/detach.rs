//! How `tercet detach` makes the copy of a database an installation of its own. See docs/operate/staging.md.

use sqlx::{AssertSqlSafe, PgConnection};
use uuid::Uuid;

use crate::{
    installation::Installation,
    set_aside::{copy_tables, execute, schema_before, update_debezium},
};

/// One service's part.
#[derive(Debug, Clone, Copy)]
pub struct Rules {
    /// The table of its aggregates.
    pub table: &'static str,
    kept: &'static [&'static str],
    reset: &'static str,
}

const KEPT: [&str; 5] = [
    "installation",
    "installation_server",
    "installation_stamps",
    "outbox_partitions",
    "outbox_debezium",
];

/// A copy has no replication slot, so its relay publishes until it has a connector of its own.
const RESET: &str = "
    UPDATE outbox_partitions SET owner = NULL, lease_until = '-infinity';
    UPDATE outbox_debezium SET confirmed_id = NULL, has_gap = false, epoch = epoch + 1";

/// Release 0.1.10 stored no time with a mark. But when it noticed one, it wrote the database's object ids into the
/// row, so a later transaction with an aggregate's first event is a sale. A copy of that database has other ids.
const HAS_LATER_AGGREGATE: &str = "
    SELECT EXISTS (SELECT FROM installation AS i, pg_database AS d, outbox_events AS e
                    WHERE datname = current_database() AND location = d.oid || '/' || i.tableoid || ' restored'
                      AND aggregate_version = 1 AND age(e.xmin) BETWEEN 0 AND age(i.xmin) - 1)";

crate::row! {
    /// What a database holds, and who uses it.
    #[derive(Debug, Clone, Default)]
    pub struct Usage {
        pub database: String,
        /// The rows of [`Rules::table`].
        pub aggregates: i64,
        /// Whether a service has started under its present identity.
        pub was_opened: bool,
        /// The application or the role of each other session, except those that can change nothing.
        pub clients: Vec<String>,
        /// Whether the caller may create the schema for the rows that are set aside.
        pub may_create: bool,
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
        // Autovacuum has no role. `backend_type` is hidden for the sessions of other roles. A session can take any role
        // of which it is a member. Debezium changes no table, but shows that the database is live.
        let select = format!(
            "SELECT current_database()::text AS database, (SELECT count(*) FROM {}) AS aggregates,
                    location IS NOT NULL AS was_opened,
                    ARRAY(SELECT DISTINCT coalesce(nullif(application_name, ''), usename::text) FROM pg_stat_activity
                           WHERE datname = current_database() AND usename IS NOT NULL AND pid <> ALL ($1)
                             AND pid <> pg_backend_pid()
                             AND EXISTS (SELECT FROM pg_roles AS r, pg_class AS c
                                          WHERE pg_has_role(usesysid, r.oid, 'MEMBER') AND relkind = 'r'
                                            AND relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = installation.tableoid)
                                            AND (rolreplication OR rolname = 'rds_replication'
                                                 OR has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE')
                                                 OR has_table_privilege(r.oid, c.oid, 'DELETE, TRUNCATE')))) AS clients,
                    has_database_privilege(current_database(), 'CREATE') AS may_create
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

    /// Whether a marked database has got an order, a payment or a reservation since the mark was noticed in it.
    pub async fn has_sold_under_mark(&self, connection: &mut PgConnection) -> sqlx::Result<bool> {
        let Some(since) = Installation::read(connection).await?.marked_at else {
            let sold = sqlx::query_scalar(HAS_LATER_AGGREGATE);
            return sold.fetch_one(connection).await;
        };
        let table = self.table;
        let sold = format!("SELECT EXISTS (SELECT FROM {table} WHERE created_at > $1)");
        let sold = sqlx::query_scalar(AssertSqlSafe(sold)).bind(since);
        sold.fetch_one(connection).await
    }

    /// [Sets the original's work aside](crate::set_aside), and gives the database a new identity. `tables` are those of
    /// the service's migrations. Call it as their owner, in a transaction.
    pub async fn detach(&self, connection: &mut PgConnection, tables: &[&str]) -> sqlx::Result<()> {
        let former = Installation::read(connection).await?.id;
        let fresh = sqlx::query_scalar("SELECT gen_random_uuid()");
        let fresh: Uuid = fresh.fetch_one(&mut *connection).await?;
        let mut emptied = copy_tables(connection, tables, &schema_before(fresh)).await?;
        emptied.retain(|it| !KEPT.iter().chain(self.kept).any(|kept| kept == it));
        // No CASCADE: it would empty the tables of another program that refer to ours.
        let all = format!(
            "TRUNCATE {}; {RESET}; UPDATE installation SET id = '{fresh}', created_at = now(), location = NULL; {}; {}",
            emptied.join(", "),
            update_debezium(former),
            self.reset
        );
        execute(connection, all).await
    }
}
