//! The state of the slot, and what is wrong with it. Services and tools use the same words.

use sqlx::{PgConnection, Row as _, postgres::PgRow};
use uuid::Uuid;

use super::slot_name;
use crate::{Backlog, Error};

/// Longer than Kafka Connect's default `offset.flush.interval.ms`, after which it confirms.
const UNCONFIRMED_SECONDS_MAX: i64 = 90;

/// The state of an outbox: whether Debezium publishes it, and how far Debezium is.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// The row number up to which Debezium has confirmed the events. It is `None` while the relay publishes.
    pub confirmed_id: Option<i64>,
    /// The number of events after `confirmed_id`, counted up to 100,000. Most are on their topics already.
    pub unconfirmed: i64,
    /// The age of the first unconfirmed event, in seconds.
    pub unconfirmed_seconds: i64,
    /// A time before all unconfirmed events, in RFC 3339.
    pub unconfirmed_since: Option<String>,
    /// Whether a slot was lost, and its events were not published again.
    pub has_gap: bool,
    /// Whether any event waits for the relay.
    pub has_pending: bool,
    /// The replication slot.
    pub slot: Slot,
    /// Whether `max_slot_wal_keep_size` is set. Otherwise a slot can fill the disk.
    pub is_wal_limited: bool,
    /// The position of the log's end, in bytes.
    pub wal_end: i64,
    pub(super) epoch: i64,
    pub(super) last_id: i64,
}

/// A replication slot.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Slot {
    /// The slot's name, as [`slot_name`] returns it.
    pub name: String,
    /// The slot's state.
    pub state: SlotState,
    /// The position up to which the connector has confirmed the log.
    pub confirmed: Option<i64>,
}

/// The state of a replication slot.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum SlotState {
    /// The slot does not exist.
    #[default]
    Missing,
    /// PostgreSQL has removed log that the slot needs.
    Invalidated,
    /// No connector reads the slot. It keeps the log meanwhile.
    Inactive,
    /// A connector reads the slot.
    Active,
}

/// Why Debezium does not publish all events.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Problem {
    /// A description of what is wrong.
    pub what: String,
    /// The steps that an operator should take.
    pub remedy: String,
}

const STATUS: &str = r#"
    SELECT d.confirmed_id, d.epoch, d.has_gap,
           coalesce((SELECT max(id) FROM outbox_events), 0) AS last_id,
           (SELECT count(*) FROM (SELECT FROM outbox_events WHERE id > d.confirmed_id ORDER BY id LIMIT 100000) AS it)
               AS unconfirmed,
           coalesce(extract(epoch FROM now() - first.created_at)::bigint, 0) AS seconds,
           -- Row numbers and times are not taken at the same moment.
           to_char(first.created_at AT TIME ZONE 'UTC' - interval '1 minute', 'YYYY-MM-DD"T"HH24:MI:SS"Z"') AS since,
           (SELECT min(id) FROM outbox_pending) IS NOT NULL AS has_pending,
           current_setting('max_slot_wal_keep_size') <> '-1' AS is_wal_limited,
           (pg_current_wal_insert_lsn() - '0/0')::bigint AS wal_end,
           s.active, (s.confirmed_flush_lsn - '0/0')::bigint AS confirmed,
           -- Through JSON, because the column came with PostgreSQL 17.
           s.wal_status = 'lost' OR to_jsonb(s)->>'invalidation_reason' IS NOT NULL AS is_invalidated
      -- The planner takes a table that was never analyzed for hundreds of rows, and the JIT would compile each call.
      FROM (SELECT * FROM outbox_debezium LIMIT 1) AS d
      LEFT JOIN LATERAL (SELECT created_at FROM outbox_events WHERE id > d.confirmed_id ORDER BY id LIMIT 1) AS first
             ON true
      LEFT JOIN pg_replication_slots AS s ON s.slot_name = $1 AND s.database = current_database()"#;

/// Reads the outbox's status. Returns the default in a database without [`SCHEMA`](super::SCHEMA), and on a standby.
pub async fn status(conn: &mut PgConnection) -> Result<Status, Error> {
    let database = sqlx::query_scalar(
        "SELECT current_database()::text WHERE to_regclass('outbox_debezium') IS NOT NULL AND NOT pg_is_in_recovery()",
    );
    let Some::<String>(database) = database.fetch_optional(&mut *conn).await? else {
        return Ok(Status::default());
    };
    let name = slot_name(&database);
    // A copy of the schema alone lacks the row. Its trigger then leaves all events to the relay.
    let Some(row) = sqlx::query(STATUS).bind(&name).fetch_optional(conn).await? else {
        return Ok(Status::default());
    };
    Ok(Status {
        confirmed_id: row.try_get("confirmed_id")?,
        unconfirmed: row.try_get("unconfirmed")?,
        unconfirmed_seconds: row.try_get("seconds")?,
        unconfirmed_since: row.try_get("since")?,
        has_gap: row.try_get("has_gap")?,
        has_pending: row.try_get("has_pending")?,
        slot: slot(name, &row)?,
        is_wal_limited: row.try_get("is_wal_limited")?,
        wal_end: row.try_get("wal_end")?,
        epoch: row.try_get("epoch")?,
        last_id: row.try_get("last_id")?,
    })
}

fn slot(name: String, row: &PgRow) -> sqlx::Result<Slot> {
    let state = match (row.try_get("active")?, row.try_get("is_invalidated")?) {
        (None, _) => SlotState::Missing,
        (_, Some(true)) => SlotState::Invalidated,
        (Some(false), _) => SlotState::Inactive,
        (Some(true), _) => SlotState::Active,
    };
    Ok(Slot {
        name,
        state,
        confirmed: row.try_get("confirmed")?,
    })
}

/// Returns the id and the size in bytes of the largest among the first 10,000 unconfirmed events.
pub async fn largest_unconfirmed(conn: &mut PgConnection) -> Result<Option<(Uuid, i32)>, Error> {
    let largest = sqlx::query_as(
        "SELECT event_id, octet_length(payload::text)
           FROM (SELECT * FROM outbox_events WHERE id > (SELECT confirmed_id FROM outbox_debezium)
                  ORDER BY id LIMIT 10000) AS first
          ORDER BY 2 DESC LIMIT 1",
    );
    Ok(largest.fetch_optional(conn).await?)
}

impl Slot {
    /// Returns the SQL that drops this slot, and does nothing if Debezium has become the publisher meanwhile.
    pub fn drop_if_unused(&self) -> String {
        let name = &self.name;
        format!(
            "SELECT pg_drop_replication_slot('{name}') FROM outbox_debezium WHERE confirmed_id IS NULL"
        )
    }

    /// Returns whether the events that the slot had not delivered are no longer in the log.
    pub fn is_lost(&self) -> bool {
        matches!(self.state, SlotState::Missing | SlotState::Invalidated)
    }

    /// Returns whether the connector has confirmed the log up to `position`.
    pub fn has_confirmed(&self, position: i64) -> bool {
        !self.is_lost() && self.confirmed >= Some(position)
    }

    /// Returns why no connector reads the slot, or `None` if one does.
    pub fn fault(&self) -> Option<String> {
        let state = match self.state {
            SlotState::Missing => "is missing",
            SlotState::Invalidated => "is invalidated: PostgreSQL has removed log that it needs",
            SlotState::Inactive => "is inactive: no connector reads it",
            SlotState::Active => return None,
        };
        Some(format!("the replication slot {} {state}", self.name))
    }
}

impl Status {
    /// Returns whether Debezium publishes new events.
    pub fn is_debezium(&self) -> bool {
        self.confirmed_id.is_some()
    }

    /// Returns the unconfirmed events as a backlog. Returns `None` unless Debezium publishes and the relay has no
    /// [`backlog`](crate::backlog) of its own.
    pub fn backlog(&self) -> Option<Backlog> {
        (self.is_debezium() && !self.has_pending).then(|| Backlog {
            pending: self.unconfirmed,
            oldest_seconds: i32::try_from(self.unconfirmed_seconds).map_or(f64::MAX, f64::from),
            quarantined: 0,
        })
    }

    /// Returns the bytes of log that the slot has not confirmed, and keeps.
    pub fn lag_bytes(&self) -> i64 {
        let confirmed = self.slot.confirmed.filter(|_| !self.slot.is_lost());
        confirmed.map_or(0, |it| (self.wal_end - it).max(0))
    }

    /// Returns why Debezium does not publish all events. Returns `None` if it does, or if the relay is the publisher.
    pub fn problem(&self) -> Option<Problem> {
        if !self.is_debezium() {
            return None;
        }
        let (name, seconds) = (&self.slot.name, self.unconfirmed_seconds);
        let since = self.unconfirmed_since.as_ref();
        let since = since.map_or_else(String::new, |it| format!(" --since {it}"));
        let republish = format!("tercet outbox republish{since}");
        let (what, remedy) = match self.slot.fault() {
            Some(what) if self.slot.is_lost() => (
                what,
                format!(
                    "unless this database is a copy, reset the connector (tercet explain cdc), then: {republish}"
                ),
            ),
            Some(what) => (
                what,
                format!(
                    "start Kafka Connect, or read why its task failed: GET /connectors/{name}/status"
                ),
            ),
            None if self.has_gap => (
                format!(
                    "the replication slot {name} was lost, and the new one lacks the events of that time"
                ),
                republish,
            ),
            None if seconds > UNCONFIRMED_SECONDS_MAX => (
                format!("the connector {name} has not confirmed an event for {seconds} s"),
                "read Kafka Connect's log: does it reach Kafka, and does the topic exist?"
                    .to_owned(),
            ),
            None => return None,
        };
        Some(Problem { what, remedy })
    }
}

#[cfg(test)]
mod tests {
    use tercet_testbed::postgres::TestDatabase;

    use super::{SlotState::*, *};

    /// Each service reads the status every few seconds, and to compile it takes a third of a second.
    #[tokio::test]
    async fn status_among_many_events_is_too_cheap_for_the_jit() {
        let schema = [crate::SCHEMA, crate::debezium::SCHEMA];
        let database = TestDatabase::from_sql("status", &schema).await;
        let events = "INSERT INTO outbox_events (event_id, aggregate_type, aggregate_id, aggregate_version, topic,
                                                 event_type, payload, created_at)
                      SELECT gen_random_uuid(), 'order', n, 1, 'orders', 'test.v1.Happened', '{}', now()
                        FROM generate_series(1, 20000) AS n;
                      ANALYZE outbox_events";
        sqlx::raw_sql(events)
            .execute(database.pool())
            .await
            .unwrap();
        let explain = sqlx::AssertSqlSafe(format!("EXPLAIN (FORMAT JSON) {STATUS}"));
        let plan = sqlx::query_scalar(explain).bind("slot");
        let plan: serde_json::Value = plan.fetch_one(database.pool()).await.unwrap();
        let cost = plan[0]["Plan"]["Total Cost"].as_f64().unwrap();
        assert!(cost < 10_000.0, "{cost}; `jit_above_cost` is 100,000");
    }

    #[test]
    fn each_state_of_the_slot_has_its_problem() {
        for (state, has_gap, unconfirmed_seconds, expected) in [
            (Active, false, 90, None),
            (Active, false, 91, Some("has not confirmed")),
            (Active, true, 0, Some("was lost")),
            (Inactive, false, 0, Some("is inactive")),
            (Invalidated, true, 0, Some("is invalidated")),
            (Missing, false, 0, Some("is missing")),
        ] {
            let mut status = Status {
                unconfirmed_seconds,
                has_gap,
                ..Status::default()
            };
            status.slot.state = state;
            assert_eq!(status.problem(), None, "the relay publishes");
            status.confirmed_id = Some(0);
            let what = status.problem().map(|it| it.what);
            assert_eq!(what.is_some(), expected.is_some(), "{status:?}");
            assert!(
                what.zip(expected)
                    .is_none_or(|(it, words)| it.contains(words))
            );
        }
    }
}
