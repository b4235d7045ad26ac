//! Stores events, with one statement in the caller's transaction.
//!
//! A service cannot change its database and publish to Kafka atomically. If it commits first, a crash loses the event.
//! If it publishes first, the event may describe a change that is then rolled back. So the event is stored with the
//! change, and a relay publishes it after the commit.
//!
//! An event gets two rows. The one in `outbox_events` has its content. The small one in `outbox_pending` says that it
//! is not published yet, and the relay deletes it once the broker has acknowledged the event.

use serde_json::{Map, Value};
use sqlx::{PgConnection, types::Json};
use tercet_statements::{Column, Results, Statement};

use crate::{Appended, Error, NewEvent};

pub(crate) const VERSION_CONSTRAINT: &str = "outbox_events_aggregate_version";

/// Stores `event` in the caller's transaction. It is published if, and only if, that commits.
///
/// Call [`Wake::notify`] after the commit, so that the relay publishes it immediately and not at its next
/// poll. A service that writes everything in one statement can call the SQL function `outbox_append(…)`
/// there instead.
///
/// [`Wake::notify`]: crate::Wake::notify
pub async fn enqueue(conn: &mut PgConnection, event: NewEvent) -> Result<Appended, Error> {
    let version_taken = Error::VersionTaken {
        aggregate_type: event.aggregate_type.clone(),
        aggregate_id: event.aggregate_id.clone(),
        aggregate_version: event.aggregate_version,
    };
    match enqueue_all(conn, vec![event]).await {
        Ok(mut appended) => appended
            .pop()
            .ok_or(Error::Database(sqlx::Error::RowNotFound)),
        // The insert has waited if another transaction was storing this version. The error means that it
        // committed.
        Err(Error::Database(sqlx::Error::Database(error)))
            if error.constraint() == Some(VERSION_CONSTRAINT) =>
        {
            Err(version_taken)
        }
        Err(error) => Err(error),
    }
}

/// Stores many events with one statement, as [`enqueue`] does for one. Returns them in the same order.
///
/// # Errors
/// A version that exists is a [`Error::Database`] here: the database does not say which event has it.
pub async fn enqueue_all(
    conn: &mut PgConnection,
    events: Vec<NewEvent>,
) -> Result<Vec<Appended>, Error> {
    let mut statement = Statement::new();
    let enqueued = enqueue_in(&mut statement, events)?;
    enqueued.appended(&statement.execute(conn).await?)
}

/// As `outbox_append` does it for one event.
const ENQUEUE: &str = "outbox_clock AS MATERIALIZED (
         SELECT written, jsonb_build_object('occurredAt',
                    to_char(written AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')) AS fields
           FROM clock_timestamp() AS written
     ), outbox_stored AS (
         INSERT INTO outbox_events (event_id, aggregate_type, aggregate_id, aggregate_version,
             topic, event_type, payload, headers, created_at)
         SELECT event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type,
                body || (SELECT fields FROM outbox_clock), headers, (SELECT written FROM outbox_clock)
           FROM unnest($1::uuid[], $2::text[], $3::text[], $4::bigint[], $5::text[],
                       $6::text[], $7::jsonb[], $8::jsonb[]) WITH ORDINALITY
                AS event (event_id, aggregate_type, aggregate_id, aggregate_version, topic,
                          event_type, body, headers, ordinal)
          ORDER BY ordinal
         RETURNING id, aggregate_type, aggregate_id, aggregate_version
     ), outbox_queued AS (
         INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version)
         SELECT id, outbox_partition(aggregate_id), aggregate_type, aggregate_id, aggregate_version
           FROM outbox_stored
     )";

/// Adds the work of [`enqueue_all`] to `statement`, which saves a round trip. Call it once for a statement.
///
/// Each aggregate must be new, or locked by an earlier statement: `occurredAt` may be read before the other parts run.
pub fn enqueue_in(statement: &mut Statement, events: Vec<NewEvent>) -> Result<Enqueued, Error> {
    if let Some(event) = events.iter().find(|event| !event.payload.is_object()) {
        return Err(Error::PayloadNotAnObject {
            event_type: event.event_type.clone(),
        });
    }
    statement
        .with(ENQUEUE)
        .bind(column(&events, |event| event.event_id))
        .bind(column(&events, |event| event.aggregate_type.as_str()))
        .bind(column(&events, |event| event.aggregate_id.as_str()))
        .bind(column(&events, |event| event.aggregate_version))
        .bind(column(&events, |event| event.topic.as_str()))
        .bind(column(&events, |event| event.event_type.as_str()))
        .bind(column(&events, |event| &event.payload))
        .bind(column(&events, |event| Json(&event.headers)));
    Ok(Enqueued {
        events,
        ids: statement.select("ARRAY(SELECT id FROM outbox_stored)"),
        added_fields: statement.select(Enqueued::ADDED_FIELDS),
    })
}

/// The events that [`enqueue_in`] has added to a statement.
#[derive(Debug)]
#[must_use = "the relay gets the events sooner by `Wake::committed`"]
pub struct Enqueued {
    events: Vec<NewEvent>,
    ids: Column<Vec<i64>>,
    added_fields: Column<Json<Map<String, Value>>>,
}

impl Enqueued {
    /// An SQL expression for later parts of the statement: the `jsonb` object that is added to each payload.
    pub const ADDED_FIELDS: &str = "(SELECT fields FROM outbox_clock)";

    /// Returns the events as the statement has stored them, in the same order.
    pub fn appended(self, results: &Results) -> Result<Vec<Appended>, Error> {
        let Json(added_fields) = results.get(self.added_fields)?;
        // The ids were assigned in the order of the events.
        let mut ids = results.get(self.ids)?;
        ids.sort_unstable();
        let append = |(mut event, id): (NewEvent, i64)| {
            if let Value::Object(payload) = &mut event.payload {
                payload.extend(added_fields.clone());
            }
            Appended { id, event }
        };
        Ok(self.events.into_iter().zip(ids).map(append).collect())
    }
}

fn column<'a, T>(events: &'a [NewEvent], value: impl Fn(&'a NewEvent) -> T) -> Vec<T> {
    events.iter().map(value).collect()
}
