//! The relay's statements that read pending events: the oldest ones of all aggregates, or the next ones of some.
//!
//! The rows are not locked: the partition's lease protects them. The planner's statistics of a queue are always
//! outdated, so each subquery has the order of one index, and a `LIMIT` or `OFFSET` that keeps other conditions out of
//! it. `NOT IN` makes a hash table of an array; `<> ALL` would compare each row with each element.

use sqlx::{FromRow, PgConnection, Row as _};

use crate::{
    Error,
    pending::Positions,
    row::{Aggregate, Row},
};

/// The row numbers that one statement of a scan covers.
pub(crate) const WINDOW: i64 = 8_192;

/// Joins to `p` the event before it in its aggregate, if that is pending: waiting, blocked or quarantined.
///
/// If it is not, it was published, and so were all before it. A version that is not in the snapshot was not committed,
/// and then no later one was. A search for any lower pending version would pass over all deleted rows of the aggregate.
macro_rules! previous {
    () => {
        "LEFT JOIN LATERAL (
             SELECT * FROM (
                 SELECT id, aggregate_version FROM outbox_pending -- a short cut for the usual case
                  WHERE aggregate_type = p.aggregate_type AND aggregate_id = p.aggregate_id
                    AND aggregate_version = p.aggregate_version - 1
                 UNION ALL
                 SELECT id, aggregate_version FROM outbox_pending WHERE id = coalesce(
                     (SELECT id FROM outbox_events
                       WHERE aggregate_type = p.aggregate_type AND aggregate_id = p.aggregate_id
                         AND aggregate_version = p.aggregate_version - 1),
                     (SELECT id FROM outbox_events -- slower, and only needed after a missing version
                       WHERE aggregate_type = p.aggregate_type AND aggregate_id = p.aggregate_id
                         AND aggregate_version < p.aggregate_version
                       ORDER BY aggregate_version DESC LIMIT 1))) AS lower
              WHERE p.aggregate_version > 1 LIMIT 1) AS previous ON true "
    };
}
pub(crate) use previous;

/// A [`Row`] for each of these pending rows.
macro_rules! rows {
    ($pending:literal) => {
        concat!(
            r#"SELECT p.id, p.partition, p.attempts, p.last_error IS NOT NULL AS is_retry,
                      p.aggregate_type, p.aggregate_id, p.aggregate_version,
                      previous.aggregate_version AS previous, previous.id AS previous_id,
                      e.topic, to_char(e.created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') AS created_at,
                      coalesce((p.stand_in->>'event_id')::uuid, e.event_id) AS event_id,
                      coalesce(p.stand_in->>'event_type', e.event_type) AS event_type,
                      coalesce(p.stand_in->'payload', e.payload)::text AS payload,
                      CASE WHEN p.stand_in IS NULL THEN e.headers ELSE e.headers - 'ce_outcome' END AS headers
                 FROM ("#,
            $pending,
            ") AS p CROSS JOIN LATERAL (SELECT * FROM outbox_events WHERE id = p.id OFFSET 0) AS e ",
            previous!()
        )
    };
}

/// The window begins at the first row that is neither blocked nor quarantined.
const SCAN: &str = concat!(
    "SELECT found.*, start, (SELECT id FROM outbox_events ORDER BY id DESC LIMIT 1) AS newest
       FROM (SELECT min((SELECT q.id FROM outbox_pending AS q
                          WHERE (q.partition, q.id) >= (mine, $4) AND q.partition <= mine
                            AND NOT q.held AND q.quarantined_at IS NULL
                          ORDER BY q.partition, q.id LIMIT 1)) AS start
               FROM unnest($1::smallint[]) AS mine) AS first_ready
       LEFT JOIN LATERAL (",
    rows!(
        "SELECT * FROM (SELECT * FROM outbox_pending WHERE id >= start AND id < start + $7 ORDER BY id OFFSET 0) AS q
          WHERE NOT q.held AND q.quarantined_at IS NULL AND q.partition = ANY ($1)
            AND q.next_attempt_at <= now() AND (q.last_error IS NULL OR q.id > $5)
            AND q.aggregate_id NOT IN (SELECT unnest($3::text[])) AND q.id NOT IN (SELECT unnest($2::bigint[]))
          ORDER BY q.id LIMIT $6"
    ),
    "OFFSET 0) AS found ON true"
);

const FOLLOW: &str = rows!(
    "SELECT q.* FROM unnest($3::text[], $4::text[], $5::bigint[], $6::bigint[]) AS a (kind, id, version, wanted)
      CROSS JOIN LATERAL (
            SELECT * FROM outbox_pending
             WHERE aggregate_type = a.kind AND aggregate_id = a.id AND aggregate_version > a.version
             ORDER BY aggregate_version LIMIT a.wanted) AS q
      WHERE q.partition = ANY ($1) AND q.quarantined_at IS NULL AND q.last_error IS NULL
        AND q.next_attempt_at <= now() AND q.id NOT IN (SELECT unnest($2::bigint[]))"
);

/// The rows that a relay may get.
pub(crate) struct Filter {
    pub(crate) partitions: Vec<i16>,
    /// Not these: the relay has them already.
    pub(crate) known: Vec<i64>,
}

/// Where one statement of a scan has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stop {
    /// It has found as many rows as requested, the last with this number.
    Limit(i64),
    /// At the end of its window. The next one begins with this row number.
    Window(i64),
    /// At the end of the table, whose highest row number this is.
    End(i64),
}

/// Returns the oldest events that may be sent, from the row number `from`. Events that have failed before are only
/// included above `retries_after`.
pub(crate) async fn scan(
    conn: &mut PgConnection,
    filter: &Filter,
    except: &Positions,
    (from, retries_after): (i64, i64),
    limit: usize,
) -> Result<(Vec<Row>, Stop), Error> {
    let found = sqlx::query(SCAN)
        .bind(&filter.partitions)
        .bind(&filter.known)
        .bind(except.keys().map(|a| a.id.as_str()).collect::<Vec<_>>())
        .bind(from)
        .bind(retries_after)
        .bind(i64::try_from(limit).unwrap_or(i64::MAX))
        .bind(WINDOW)
        .fetch_all(conn)
        .await?;
    let first = found.first().ok_or(sqlx::Error::RowNotFound)?;
    let number = |column| first.try_get::<Option<i64>, _>(column);
    let mut rows = match number("id")? {
        Some(_) => found.iter().map(Row::from_row).collect::<Result<_, _>>()?,
        None => Vec::new(),
    };
    rows.sort_by_key(|row| row.id);
    let newest = number("newest")?.unwrap_or_default();
    let stop = match (rows.last(), number("start")?) {
        (Some(last), _) if rows.len() >= limit => Stop::Limit(last.id),
        (_, Some(start)) if start + WINDOW <= newest => Stop::Window(start + WINDOW),
        _ => Stop::End(newest),
    };
    Ok((rows, stop))
}

/// The next events of one aggregate.
pub(crate) struct Wanted {
    pub(crate) aggregate: Aggregate,
    pub(crate) after_version: i64,
    pub(crate) events: usize,
}

/// Returns the wanted events, also those that are marked as blocked. Retries are left to [`scan`].
pub(crate) async fn follow(
    conn: &mut PgConnection,
    filter: &Filter,
    wanted: &[Wanted],
) -> Result<Vec<Row>, Error> {
    let events = |it: &Wanted| i64::try_from(it.events).unwrap_or(i64::MAX);
    let mut rows: Vec<Row> = sqlx::query_as(FOLLOW)
        .bind(&filter.partitions)
        .bind(&filter.known)
        .bind(
            wanted
                .iter()
                .map(|it| &*it.aggregate.kind)
                .collect::<Vec<_>>(),
        )
        .bind(
            wanted
                .iter()
                .map(|it| &*it.aggregate.id)
                .collect::<Vec<_>>(),
        )
        .bind(wanted.iter().map(|it| it.after_version).collect::<Vec<_>>())
        .bind(wanted.iter().map(events).collect::<Vec<_>>())
        .fetch_all(conn)
        .await?;
    rows.sort_by_key(|row| row.aggregate_version);
    Ok(rows)
}
