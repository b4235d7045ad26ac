//! The form of a service's rules for archiving, and the statements that apply them. See docs/operate/retention.md.
//!
//! All functions run in the caller's transaction. The SQL that is put together here comes from constants.

use std::{collections::HashSet, time::Duration};

use sqlx::{AssertSqlSafe, Encode, PgConnection, Postgres, Type};
use uuid::Uuid;

use crate::Model;

/// A table, and the condition that selects its rows by the keys in `$1`.
pub type Rows = (&'static str, &'static str);

/// A participant's guards, by saga.
pub const GUARDS: Rows = ("command_guards", "saga_id = ANY($1)");

/// How a participant's part of an order is archived. In all statements, `$1` has the ids that [`Model::key`] names.
#[derive(Debug, Clone, Copy)]
pub struct Rules {
    /// Locks the rows in the service's own lock order.
    pub lock: &'static str,
    /// Selects the ids that must stay. `$2` says for each whether its order is confirmed; otherwise it is cancelled.
    /// `$3` is the minimum age in seconds. `$4` says whether an interrupted run may have archived the row already.
    pub keep: &'static str,
    /// Add the rows to the sums that stay in the database.
    pub sums: &'static [&'static str],
    /// The rows that are moved, without events and guards. A table comes before those that it refers to.
    pub tables: &'static [Rows],
}

/// A table whose rows belong to no order. Its key is a `bigint` with the name `id`.
#[derive(Debug, Clone, Copy)]
pub struct Log {
    pub kind: LogKind,
    pub table: &'static str,
    /// The time from which a row's age is counted. Null keeps the row. The table's alias is `it`.
    pub time: &'static str,
    /// The rows that refer to these, and are moved with them.
    pub children: &'static [Rows],
}

/// Each kind has its own retention period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogKind {
    DeadLetters,
    OperatorActions,
}

/// The audit needs the stand-in of a discarded event for as long as the event is stored.
const OUTBOX_DECISIONS: Log = Log {
    kind: LogKind::OperatorActions,
    table: "outbox_decisions",
    time: "CASE WHEN NOT EXISTS (SELECT FROM outbox_events WHERE event_id = it.event_id) THEN decided_at END",
    children: &[],
};

impl Rules {
    /// Locks the rows of `ids`, and returns the ids that must stay. See [`keep`](Self::keep) for the parameters.
    pub async fn lock_and_check(
        &self,
        connection: &mut PgConnection,
        ids: &[Uuid],
        are_confirmed: &[bool],
        age: Duration,
        is_resumed: bool,
    ) -> sqlx::Result<HashSet<Uuid>> {
        let lock = sqlx::query(self.lock).bind(ids);
        lock.execute(&mut *connection).await?;
        let keep = sqlx::query_scalar(self.keep)
            .bind(ids)
            .bind(are_confirmed)
            .bind(age.as_secs_f64())
            .bind(is_resumed);
        Ok(keep.fetch_all(connection).await?.into_iter().collect())
    }

    /// Runs [`sums`](Self::sums).
    pub async fn add_to_sums(
        &self,
        connection: &mut PgConnection,
        ids: &[Uuid],
    ) -> sqlx::Result<()> {
        for sum in self.sums {
            sqlx::query(*sum)
                .bind(ids)
                .execute(&mut *connection)
                .await?;
        }
        Ok(())
    }
}

impl Model {
    /// The aggregates among `ids` that have an unpublished event. They must stay.
    pub async fn with_pending_events(
        &self,
        connection: &mut PgConnection,
        ids: &[Uuid],
    ) -> sqlx::Result<Vec<Uuid>> {
        let confirmed_id = crate::outbox::confirmed_id(connection).await?;
        sqlx::query_scalar(
            "SELECT aggregate_id::uuid FROM outbox_pending
              WHERE aggregate_type = $2 AND aggregate_id = ANY($1::uuid[]::text[])
              UNION ALL
             SELECT aggregate_id::uuid FROM outbox_events
              WHERE aggregate_type = $2 AND aggregate_id = ANY($1::uuid[]::text[]) AND id > $3",
        )
        .bind(ids)
        .bind(self.aggregate_type)
        .bind(confirmed_id)
        .fetch_all(connection)
        .await
    }

    /// The events of the service's aggregates, like [`Rows`].
    pub fn event_rows(&self) -> (&'static str, String) {
        let aggregate_type = self.aggregate_type;
        let condition = format!(
            "aggregate_type = '{aggregate_type}' AND aggregate_id = ANY($1::uuid[]::text[])"
        );
        ("outbox_events", condition)
    }

    /// The service's own logs, and that of its outbox.
    pub fn all_logs(&self) -> impl Iterator<Item = &'static Log> + use<> {
        self.logs.iter().chain([&OUTBOX_DECISIONS])
    }
}

impl Log {
    /// Locks and returns the next ids after `after` whose rows have at least this age.
    pub async fn lock_page(
        &self,
        connection: &mut PgConnection,
        after: i64,
        age: Duration,
        size: i64,
    ) -> sqlx::Result<Vec<i64>> {
        let Self { table, time, .. } = self;
        let select = format!(
            "SELECT id FROM {table} it WHERE id > $1 AND {time} <= now() - make_interval(secs => $2)
              ORDER BY id LIMIT $3 FOR UPDATE"
        );
        let page = sqlx::query_scalar(AssertSqlSafe(select));
        let page = page.bind(after).bind(age.as_secs_f64()).bind(size);
        page.fetch_all(connection).await
    }

    /// The rows of a page, in the order in which they are deleted.
    pub fn rows(&self) -> impl Iterator<Item = Rows> + use<> {
        let children = self.children.iter().copied();
        children.chain([(self.table, "id = ANY($1)")])
    }
}

/// Deletes rows, and returns each as JSON. `keys` is the condition's `$1`.
pub async fn delete<T>(
    connection: &mut PgConnection,
    (table, condition): (&str, &str),
    keys: &[T],
) -> sqlx::Result<Vec<String>>
where
    for<'a> &'a [T]: Encode<'a, Postgres> + Type<Postgres>,
{
    let delete = format!("DELETE FROM {table} it WHERE {condition} RETURNING to_jsonb(it)::text");
    let rows = sqlx::query_scalar(AssertSqlSafe(delete));
    rows.bind(keys).fetch_all(connection).await
}
