//! A database with events, and their topic.

use rdkafka::{
    ClientConfig,
    admin::{AdminClient, AdminOptions, NewTopic, TopicReplication},
    client::DefaultClientContext,
};
use sqlx::PgPool;
use tercet_outbox::{
    RelayOptions,
    quarantine::{self, Justification},
};
use uuid::Uuid;

use super::Shape;
use crate::{Result, postgres::Postgres};

const SCHEMAS: [&str; 3] = [
    tercet_outbox::SCHEMA,
    tercet_inbox::INBOX_SCHEMA,
    tercet_inbox::PURGE_INDEX,
];
/// `$2` aggregates take turns, each with `$3` consecutive events. Their `$5` bytes do not compress.
const FILL: &str = "
    INSERT INTO outbox_events
        (event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type, payload, created_at)
    SELECT lpad(to_hex(n + 1), 32, '0')::uuid, 'account', (n / $3 % $2)::text, n / ($2 * $3) * $3 + n % $3 + 1,
           $4, 'Changed', jsonb_build_object('text', text, 'occurredAt', now()), now()
      FROM generate_series(0, $1 - 1) AS n,
           (SELECT left(string_agg(md5(part::text), ''), $5::int) AS text FROM generate_series(0, $5 / 32) AS part) AS it";
const FIRST_EVENT: Uuid = Uuid::from_u128(1);
const CLEAR: &str = "
    TRUNCATE outbox_pending, outbox_relays, inbox_messages, dead_letters CASCADE;
    UPDATE outbox_partitions SET owner = NULL, lease_until = '-infinity'";
/// With `$1`, the first version is quarantined and the others are held.
const MAKE_PENDING: &str = "
    INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version, held, quarantined_at)
    SELECT id, outbox_partition(aggregate_id), aggregate_type, aggregate_id, aggregate_version,
           $1 AND aggregate_version > 1, CASE WHEN $1 AND aggregate_version = 1 THEN now() END
      FROM outbox_events ORDER BY id";

pub(super) struct Backlog {
    pub(super) url: String,
    pub(super) pool: PgPool,
    pub(super) brokers: String,
    pub(super) options: RelayOptions,
    pub(super) topic: String,
    pub(super) shape: Shape,
    pub(super) events: u32,
    pub(super) event_bytes: u32,
    admin: AdminClient<DefaultClientContext>,
}

impl Backlog {
    pub(super) async fn create(
        postgres: &mut Postgres,
        name: &'static str,
        brokers: &str,
    ) -> Result<Self> {
        let url = postgres.create_database(name).await?;
        let pool = PgPool::connect(&url).await?;
        for schema in SCHEMAS {
            sqlx::raw_sql(schema).execute(&pool).await?;
        }
        Ok(Self {
            url,
            pool,
            brokers: brokers.to_owned(),
            options: RelayOptions::new("bench", "//bench"),
            topic: String::new(),
            shape: Shape::Distinct,
            events: 0,
            event_bytes: 200,
            admin: ClientConfig::new()
                .set("bootstrap.servers", brokers)
                .create()?,
        })
    }

    /// Replaces the events, and creates a topic for them.
    pub(super) async fn fill(&mut self, shape: Shape, events: u32) -> Result {
        self.shape = shape;
        self.events = events;
        self.topic = format!("bench{}", Uuid::now_v7().simple());
        // A consumer's memory must not grow with them.
        let partitions = if shape == Shape::InboxSizes { 150 } else { 1 };
        let topic = NewTopic::new(&self.topic, partitions, TopicReplication::Fixed(1));
        for result in self
            .admin
            .create_topics([&topic], &AdminOptions::new())
            .await?
        {
            result.map_err(|(topic, why)| format!("cannot create {topic}: {why}"))?;
        }
        let events = i64::from(events);
        let (aggregates, run): (i64, i64) = match shape {
            Shape::Distinct
            | Shape::Sizes
            | Shape::InboxSizes
            | Shape::InboxDistinct
            | Shape::InboxDead => (events, 1),
            Shape::Interleaved => (100, 1),
            Shape::Runs => (events, 1_000),
            Shape::One | Shape::Requeued | Shape::InboxOne => (1, 1),
        };
        self.execute("TRUNCATE outbox_events").await?;
        let fill = sqlx::query(FILL).bind(events).bind(aggregates).bind(run);
        fill.bind(&self.topic)
            .bind(i64::from(self.event_bytes))
            .execute(&self.pool)
            .await?;
        self.execute("VACUUM ANALYZE outbox_events").await
    }

    /// Makes every event pending, and unknown to the inbox.
    pub(super) async fn reset(&self) -> Result {
        self.execute(CLEAR).await?;
        let is_quarantined = self.shape == Shape::Requeued;
        sqlx::query(MAKE_PENDING)
            .bind(is_quarantined)
            .execute(&self.pool)
            .await?;
        self.execute("ANALYZE outbox_pending").await?;
        if is_quarantined {
            let why = Justification {
                actor: "bench",
                reason: "to measure it",
            };
            let mut connection = self.pool.acquire().await?;
            quarantine::requeue(&mut connection, FIRST_EVENT, why).await?;
        }
        Ok(())
    }

    pub(super) async fn delete_topic(&self) -> Result {
        for result in self
            .admin
            .delete_topics(&[self.topic.as_str()], &AdminOptions::new())
            .await?
        {
            result.map_err(|(topic, why)| format!("cannot delete {topic}: {why}"))?;
        }
        Ok(())
    }

    async fn execute(&self, sql: &'static str) -> Result {
        sqlx::raw_sql(sql).execute(&self.pool).await?;
        Ok(())
    }
}
