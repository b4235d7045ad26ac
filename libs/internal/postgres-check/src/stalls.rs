//! Finds why statements or commits wait on a server that answers. Ask only when something does wait.

use sqlx::{AssertSqlSafe, FromRow, PgConnection, Row as _, postgres::PgRow};

use crate::{Fault, Requirements};

/// This SQL condition is true while a statement in this database that began 2 s ago waits for a synchronous standby. No timeout ends that
/// wait. A role without `pg_monitor` sees only its own commits.
pub const COMMIT_WAITS: &str =
    "CASE current_setting('synchronous_standby_names') WHEN '' THEN false ELSE EXISTS (
    SELECT FROM pg_stat_activity WHERE (datname, wait_event) = (current_database(), 'SyncRep')
       AND state_change < clock_timestamp() - interval '2 s') END";

/// Identifies each commit that waits for a standby now. One procedure may make many.
const WAITING: &str =
    "SELECT ARRAY(SELECT concat_ws(' ', pid, state_change, backend_xid) FROM pg_stat_activity
                                   WHERE (datname, wait_event) = (current_database(), 'SyncRep'))";

/// Selects the lock that is in the way of writes to one of the tables `$1`. One that is only requested counts too,
/// because later statements queue behind it. A prepared transaction has no process.
///
/// Locks of the type `tuple` name a table too, but belong to a session that waits for a row. If `$2` is true and
/// that has lasted a second, the row's holder is selected.
const TABLE_LOCK: &str = "
    WITH locks AS MATERIALIZED (SELECT * FROM pg_locks),
    own AS (SELECT locks.*, relname FROM locks JOIN pg_class ON oid = relation
             WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database())
               AND relation IN (SELECT to_regclass(name) FROM unnest($1::text[]) AS name)),
    found (rank, pid, virtualtransaction, what) AS (
        SELECT (NOT granted)::int, pid, virtualtransaction,
               concat(CASE WHEN granted THEN ' holds ' ELSE ' waits for ' END, mode, ' on the table ', relname)
               || CASE WHEN granted THEN '' ELSE ', behind pid ' || array_to_string(pg_blocking_pids(pid), ', ') END
          FROM own WHERE locktype = 'relation' AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
         UNION ALL
        SELECT 2, holder.pid, holder.virtualtransaction, concat(' holds a row of the table ', relname, ', for which pid ', own.pid, ' waits')
          FROM own JOIN locks AS wait ON wait.pid = own.pid AND wait.waitstart < clock_timestamp() - interval '1 s'
                   JOIN locks AS holder ON holder.transactionid = wait.transactionid AND holder.granted
         WHERE $2 AND own.locktype = 'tuple')
    SELECT CASE WHEN pid IS NULL
                THEN concat('a prepared transaction (', (
                     SELECT min(gid) FROM pg_prepared_xacts JOIN locks ON transactionid = transaction
                      WHERE granted AND locks.virtualtransaction = found.virtualtransaction), ')')
                ELSE concat('pid ', pid, ' (', concat_ws(', ', usename, nullif(application_name, '')), ')') END || what
      FROM found LEFT JOIN pg_stat_activity USING (pid) ORDER BY rank, pid, what LIMIT 1";

impl Requirements {
    /// Returns the lock on a whole table that has made [`check`](Self::check) time out, if it is still there.
    ///
    /// # Errors
    /// The query has failed.
    pub async fn table_lock(&self, connection: &mut PgConnection) -> sqlx::Result<Option<Fault>> {
        let tables: Vec<&str> = self.trials.iter().map(|(table, _sql)| *table).collect();
        blocking_lock(connection, &tables, Locks::OfTables).await
    }
}

/// Which locks count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Locks {
    /// Those on a whole table.
    OfTables,
    /// Also one on a row for which another session waits.
    OfTablesAndRows,
}

/// Returns a lock, or a request for one, that is in the way of writes to one of these tables in the session's path.
///
/// # Errors
/// The query has failed.
pub async fn blocking_lock(
    connection: &mut PgConnection,
    tables: &[&str],
    locks: Locks,
) -> sqlx::Result<Option<Fault>> {
    let lock = sqlx::query_scalar(TABLE_LOCK)
        .bind(tables)
        .bind(locks == Locks::OfTablesAndRows);
    Ok(lock.fetch_optional(connection).await?.map(|what| Fault {
            what,
            remedy: "find out what that transaction does, and let its owner end it. Never end a session whose \
                 wait_event in pg_stat_activity is SyncRep: bring its standby back"
                .to_owned(),
            is_blocking: true,
        }))
}

/// Returns the synchronous standbys that commits are waiting for in vain.
///
/// A name that `pg_stat_replication` lacks proves nothing by itself: Neon hides its `walproposer` there.
///
/// # Errors
/// The query has failed.
pub async fn missing_standby(connection: &mut PgConnection) -> sqlx::Result<Option<Fault>> {
    let select = format!(
        "SELECT current_setting('synchronous_standby_names') AS setting,
                ARRAY(SELECT lower(application_name) FROM pg_stat_replication) AS connected
          WHERE current_setting('synchronous_commit') NOT IN ('off', 'local') AND NOT pg_is_in_recovery() AND {COMMIT_WAITS}"
    );
    let standbys = sqlx::query_as(AssertSqlSafe(select));
    let standbys: Option<Standbys> = standbys.fetch_optional(&mut *connection).await?;
    if standbys.is_some() && !same_commit_waits_for_a_second(connection).await? {
        return Ok(None);
    }
    let why = standbys.as_ref().and_then(Standbys::why_commits_wait);
    Ok(why.map(|why| Fault {
        what: format!("commits wait for a synchronous standby: {why}"),
        remedy: "bring that standby back, or name another in synchronous_standby_names. Do not end or cancel the \
                 waiting sessions: their commits would become visible although no standby has them"
            .to_owned(),
        is_blocking: true,
    }))
}

/// PostgreSQL does not show when a wait began, and a long statement may have only just reached its commit.
async fn same_commit_waits_for_a_second(connection: &mut PgConnection) -> sqlx::Result<bool> {
    let before: Vec<String> = sqlx::query_scalar(WAITING)
        .fetch_one(&mut *connection)
        .await?;
    // From a second on, sqlx would log it as slow.
    let pause = sqlx::query("SELECT pg_sleep(0.9), pg_stat_clear_snapshot()");
    pause.execute(&mut *connection).await?;
    let after: Vec<String> = sqlx::query_scalar(WAITING).fetch_one(connection).await?;
    Ok(after.iter().any(|commit| before.contains(commit)))
}

struct Standbys {
    /// The value of `synchronous_standby_names`.
    setting: String,
    /// The names of the connected standbys, in lower case. Every role may see them, but not their state.
    connected: Vec<String>,
}

impl FromRow<'_, PgRow> for Standbys {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        Ok(Self {
            setting: row.try_get("setting")?,
            connected: row.try_get("connected")?,
        })
    }
}

impl Standbys {
    fn why_commits_wait(&self) -> Option<String> {
        let setting = self.setting.trim();
        let (needed, names) = parse(setting)?;
        let is_same = |name: &str, standby: &str| name == "*" || name.to_lowercase() == standby;
        let is_named = |standby: &&String| names.iter().any(|name| is_same(name, standby));
        let why = if self.connected.iter().filter(is_named).count() < needed {
            let is_away =
                |name: &&str| !self.connected.iter().any(|standby| is_same(name, standby));
            let away: Vec<&str> = names.iter().copied().filter(is_away).collect();
            if names.contains(&"*") {
                "too few are connected".to_owned()
            } else {
                format!("{} is not connected", away.join(" or "))
            }
        } else {
            "it is connected, but has stopped or is catching up".to_owned()
        };
        Some(format!("{why} (synchronous_standby_names = '{setting}')"))
    }
}

/// Returns how many standbys a commit needs, and their names, for `a, b` or `[FIRST | ANY] 2 (a, "b")`.
fn parse(setting: &str) -> Option<(usize, Vec<&str>)> {
    let counted = setting
        .strip_suffix(')')
        .and_then(|rest| rest.split_once('('));
    let (needed, list) = match counted {
        Some((method, list)) => (method.split_whitespace().next_back()?.parse().ok()?, list),
        None => (1, setting),
    };
    let mut is_quoted = false;
    let names = list.split(|character| {
        is_quoted ^= character == '"';
        character == ',' && !is_quoted
    });
    let names = names.map(|name| name.trim().trim_matches('"')).collect();
    (!setting.is_empty()).then_some((needed, names))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standbys_are_counted_as_postgresql_counts_them() {
        const CONNECTED: Option<&str> = Some("it is connected, but");
        for (setting, connected, expected) in [
            ("", &[][..], None),
            ("one", &["other"], Some("one is not connected")),
            ("One, two", &["one"], CONNECTED),
            ("FIRST 2 (a, b, c)", &["b"], Some("a or c is not")),
            ("any 2(a,\"b-1\")", &["a", "b-1"], CONNECTED),
            ("2 (a, \"b,(c)\")", &["a", "b,(c)"], CONNECTED),
            ("ANY 2 (*)", &["a"], Some("too few")),
            ("*", &["a"], CONNECTED),
        ] {
            let standbys = Standbys {
                setting: setting.to_owned(),
                connected: connected.iter().map(ToString::to_string).collect(),
            };
            let why = standbys.why_commits_wait();
            let start = why
                .as_deref()
                .map(|why| &why[..expected.map_or(0, str::len)]);
            assert_eq!(start, expected, "{setting}: {why:?}");
        }
    }
}
