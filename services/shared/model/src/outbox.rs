//! The rows of a service's outbox. `tercet-outbox` writes them; it is not used here, because it needs Kafka.

use std::collections::HashSet;

use serde_json::Value;
use sqlx::{FromRow, PgConnection, Row as _, postgres::PgRow};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    Stored, When,
    installation::{has_facts, has_table},
    row,
};

/// An event in an outbox; read by its aggregate's id. Sorted by aggregate and version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// Equal to `ce_id`.
    pub id: Uuid,
    pub aggregate_type: String,
    pub aggregate_id: String,
    pub version: i64,
    pub topic: String,
    pub event_type: String,
    /// The command whose final outcome it is.
    pub outcome_of: Option<String>,
    /// The id of what was published in its place, if an operator discarded it.
    pub stand_in: Option<Uuid>,
    pub written: When,
    /// Set until the broker has acknowledged it.
    pub pending: Option<Pending>,
}

row! {
    /// The state of an event that is not published yet.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Pending {
        /// Tries that the broker refused.
        pub attempts: i32,
        pub last_error: Option<String>,
        pub quarantined: Option<When>,
        /// The outbox's partition; it has nothing to do with Kafka's.
        pub partition: i16,
        /// The relay that has the lease of that partition, or had it last.
        pub owner: Option<String>,
        /// Nothing if no relay ever had the lease, or gave it back.
        pub lease_until: Option<When>,
        pub owner_is_alive: bool,
    }
}

impl Pending {
    /// Whether a live relay publishes its partition now.
    pub fn is_leased(&self) -> bool {
        self.owner_is_alive && self.lease_until.is_some_and(|until| !until.is_past())
    }
}

/// Selects the events of the aggregates that meet `$wanted`. With `$or_all`, those of all.
macro_rules! events {
    // The index begins with the aggregate's type, so the types are listed first, with one index lookup for each.
    // A relay that cannot reach Kafka counts for no other and sets its row to the present, every second.
    // A lease whose row names a later end lasts only while its relay is alive.
    ($or_all:literal, $wanted:literal) => {
        concat!("
        SELECT e.event_id, e.aggregate_type, e.aggregate_id, e.aggregate_version, topic, event_type, stand_in_id,
               CASE WHEN headers->>'ce_outcome' = 'final' THEN headers->>'ce_commandid' END
                   AS outcome_of,
               ARRAY[e.created_at, now()] AS written,
               p.id IS NOT NULL AS is_pending, p.attempts, p.last_error, p.partition, l.owner,
               CASE WHEN p.quarantined_at IS NOT NULL THEN ARRAY[p.quarantined_at, now()] END
                   AS quarantined,
               CASE WHEN isfinite(l.lease_until) THEN ARRAY[least(l.lease_until, r.alive_until + interval '5 s'), now()]
                END AS lease_until,
               coalesce(r.alive_until > now() - interval '5 s', false) AS owner_is_alive
          FROM outbox_events e
          LEFT JOIN outbox_pending p ON p.id = e.id
          LEFT JOIN outbox_partitions l ON l.partition = p.partition
          LEFT JOIN outbox_relays r ON r.owner = l.owner
          LEFT JOIN (SELECT DISTINCT event_id, stand_in_id FROM outbox_decisions
                      WHERE stand_in_id IS NOT NULL) d ON d.event_id = e.event_id
         WHERE ", $or_all, " OR e.aggregate_id = ", $wanted, "
           AND e.aggregate_type = ANY (ARRAY(
                       WITH RECURSIVE types (name) AS (
                           SELECT min(aggregate_type) FROM outbox_events
                            UNION ALL
                           SELECT (SELECT min(aggregate_type) FROM outbox_events WHERE aggregate_type > name)
                             FROM types WHERE name IS NOT NULL)
                       SELECT name FROM types WHERE name IS NOT NULL))
         ORDER BY e.aggregate_id, e.aggregate_version")
    };
}

impl Stored for Event {
    const SELECT: &'static str = events!("$1::uuid IS NULL", "$1::text");
}

/// The events of these aggregates, sorted by aggregate and version.
pub async fn events_of(connection: &mut PgConnection, ids: &[String]) -> sqlx::Result<Vec<Event>> {
    let events = sqlx::query_as(events!("false", "ANY ($1)"));
    events.bind(ids).fetch_all(connection).await
}

/// The relays that have renewed their leases lately: their names, the ends of the leases, and the seconds until then.
pub async fn recent_relays(
    connection: &mut PgConnection,
) -> sqlx::Result<Vec<(String, OffsetDateTime, f64)>> {
    let relays = sqlx::query_as(
        "SELECT owner, alive_until, extract(epoch FROM alive_until - now())::float8 FROM outbox_relays
          WHERE alive_until > now() - interval '3 s'",
    );
    relays.fetch_all(connection).await
}

/// The topic of the latest event.
pub async fn latest_topic(connection: &mut PgConnection) -> sqlx::Result<Option<String>> {
    let topic = sqlx::query_scalar("SELECT topic FROM outbox_events ORDER BY id DESC LIMIT 1");
    topic.fetch_optional(connection).await
}

/// The topic that the database has published to: `expected`, or the same under another prefix. If the outbox is purged,
/// the installation's row has it. Before that row had a topic, only the offsets of the order history did.
pub async fn used_topic(
    connection: &mut PgConnection,
    expected: &str,
) -> sqlx::Result<Option<String>> {
    let mut latest = latest_topic(connection).await?;
    if latest.is_none() && has_facts(connection).await? {
        let stored = sqlx::query_scalar("SELECT topic FROM installation");
        latest = stored.fetch_one(&mut *connection).await?;
    }
    if latest.is_some() || !has_table(connection, "order_history_reader").await? {
        return Ok(latest);
    }
    let topic = sqlx::query_scalar(
        "SELECT topic FROM order_history_reader, jsonb_each_text(offsets), split_part(key, '/', 1) AS topic
          WHERE value <> '0' AND topic LIKE '%' || substring($1, '(?:[.][^.]+){3}$')
          ORDER BY topic <> $1, topic LIMIT 1",
    );
    topic.bind(expected).fetch_optional(connection).await
}

impl FromRow<'_, PgRow> for Event {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let is_pending: bool = row.try_get("is_pending")?;
        Ok(Self {
            id: row.try_get("event_id")?,
            aggregate_type: row.try_get("aggregate_type")?,
            aggregate_id: row.try_get("aggregate_id")?,
            version: row.try_get("aggregate_version")?,
            topic: row.try_get("topic")?,
            event_type: row.try_get("event_type")?,
            outcome_of: row.try_get("outcome_of")?,
            stand_in: row.try_get("stand_in_id")?,
            written: row.try_get("written")?,
            pending: is_pending.then(|| Pending::from_row(row)).transpose()?,
        })
    }
}

row! {
    /// The contents of an event.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Payload {
        pub created_at: OffsetDateTime,
        pub event_type: String,
        pub payload: Value,
    }
}

/// The events that name an order, oldest first. It reads the whole outbox.
pub async fn events_of_order(
    connection: &mut PgConnection,
    order_id: Uuid,
) -> sqlx::Result<Vec<Payload>> {
    sqlx::query_as(
        "SELECT created_at, event_type, payload FROM outbox_events
          WHERE payload->>'orderId' = $1 ORDER BY id",
    )
    .bind(order_id.to_string())
    .fetch_all(connection)
    .await
}

/// Whether any event is not published yet, or not confirmed by Debezium.
pub async fn has_pending(connection: &mut PgConnection) -> sqlx::Result<bool> {
    let confirmed_id = confirmed_id(connection).await?;
    sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM outbox_pending) OR (SELECT max(id) > $1 FROM outbox_events) IS TRUE",
    )
    .bind(confirmed_id)
    .fetch_one(connection)
    .await
}

/// Marks the events that Debezium has not confirmed as pending. Call it in the snapshot in which they were read.
pub async fn mark_unconfirmed(
    connection: &mut PgConnection,
    events: &mut [Event],
) -> sqlx::Result<()> {
    let Some(confirmed_id) = confirmed_id(connection).await? else {
        return Ok(());
    };
    let ids = sqlx::query_scalar(
        "SELECT event_id FROM outbox_events WHERE id > $1 AND event_id = ANY ($2)",
    );
    let ids = ids
        .bind(confirmed_id)
        .bind(events.iter().map(|event| event.id).collect::<Vec<_>>());
    let ids: HashSet<Uuid> = ids.fetch_all(connection).await?.into_iter().collect();
    for event in events.iter_mut().filter(|event| ids.contains(&event.id)) {
        event.pending.get_or_insert_with(|| Pending {
            attempts: 0,
            last_error: Some("Debezium has not confirmed it".to_owned()),
            quarantined: None,
            partition: 0,
            owner: None,
            lease_until: None,
            owner_is_alive: false,
        });
    }
    Ok(())
}

/// The row number up to which Debezium has confirmed the events. `None` while the relay publishes, as in an older schema.
pub(crate) async fn confirmed_id(connection: &mut PgConnection) -> sqlx::Result<Option<i64>> {
    if !has_table(connection, "outbox_debezium").await? {
        return Ok(None);
    }
    let id = sqlx::query_scalar("SELECT confirmed_id FROM outbox_debezium");
    id.fetch_one(connection).await
}
