//! The relay's statements that read pending events: the oldest ones of all aggregates, or the next ones of some.
//!
//! The rows are not locked: the partition's lease protects them. The planner's statistics of a queue are always
//! outdated, so each subquery has the order of one index, and a `LIMIT` or `OFFSET` that keeps other conditions out of
//! it. `NOT IN` makes a hash table of an array; `<> ALL` would compare each row with each element.

use sqlx::{
    FromRow, PgConnection, Postgres, Row as _, ValueRef as _,
    postgres::{PgArguments, PgRow},
};

use crate::{
    Error,
    row::{Aggregate, OTHER_BYTES, Row},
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

/// A statement in two forms. The second also reads `outbox_records`, which a database need not have.
macro_rules! with_records {
    ($statement:ident) => {
        [
            $statement!(" CROSS JOIN (SELECT NULL::bytea AS value, NULL::text AS content_type) AS r "),
            $statement!(
                " JOIN LATERAL (SELECT NULL::bytea AS value, NULL::text AS content_type WHERE payload IS NOT NULL
                                UNION ALL SELECT value, content_type FROM outbox_records
                                 WHERE id = e.id AND payload IS NULL OFFSET 0) AS r ON true "
            ),
        ]
    };
}
pub(crate) use with_records;

/// A [`Row`] for each of these pending rows, up to and including the one with which they have `$3` bytes.
///
/// A payload's size is known only once it is converted. PostgreSQL computes a `WITH` query only as far as it is read,
/// so the search for the last row ends there, where a `WHERE` would convert all rows.
macro_rules! rows {
    ($records:literal, $pending:literal) => {
        concat!(
            r#"WITH sized AS MATERIALIZED (
               SELECT p.id, p.partition, p.attempts, p.last_error IS NOT NULL AS is_retry,
                      p.aggregate_type, p.aggregate_id, p.aggregate_version,
                      previous.aggregate_version AS previous, previous.id AS previous_id,
                      e.topic, to_char(e.created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') AS created_at,
                      e.event_id, e.event_type, e.payload, e.headers, r.*, row_number() OVER so_far AS ordinal,
                      sum(coalesce(octet_length(payload), octet_length(value), 0) + octet_length(headers) + $4)
                          OVER so_far >= $3 AS is_last
                 FROM ("#,
            $pending,
            ") AS p CROSS JOIN LATERAL (
                      SELECT id, topic, created_at, coalesce((p.stand_in->>'event_id')::uuid, event_id) AS event_id,
                             coalesce(p.stand_in->>'event_type', event_type) AS event_type,
                             coalesce(p.stand_in->'payload', payload)::text AS payload,
                             CASE WHEN p.stand_in IS NULL OR jsonb_typeof(headers) <> 'object' THEN headers
                                  ELSE headers - 'ce_outcome' END::text AS headers
                        FROM outbox_events WHERE id = p.id OFFSET 0) AS e",
            $records,
            previous!(),
            "WINDOW so_far AS (ROWS UNBOUNDED PRECEDING))
             SELECT * FROM sized LIMIT (SELECT ordinal FROM sized WHERE is_last LIMIT 1)"
        )
    };
}

/// The window begins at the first row that is neither blocked nor quarantined.
macro_rules! scan {
    ($records:literal) => {
        concat!(
            "SELECT found.*, start, (SELECT id FROM outbox_events ORDER BY id DESC LIMIT 1) AS newest
               FROM (SELECT min((SELECT q.id FROM outbox_pending AS q
                                  WHERE (q.partition, q.id) >= (mine, $6) AND q.partition <= mine
                                    AND NOT q.held AND q.quarantined_at IS NULL
                                  ORDER BY q.partition, q.id LIMIT 1)) AS start
                       FROM unnest($1::smallint[]) AS mine) AS first_ready
               LEFT JOIN LATERAL (",
            rows!(
                $records,
                "SELECT * FROM (SELECT * FROM outbox_pending WHERE id >= start AND id < start + $9 ORDER BY id OFFSET 0) AS q
                  WHERE NOT q.held AND q.quarantined_at IS NULL AND q.partition = ANY ($1)
                    AND q.next_attempt_at <= now() AND (q.last_error IS NULL OR q.id >= $7)
                    AND q.aggregate_id NOT IN (SELECT unnest($5::text[])) AND q.id NOT IN (SELECT unnest($2::bigint[]))
                  ORDER BY q.id LIMIT $8"
            ),
            ") AS found ON true"
        )
    };
}

macro_rules! follow {
    ($records:literal) => {
        rows!(
            $records,
            "SELECT q.* FROM unnest($5::text[], $6::text[], $7::bigint[], $8::bigint[]) AS a (kind, id, version, wanted)
              CROSS JOIN LATERAL (
                    SELECT * FROM outbox_pending
                     WHERE aggregate_type = a.kind AND aggregate_id = a.id AND aggregate_version > a.version
                     ORDER BY aggregate_version LIMIT a.wanted) AS q
              WHERE q.partition = ANY ($1) AND q.quarantined_at IS NULL AND q.last_error IS NULL
                AND q.next_attempt_at <= now() AND q.id NOT IN (SELECT unnest($2::bigint[]))"
        )
    };
}

/// The rows that a relay may get.
#[derive(Debug)]
pub(crate) struct Filter {
    pub(crate) partitions: Vec<i16>,
    /// Not these: the relay has them already.
    pub(crate) known: Vec<i64>,
    /// The row that reaches this amount is the last, so an event of any size is read.
    pub(crate) bytes: usize,
}

type Query = sqlx::query::Query<'static, Postgres, PgArguments>;

impl Filter {
    fn bind(&self, sql: &'static str) -> Query {
        let query = sqlx::query(sql).bind(&self.partitions).bind(&self.known);
        query
            .bind(number(self.bytes))
            .bind(i32::try_from(OTHER_BYTES).unwrap_or_default())
    }
}

fn number(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

/// Runs the first of [two forms](with_records) until it finds an event without a payload, and the second from then on.
pub(crate) async fn fetch(
    conn: &mut PgConnection,
    has_records: &mut bool,
    [plain, with_records]: [&'static str; 2],
    query: impl Fn(&'static str) -> Query,
) -> sqlx::Result<Vec<PgRow>> {
    if !*has_records {
        let rows = query(plain).fetch_all(&mut *conn).await?;
        let is_null = |row: &PgRow, column| row.try_get_raw(column).is_ok_and(|it| it.is_null());
        *has_records = rows
            .iter()
            .any(|row| is_null(row, "payload") && !is_null(row, "id"));
        if !*has_records {
            return Ok(rows);
        }
    }
    query(with_records).fetch_all(conn).await
}

/// Reads the oldest events that may be sent.
#[derive(Debug)]
pub(crate) struct Scan {
    pub(crate) filter: Filter,
    /// The ids of aggregates.
    pub(crate) except: Vec<String>,
    /// A row number.
    pub(crate) from: i64,
    /// Events that have failed before are included only from this one.
    pub(crate) retries_from: Option<i64>,
    pub(crate) events: usize,
}

/// Where one statement of a scan has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stop {
    /// It has found as many rows or bytes as requested, the last with this number.
    Limit(i64),
    /// At the end of its window. The next one begins with this row number.
    Window(i64),
    /// At the end of the table, whose highest row number this is.
    End(i64),
}

impl Stop {
    /// The first row number that it has not covered.
    pub(crate) fn next(self) -> Option<i64> {
        match self {
            Self::Limit(last) => Some(last + 1),
            Self::Window(next) => Some(next),
            Self::End(_) => None,
        }
    }
}

impl Scan {
    pub(crate) async fn run(
        &self,
        conn: &mut PgConnection,
        has_records: &mut bool,
    ) -> Result<(Vec<Row>, Stop), Error> {
        let query = |sql| {
            let query = self.filter.bind(sql).bind(&self.except).bind(self.from);
            query
                .bind(self.retries_from)
                .bind(number(self.events))
                .bind(WINDOW)
        };
        let found = fetch(conn, has_records, with_records!(scan), query).await?;
        let first = found.first().ok_or(sqlx::Error::RowNotFound)?;
        let number = |column| first.try_get::<Option<i64>, _>(column);
        let mut rows = match number("id")? {
            Some(_) => found.iter().map(Row::from_row).collect::<Result<_, _>>()?,
            None => Vec::new(),
        };
        rows.sort_by_key(|row| row.id);
        let is_cut = found
            .last()
            .is_some_and(|row| row.try_get("is_last").unwrap_or(false));
        let newest = number("newest")?.unwrap_or_default();
        let stop = match (rows.last(), number("start")?) {
            (Some(last), _) if is_cut || rows.len() >= self.events => Stop::Limit(last.id),
            (_, Some(start)) if start + WINDOW <= newest => Stop::Window(start + WINDOW),
            _ => Stop::End(newest),
        };
        Ok((rows, stop))
    }
}

/// Reads the wanted events, also those that are flagged as blocked. Retries are left to a [`Scan`].
#[derive(Debug)]
pub(crate) struct Follow {
    pub(crate) filter: Filter,
    pub(crate) wanted: Vec<Wanted>,
}

/// The next events of one aggregate.
#[derive(Debug)]
pub(crate) struct Wanted {
    pub(crate) aggregate: Aggregate,
    pub(crate) after_version: i64,
    pub(crate) events: usize,
}

impl Follow {
    pub(crate) async fn run(
        &self,
        conn: &mut PgConnection,
        has_records: &mut bool,
    ) -> Result<Vec<Row>, Error> {
        let query = |sql| {
            let columns = self.wanted.iter().map(|it| {
                (
                    &*it.aggregate.kind,
                    &*it.aggregate.id,
                    it.after_version,
                    number(it.events),
                )
            });
            let (kinds, ids, versions, events): (Vec<_>, Vec<_>, Vec<_>, Vec<_>) =
                columns.collect();
            self.filter
                .bind(sql)
                .bind(kinds)
                .bind(ids)
                .bind(versions)
                .bind(events)
        };
        let found = fetch(conn, has_records, with_records!(follow), query).await?;
        let mut rows: Vec<Row> = found.iter().map(Row::from_row).collect::<Result<_, _>>()?;
        rows.sort_by_key(|row| row.aggregate_version);
        Ok(rows)
    }
}
