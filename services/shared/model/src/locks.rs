//! The transactions that hold an order's rows, or whole tables.

use sqlx::{AssertSqlSafe, PgConnection};
use uuid::Uuid;

use crate::{Model, When, row};

row! {
    /// A lock, and the transaction that holds it.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Lock {
        pub table: String,
        /// The row's key; nothing if it is the whole table.
        pub row: Option<String>,
        /// The server process.
        pub pid: i32,
        pub username: Option<String>,
        /// The client's `application_name`.
        pub application: Option<String>,
        /// `active`, `idle in transaction`, …
        pub state: Option<String>,
        /// Its latest statement.
        pub query: Option<String>,
        /// When its transaction began.
        pub since: Option<When>,
        /// The server processes that wait for it now.
        pub waiting: Vec<i32>,
    }
}

const LIBRARY_TABLES: [&str; 4] = [
    "command_guards",
    "outbox_events",
    "outbox_pending",
    "outbox_decisions",
];

const GUARDS: &str = "
    SELECT 'command_guards', step || ' ' || lower(direction), command_guards.xmax
      FROM command_guards WHERE saga_id = $2";

impl Model {
    /// Returns the tables that an order needs, with those of the libraries.
    pub fn locked_tables(&self) -> Vec<&'static str> {
        [self.tables, &LIBRARY_TABLES].concat()
    }

    /// The locks on whole tables, such as those of a migration. While there is one, a read would wait for it.
    pub async fn table_locks(&self, connection: &mut PgConnection) -> sqlx::Result<Vec<Lock>> {
        let locked = "
            SELECT c.relname, NULL, l.pid
              FROM pg_locks l JOIN pg_class c ON c.oid = l.relation
             WHERE l.locktype = 'relation' AND l.granted AND l.mode = 'AccessExclusiveLock' AND l.pid IS NOT NULL
               AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())
               AND c.oid IN (SELECT to_regclass(name) FROM unnest($1::text[]) AS name)";
        let tables = self.locked_tables();
        let locks = sqlx::query_as(with_sessions(locked));
        locks.bind(tables).fetch_all(connection).await
    }

    /// The locks on an order's [rows](Self::locked_rows), and on its saga's guards if the service `has_guard`.
    pub async fn row_locks(
        &self,
        connection: &mut PgConnection,
        has_guard: bool,
        key: Uuid,
        saga_id: Option<Uuid>,
        skus: &[String],
    ) -> sqlx::Result<Vec<Lock>> {
        let rows = if has_guard {
            format!("{} UNION ALL {GUARDS}", self.locked_rows)
        } else {
            self.locked_rows.to_owned()
        };
        // A locked row shows its lock also while nothing waits for it: its xmax is the transaction that locked it,
        // and a live transaction holds the lock on its own id. Rows that several transactions share are not found:
        // their xmax is no transaction.
        let locked = format!(
            "SELECT locked.of_table, locked.of_row, l.pid FROM ({rows}) AS locked (of_table, of_row, xid)
               JOIN pg_locks l ON l.locktype = 'transactionid' AND l.granted AND l.transactionid = locked.xid
              WHERE l.pid <> pg_backend_pid()"
        );
        let locks = sqlx::query_as(with_sessions(&locked));
        let locks = locks.bind(key).bind(saga_id).bind(skus);
        locks.fetch_all(connection).await
    }
}

/// Selects a [`Lock`] for each table, row and pid that `locked` selects.
fn with_sessions(locked: &str) -> AssertSqlSafe<String> {
    AssertSqlSafe(format!(
        "SELECT locked.of_table::text AS table, locked.of_row::text AS row, locked.pid,
                a.usename::text AS username, a.application_name AS application, a.state,
                left(a.query, 300) AS query,
                CASE WHEN a.xact_start IS NOT NULL THEN ARRAY[a.xact_start, now()] END AS since,
                ARRAY(SELECT w.pid FROM pg_stat_activity w
                       WHERE w.datname = current_database() AND w.wait_event_type = 'Lock'
                         AND locked.pid = ANY (pg_blocking_pids(w.pid))) AS waiting
           FROM ({locked}) AS locked (of_table, of_row, pid)
           LEFT JOIN pg_stat_activity a ON a.pid = locked.pid
          ORDER BY a.xact_start"
    ))
}
