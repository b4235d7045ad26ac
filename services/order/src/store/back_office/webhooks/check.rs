//! Table `webhook_check`: compares the outbox with the consumer's inbox, each event once.
//!
//! The outbox keeps the events that the check has not passed, however old they are. Migration 36 has that trigger.

use std::time::Duration;

use sqlx::{AssertSqlSafe, Executor as _, PgPool, Row as _};
use tercet_crash_point::durable;

use super::{CHUNK, CONSUMER, CRASH_POINT, IN_INDEX_ORDER};

/// The time that an event may take from the outbox to the inbox.
pub(crate) const TRANSIT_MAX: Duration = Duration::from_secs(15);

/// A published event that the consumer has not handled.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Missed {
    pub(crate) id: i64,
    /// A time before it and all later events, in RFC 3339.
    pub(crate) since: String,
}

/// Makes the check look for the event types that any endpoint wants, and returns whether there are any. It begins at the
/// present with the first endpoint, and ends with the last one.
pub(crate) async fn follow_endpoints(pool: &PgPool) -> sqlx::Result<bool> {
    let follow = sqlx::query_scalar(
        r#"WITH wanted AS (
               SELECT array_agg(DISTINCT kind COLLATE "C" ORDER BY kind COLLATE "C") AS kinds
                 FROM webhook_endpoints, unnest(event_types) AS kind),
           ended AS (DELETE FROM webhook_check USING wanted WHERE kinds IS NULL),
           changed AS (
               INSERT INTO webhook_check (event_types, since, checked_id)
               SELECT kinds, now(), (SELECT coalesce(max(id), 0) FROM outbox_events) FROM wanted
                WHERE kinds IS NOT NULL AND NOT EXISTS (SELECT FROM webhook_check WHERE event_types = kinds)
                   ON CONFLICT (is_only) DO UPDATE SET event_types = excluded.event_types)
           SELECT kinds IS NOT NULL FROM wanted"#,
    );
    durable(CRASH_POINT, follow.fetch_one(pool)).await
}

/// Advances to the first event that is on its way or missed, and returns it if it is missed.
pub(crate) async fn advance(pool: &PgPool) -> sqlx::Result<Option<Missed>> {
    loop {
        let chunk = sqlx::raw_sql(AssertSqlSafe(next_chunk()));
        let Some(row) = pool.fetch_all(chunk).await?.pop() else {
            return Ok(None);
        };
        let (from, to): (i64, i64) = (row.try_get("checked_id")?, row.try_get("reached_id")?);
        if to > from {
            let save =
                sqlx::query("UPDATE webhook_check SET checked_id = $1 WHERE checked_id < $1");
            durable(CRASH_POINT, save.bind(to).execute(pool)).await?;
            tercet_service_kit::work::progressed();
        }
        if to - from < CHUNK {
            let since: Option<String> = row.try_get("missed_since")?;
            return Ok(since.map(|since| Missed { id: to + 1, since }));
        }
    }
}

/// Quarantined events and dead letters have alerts of their own, and must not stop the check of later events. Row
/// numbers and times are not taken at the same moment, so the time to republish from is a minute earlier.
fn next_chunk() -> String {
    let transit = TRANSIT_MAX.as_secs();
    let chunk =
        format!("SELECT * FROM outbox_events WHERE id > checked_id ORDER BY id LIMIT {CHUNK}");
    format!(
        r#"{IN_INDEX_ORDER};
        SELECT checked_id, coalesce(stop.id - 1, (SELECT max(id) FROM ({chunk}) AS e), checked_id) AS reached_id,
               CASE state WHEN 'missed' THEN to_char(created_at AT TIME ZONE 'UTC' - interval '1 minute',
                                                     'YYYY-MM-DD"T"HH24:MI:SS"Z"') END AS missed_since
          FROM webhook_check LEFT JOIN LATERAL (
               SELECT * FROM (
                   SELECT id, created_at, CASE
                       WHEN created_at > now() - interval '{transit} s' THEN 'on its way'
                       WHEN event_type <> ALL (event_types) OR created_at < since
                         OR (SELECT true FROM inbox_messages WHERE consumer = '{CONSUMER}' AND message_id = e.event_id)
                         OR (SELECT held OR quarantined_at IS NOT NULL FROM outbox_pending WHERE id = e.id) THEN 'done'
                       WHEN (SELECT true FROM outbox_pending WHERE id = e.id)
                         OR id > (SELECT confirmed_id FROM outbox_debezium) THEN 'on its way'
                       WHEN event_id::text IN (SELECT message_id FROM dead_letters WHERE redriven_at IS NULL)
                         OR event_id IN (SELECT event_id FROM outbox_decisions WHERE stand_in_id IS NOT NULL) THEN 'done'
                       ELSE 'missed' END AS state
                     FROM ({chunk}) AS e) AS judged
                WHERE state <> 'done' ORDER BY id LIMIT 1) AS stop ON true"#
    )
}

#[cfg(test)]
mod tests {
    use sqlx::postgres::PgPoolOptions;
    use tercet_testbed::postgres::{TestDatabase, rows_read};

    use super::*;
    use crate::{MIGRATOR, store::back_office::webhooks::register};

    /// 2,500 published events, of which the consumer has got all but 1,500 and 2,400.
    const EVENTS: &str = "
        INSERT INTO outbox_events (event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type,
                                   payload, created_at)
        SELECT md5(n::text)::uuid, 'order', n, 1, 'orders', 'a', '{}', now() - interval '1 hour'
          FROM generate_series(1, 2500) AS n;
        INSERT INTO inbox_messages SELECT 'webhooks', event_id FROM outbox_events WHERE id NOT IN (1500, 2400);
        UPDATE webhook_check SET since = now() - interval '900 days'";

    /// A change, and the missed event that is found after it.
    const CASES: [(&str, Option<i64>); 10] = [
        ("SELECT", Some(1500)),
        ("UPDATE webhook_check SET since = now()", None),
        ("UPDATE outbox_events SET created_at = now() WHERE id = 1500", None),
        ("INSERT INTO outbox_pending VALUES (1500, 0, 'order', '1500', 1)", None),
        ("UPDATE outbox_debezium SET confirmed_id = 1499", None),
        ("UPDATE outbox_events SET event_type = 'unwanted' WHERE id = 1500", Some(2400)),
        ("UPDATE outbox_events SET created_at = now() - interval '800 days' WHERE id = 1500", Some(1500)),
        ("INSERT INTO outbox_pending VALUES (1500, 0, 'order', '1500', 1, 9, now(), false, now())", Some(2400)),
        (
            "INSERT INTO outbox_decisions (event_id, decision, actor, reason, stand_in_id)
             VALUES (md5('1500')::uuid, 'DISCARDED', 'ann', 'too large', gen_random_uuid())",
            Some(2400),
        ),
        (
            "INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, message_id, payload, headers, error)
             VALUES ('group', 'orders', 0, 0, md5('1500')::uuid, '', '{}', 'crashed')",
            Some(2400),
        ),
    ];

    /// The pool has one connection, whose transaction stays open, so that the database's time stands still.
    async fn database() -> (TestDatabase, PgPool) {
        let database = TestDatabase::migrated("order", &MIGRATOR).await;
        let options = PgPoolOptions::new().max_connections(1);
        let pool = options.connect(database.url()).await.unwrap();
        pool.execute("BEGIN").await.unwrap();
        assert_eq!(missed(&pool, &["a"]).await, None);
        pool.execute(EVENTS).await.unwrap();
        pool.execute("SAVEPOINT filled").await.unwrap();
        (database, pool)
    }

    async fn missed(pool: &PgPool, event_types: &[&str]) -> Option<i64> {
        let event_types = event_types.iter().map(|&kind| kind.to_owned()).collect();
        let endpoints = [("shop", event_types)].into();
        register(pool, &endpoints).await.unwrap();
        advance(pool).await.unwrap().map(|missed| missed.id)
    }

    #[tokio::test]
    async fn only_lost_events_are_missed_and_none_is_read_again() {
        let (_database, pool) = database().await;
        for (change, expected) in CASES {
            pool.execute(change).await.unwrap();
            assert_eq!(missed(&pool, &["a"]).await, expected, "{change}");
            let before = rows_read(&mut pool.acquire().await.unwrap()).await;
            assert_eq!(missed(&pool, &["a"]).await, expected, "{change}");
            let rows = rows_read(&mut pool.acquire().await.unwrap()).await - before;
            assert!(rows < 50, "{change}: {rows} rows read");
            pool.execute("ROLLBACK TO filled").await.unwrap();
        }
    }

    #[tokio::test]
    async fn missed_event_outlasts_retention_and_changes_of_settings() {
        let (_database, pool) = database().await;
        let age = "UPDATE outbox_events SET created_at = now() - interval '800 days'";
        pool.execute(age).await.unwrap();
        assert_eq!(missed(&pool, &["a", "b"]).await, Some(1500));
        register(&pool, &[].into()).await.unwrap();
        let purge = async || tercet_outbox::purge(&pool, Duration::from_hours(24)).await;
        assert_eq!(purge().await.unwrap(), 1_499);
        assert_eq!(missed(&pool, &["a"]).await, Some(1500));

        assert_eq!(missed(&pool, &[]).await, None);
        assert_eq!(purge().await.unwrap(), 1_001);
    }
}
