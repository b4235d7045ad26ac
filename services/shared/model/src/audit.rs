//! How the audit finds a service's aggregates, and reads their rows in pages.

use futures::stream::BoxStream;
use sqlx::{AssertSqlSafe, PgConnection};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::Stored;

/// Two queries over a service's own tables.
#[derive(Debug, Clone, Copy)]
pub struct Aggregates {
    all: &'static str,
    unfinished: &'static str,
}

impl Aggregates {
    /// `all` selects an aggregate's id and a time of change for each row that is audited. `unfinished` selects the ids
    /// of those that can go wrong without a change, from a partial index.
    pub const fn new(all: &'static str, unfinished: &'static str) -> Self {
        Self { all, unfinished }
    }

    /// The ids of the aggregates that are unfinished or have changed at `since` or later, some more than once.
    ///
    /// Each change has an event, so the end of the outbox is enough while it reaches back to `since`. An index of the
    /// rows' own times would slow down every update.
    pub fn changed(
        self,
        connection: &mut PgConnection,
        since: OffsetDateTime,
    ) -> BoxStream<'_, sqlx::Result<String>> {
        let Self { all, unfinished } = self;
        let select = format!(
            "WITH older AS (SELECT id FROM outbox_events WHERE created_at < $1 - interval '1 minute'
                             ORDER BY id DESC LIMIT 1)
             SELECT aggregate_id FROM outbox_events
              WHERE id BETWEEN coalesce((SELECT id FROM older), 0) AND (SELECT max(id) FROM outbox_events)
                AND created_at >= $1
             UNION ALL SELECT aggregate_id FROM outbox_pending
             UNION ALL SELECT id::text FROM ({unfinished}) AS unfinished (id)
             UNION ALL SELECT id::text FROM ({all}) AS stored (id, changed_at)
                        WHERE changed_at >= $1 AND NOT EXISTS (SELECT FROM older)"
        );
        let ids = sqlx::query_scalar(AssertSqlSafe(select));
        ids.bind(since).fetch(connection)
    }
}

/// The rows that have one of `ids` in `column`.
pub async fn among<T: Stored>(
    connection: &mut PgConnection,
    column: &'static str,
    ids: &[Uuid],
) -> sqlx::Result<Vec<T>> {
    let select = format!(
        "SELECT * FROM ({}) AS it WHERE {column} = ANY ($2)",
        T::SELECT
    );
    let rows = sqlx::query_as(AssertSqlSafe(select)).bind(None::<Uuid>);
    rows.bind(ids).fetch_all(connection).await
}

/// Every row, as it arrives.
pub fn each<T: Stored + 'static>(connection: &mut PgConnection) -> BoxStream<'_, sqlx::Result<T>> {
    sqlx::query_as(T::SELECT)
        .bind(None::<Uuid>)
        .fetch(connection)
}
