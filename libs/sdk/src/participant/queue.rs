//! The rows of the calls that wait. A writer of a call's row locks its step's guard first.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use sqlx::{
    AssertSqlSafe, FromRow as _, PgConnection, Postgres, Row as _,
    postgres::{PgArguments, PgRow},
    query::Query,
    types::Json,
};
use tercet_participant::{CommandKey, Direction, OpenCommand};
use tercet_statements::Statement;
use uuid::Uuid;

use super::{
    pace::SharedPace,
    request::{Follows, Request},
    store::keys,
};

/// The parts of a queue from which the service `$1` may take calls for its handlers `$2`, each with the time from which
/// it may. `$3` and `$4` are the handlers and the interval of [the pace](super::pace).
///
/// Another service's sagas may have abandoned their calls, so those wait unless it has [just reported](crate::abandoned).
const CLASSES: &str = "
    SELECT handler, orchestrator, was_put_off,
           coalesce((SELECT max(greatest(last_call + make_interval(secs => $4), next_call, CASE WHEN was_put_off THEN next_repeat END))
                       FROM tercet_paces WHERE handler = ANY ($3)), '-infinity') AS opens
      FROM unnest($2::text[]) AS handler, unnest('{f,t}'::boolean[]) AS was_put_off, LATERAL (
           SELECT $1::text UNION
           SELECT unnest(ARRAY(SELECT name FROM tercet_orchestrators
                                WHERE participant = $1 AND reported_at > statement_timestamp() - interval '3 s') || ''::text)
            WHERE split_part(handler, '/', 1) = $1) AS served (orchestrator)";
const IN_CLASS: &str = "(call.handler, call.orchestrator, call.put_offs > 0) = (class.handler, class.orchestrator, class.was_put_off)";
/// So many calls may be locked by other transactions before the rest of the queue waits for them.
const LOCKED_MAX: usize = 32;

/// A call that waits for its turn, or that has had it.
#[derive(Clone)]
pub(super) struct QueuedCall {
    pub(super) handler: String,
    pub(super) orchestrator: String,
    pub(super) request: Request,
    pub(super) traceparent: Option<String>,
    /// Its saga no longer asks, so it must be told of an error.
    pub(super) is_asleep: bool,
    /// How often in a row it was put off.
    pub(super) put_offs: i32,
    /// The first of those times, in seconds since the Unix epoch on the database's clock.
    pub(super) put_off_since: Option<f64>,
    /// The time until its turn.
    pub(super) pause: Duration,
}

/// The column `request`.
#[derive(Serialize, Deserialize)]
struct StoredRequest {
    command_id: String,
    subject_id: Uuid,
    payload: String,
    follows: Follows,
    traceparent: Option<String>,
}

impl QueuedCall {
    fn stored_request(&self) -> Json<StoredRequest> {
        let request = &self.request;
        Json(StoredRequest {
            command_id: request.key.command_id.clone(),
            subject_id: request.subject_id,
            payload: request.payload.clone(),
            follows: request.follows,
            traceparent: self.traceparent.clone(),
        })
    }

    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let Json::<StoredRequest>(stored) = row.try_get("request")?;
        let is_forward = row.try_get::<&str, _>("direction")? == Direction::Forward.as_str();
        let time_left: Option<f64> = row.try_get("time_left")?;
        let request = Request {
            key: CommandKey {
                saga_id: row.try_get("saga_id")?,
                step: row.try_get("step")?,
                command_id: stored.command_id,
                // The guard has admitted the command already.
                epoch: 0,
            },
            direction: if is_forward {
                Direction::Forward
            } else {
                Direction::Backward
            },
            subject_id: stored.subject_id,
            payload: stored.payload,
            follows: stored.follows,
            orchestrator: None,
            is_first: false,
            is_behind: false,
            begin_by: time_left.and_then(|left| Instant::now().checked_add(seconds(left))),
        };
        Ok(Self {
            handler: row.try_get("handler")?,
            orchestrator: row.try_get("orchestrator")?,
            request,
            traceparent: stored.traceparent,
            is_asleep: row.try_get("is_asleep")?,
            put_offs: row.try_get("put_offs")?,
            put_off_since: row.try_get("since")?,
            pause: Duration::ZERO,
        })
    }
}

fn seconds(seconds: f64) -> Duration {
    Duration::try_from_secs_f64(seconds).unwrap_or_default()
}

fn column<'a, T>(calls: &'a [QueuedCall], value: impl Fn(&'a QueuedCall) -> T) -> Vec<T> {
    calls.iter().map(value).collect()
}

/// Adds the calls to the end of the queue. One that is in it already keeps its place, and an undo replaces its step.
///
/// A call that is put off for long backs off, to once a minute after an hour and to once an hour at most.
pub(super) fn add(statement: &mut Statement, calls: &[QueuedCall]) {
    let time_left = |time: Instant| time.saturating_duration_since(Instant::now()).as_secs_f64();
    let upsert = statement.with(
        "calls_queued AS (
             INSERT INTO tercet_queued_calls AS old
             SELECT saga_id, step, direction, handler, orchestrator,
                    clock_timestamp() + greatest(make_interval(secs => pause), least((now() - to_timestamp(coalesce(since, extract(epoch FROM now())))) / 60, '1 hour')),
                    request, clock_timestamp() + make_interval(secs => time_left), is_asleep, put_offs,
                    CASE WHEN put_offs > 0 THEN coalesce(to_timestamp(since), now()) END
               FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::jsonb[], $6::float8[], $7::bool[], $8::int[], $9::float8[], $10::float8[], $11::text[])
                    AS it (saga_id, step, direction, handler, request, time_left, is_asleep, put_offs, since, pause, orchestrator)
                 ON CONFLICT (saga_id, step) DO UPDATE
                SET (direction, handler, orchestrator, request, begin_by, is_asleep)
                  = (excluded.direction, excluded.handler, excluded.orchestrator, excluded.request, excluded.begin_by, excluded.is_asleep),
                    (turn, put_offs, put_off_since) = (
                        SELECT old.turn, old.put_offs, old.put_off_since WHERE old.direction = excluded.direction UNION ALL
                        SELECT excluded.turn, 0, NULL WHERE old.direction <> excluded.direction))",
    );
    upsert
        .bind(column(calls, |call| call.request.key.saga_id))
        .bind(column(calls, |call| &*call.request.key.step))
        .bind(column(calls, |call| call.request.direction.as_str()))
        .bind(column(calls, |call| &*call.handler))
        .bind(column(calls, QueuedCall::stored_request))
        .bind(column(calls, |call| call.request.begin_by.map(time_left)))
        .bind(column(calls, |call| call.is_asleep))
        .bind(column(calls, |call| call.put_offs))
        .bind(column(calls, |call| call.put_off_since))
        .bind(column(calls, |call| call.pause.as_secs_f64()))
        .bind(column(calls, |call| &*call.orchestrator));
}

pub(super) fn remove(statement: &mut Statement, commands: &[OpenCommand]) {
    let (sagas, steps, _) = keys(commands);
    // With the LIMIT, the planner expects one row, and looks each call up by its key.
    let delete = statement.with(
        "calls_removed AS (
             DELETE FROM tercet_queued_calls AS call
              USING (SELECT * FROM unnest($1::uuid[], $2::text[]) LIMIT cardinality($1)) AS it (saga_id, step)
              WHERE (call.saga_id, call.step) = (it.saga_id, it.step))",
    );
    delete.bind(sagas).bind(steps);
}

/// Locks the steps of these commands, and returns the sagas of those that no other transaction has locked.
pub(super) async fn lock_steps(
    conn: &mut PgConnection,
    commands: &[OpenCommand],
) -> sqlx::Result<Vec<Uuid>> {
    let (sagas, steps, _) = keys(commands);
    let lock = sqlx::query_scalar(
        "SELECT it.saga_id FROM unnest($1::uuid[], $2::text[]) AS it (saga_id, step), LATERAL (
             SELECT FROM command_guards WHERE (saga_id, step, direction) = (it.saga_id, it.step, 'FORWARD')
                FOR UPDATE SKIP LOCKED) AS guard",
    );
    lock.bind(sagas).bind(steps).fetch_all(conn).await
}

/// An end of the queue.
#[derive(Clone, Copy)]
pub(super) enum End {
    Oldest,
    Newest,
}

/// The calls to one system that wait for some of its handlers.
pub(super) struct Queue<'a> {
    pub(super) service: &'a str,
    pub(super) handlers: &'a [&'a str],
    pub(super) pace: &'a SharedPace,
}

impl Queue<'_> {
    /// `sql` has [`CLASSES`].
    fn query(&self, sql: String) -> Query<'_, Postgres, PgArguments> {
        let query = sqlx::query(AssertSqlSafe(sql));
        let query = query.bind(self.service).bind(self.handlers);
        query
            .bind(&self.pace.handlers)
            .bind(self.pace.interval.as_secs_f64())
    }

    /// Returns whether the system takes a new call now, and none waits before it.
    pub(super) async fn is_open(&self, conn: &mut PgConnection) -> sqlx::Result<bool> {
        let query = self.query(format!(
            "SELECT bool_and(CASE WHEN opens > statement_timestamp() THEN was_put_off ELSE
                        (SELECT turn FROM tercet_queued_calls AS call WHERE {IN_CLASS} ORDER BY turn LIMIT 1) <= statement_timestamp() IS NOT TRUE END)
               FROM ({CLASSES}) AS class"
        ));
        query.fetch_one(conn).await?.try_get(0)
    }

    /// Returns the time until a call may begin, or `None` if none waits.
    pub(super) async fn next_turn(
        &self,
        conn: &mut PgConnection,
    ) -> sqlx::Result<Option<Duration>> {
        let query = self.query(format!(
            "SELECT extract(epoch FROM min(greatest(turn, opens)) - clock_timestamp())::float8 FROM ({CLASSES}) AS class,
                    LATERAL (SELECT turn FROM tercet_queued_calls AS call WHERE {IN_CLASS} ORDER BY turn LIMIT 1) AS first"
        ));
        let pause: Option<f64> = query.fetch_one(conn).await?.try_get(0)?;
        Ok(pause.map(seconds))
    }

    /// Locks the steps of up to `limit` calls whose turn has come, and returns those calls.
    pub(super) async fn lock_next(
        &self,
        conn: &mut PgConnection,
        end: End,
        limit: usize,
    ) -> sqlx::Result<Vec<QueuedCall>> {
        let order = match end {
            End::Oldest => "ORDER BY turn",
            End::Newest => "ORDER BY turn DESC",
        };
        let lock = self.query(format!(
            "WITH due AS MATERIALIZED (
                 SELECT first.* FROM ({CLASSES}) AS class, LATERAL (
                        SELECT saga_id, step, turn FROM tercet_queued_calls AS call
                         WHERE {IN_CLASS} AND turn <= statement_timestamp() {order} LIMIT $5 + {LOCKED_MAX}) AS first
                  WHERE opens <= statement_timestamp() {order})
             SELECT saga_id, step FROM due, LATERAL (
                    SELECT FROM command_guards WHERE (saga_id, step, direction) = (due.saga_id, due.step, 'FORWARD')
                       FOR UPDATE SKIP LOCKED) AS guard LIMIT $5"
        ));
        let lock = lock.bind(i64::try_from(limit).unwrap_or(1));
        let lock = lock.try_map(|row| <(Uuid, String)>::from_row(&row));
        let (sagas, steps): (Vec<_>, Vec<_>) =
            lock.fetch_all(&mut *conn).await?.into_iter().unzip();
        // A second statement, because another replica may have taken a call since the snapshot of the first.
        let read = sqlx::query(
            "SELECT call.*, extract(epoch FROM begin_by - clock_timestamp())::float8 AS time_left,
                    extract(epoch FROM put_off_since)::float8 AS since
               FROM unnest($1::uuid[], $2::text[]) AS it (saga_id, step), LATERAL (
                    SELECT * FROM tercet_queued_calls WHERE (saga_id, step) = (it.saga_id, it.step) LIMIT 1) AS call
              WHERE turn <= statement_timestamp()",
        );
        let rows = read.bind(sagas).bind(steps).fetch_all(conn).await?;
        rows.iter().map(QueuedCall::from_row).collect()
    }
}
