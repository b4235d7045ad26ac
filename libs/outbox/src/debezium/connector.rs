//! The configuration of a stock Debezium connector that publishes what the relay would, and its SQL.

use std::collections::{BTreeMap, BTreeSet};

use super::slot_name;

/// The fields that the trigger in debezium.sql gives every message.
const ATTRIBUTES: [&str; 10] = [
    "ce_aggregatetype",
    "ce_aggregateversion",
    "ce_dataschema",
    "ce_id",
    "ce_source",
    "ce_specversion",
    "ce_subject",
    "ce_time",
    "ce_type",
    "content-type",
];
const PUBLICATION: &str = "outbox";
const TEXT: &str = "org.apache.kafka.connect.storage.StringConverter";

#[rustfmt::skip]
const FIXED: &[(&str, &str)] = &[
    ("connector.class", "io.debezium.connector.postgresql.PostgresConnector"),
    ("plugin.name", "pgoutput"),
    // Events are messages in the log, so no table is read, and the publication is empty.
    ("message.prefix.include.list", "outbox"),
    ("publication.name", PUBLICATION),
    ("publication.autocreate.mode", "disabled"),
    ("table.exclude.list", ".*"),
    ("snapshot.mode", "no_data"),
    // A connector whose slot was replaced must fail, not skip events.
    ("offset.mismatch.strategy", "trust_offset"),
    // The slot of an idle database would keep the log of all others.
    ("heartbeat.interval.ms", "1000"),
    ("heartbeat.action.query", "SELECT pg_logical_emit_message(true, 'heartbeat', '')"),
    // The default delays events by up to 500 ms.
    ("poll.interval.ms", "10"),
    ("producer.override.linger.ms", "0"),
    // Kafka Connect turns it off by default. A retry must not change the order.
    ("producer.override.enable.idempotence", "true"),
    ("producer.override.acks", "all"),
    ("extended.headers.enabled", "false"),
    ("key.converter", TEXT),
    ("value.converter", TEXT),
    ("header.converter", TEXT),
    ("transforms", "decode,route,drop"),
    ("transforms.decode.type", "io.debezium.connector.postgresql.transforms.DecodeLogicalDecodingMessageContent"),
    ("transforms.route.type", "io.debezium.transforms.outbox.EventRouter"),
    ("transforms.route.route.by.field", "outbox_topic"),
    ("transforms.route.route.topic.replacement", "${routedByValue}"),
    ("transforms.route.table.field.event.id", "ce_id"),
    ("transforms.route.table.field.event.key", "ce_subject"),
    ("transforms.route.table.field.event.payload", "outbox_value"),
    // A header that an event lacks is left out. Before 3.6, Debezium knows only the second of these.
    ("transforms.route.table.field.additional.missing", "ignore"),
    ("transforms.route.table.fields.additional.error.on.missing", "false"),
    // The router's own copy of the event's id.
    ("transforms.drop.type", "org.apache.kafka.connect.transforms.DropHeaders"),
    ("transforms.drop.headers", "id"),
    // For the heartbeats' topic. Kafka Connect cannot exclude the others, so create those first.
    ("topic.creation.default.partitions", "1"),
    ("topic.creation.default.replication.factor", "-1"),
];

/// The connector of one outbox, for Debezium 3.5.2 or newer.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Connector {
    /// The host of the PostgreSQL primary. It must not be a connection pooler.
    pub host: String,
    /// The primary's port. Default: 5432.
    pub port: u16,
    /// The outbox's database.
    pub database: String,
    /// The role that [`sql`](Self::sql) creates. Default: `debezium`.
    pub role: String,
    /// The start of the name of the heartbeats' topic. Default: `outbox.heartbeat`.
    pub heartbeat_topics: String,
    /// The names of the events' own headers. **Debezium sends no others.** Default: `traceparent` and `tracestate`.
    pub headers: Vec<String>,
}

impl Connector {
    /// Returns the default settings for the outbox in `database`.
    pub fn new(host: impl Into<String>, database: impl Into<String>) -> Self {
        Self {
            host: host.into(),
            port: 5432,
            database: database.into(),
            role: "debezium".to_owned(),
            heartbeat_topics: "outbox.heartbeat".to_owned(),
            headers: vec!["traceparent".to_owned(), "tracestate".to_owned()],
        }
    }

    /// Returns the connector's name in Kafka Connect, which is also that of its replication slot.
    pub fn name(&self) -> String {
        slot_name(&self.database)
    }

    /// Returns the connector's configuration for Kafka Connect. Add `database.password` to it.
    pub fn config(&self) -> BTreeMap<String, String> {
        // Sorted, as the relay sends them.
        let own = self.headers.iter().map(String::as_str);
        let headers: BTreeSet<&str> = own.chain(ATTRIBUTES).collect();
        let placement: Vec<_> = headers.iter().map(|it| format!("{it}:header")).collect();
        let settings = [
            ("database.hostname", self.host.clone()),
            ("database.port", self.port.to_string()),
            ("database.dbname", self.database.clone()),
            ("database.user", self.role.clone()),
            ("slot.name", self.name()),
            ("topic.prefix", self.name()),
            ("topic.heartbeat.prefix", self.heartbeat_topics.clone()),
            (
                "transforms.route.table.fields.additional.placement",
                placement.join(","),
            ),
        ];
        let fixed = FIXED.iter().map(|&(name, value)| (name, value.to_owned()));
        let all = fixed.chain(settings);
        all.map(|(name, value)| (name.to_owned(), value)).collect()
    }

    /// Returns the SQL that creates the connector's role, without a password, and its publication. Run it in the
    /// outbox's database, as a member of its owner that may grant `REPLICATION`, or `rds_replication` on Amazon RDS. It
    /// can be repeated.
    pub fn sql(&self) -> String {
        let quoted = |name: &str| format!("\"{}\"", name.replace('"', "\"\""));
        let literal = |text: &str| format!("'{}'", text.replace('\'', "''"));
        let (role, name, database) = (
            quoted(&self.role),
            literal(&self.role),
            quoted(&self.database),
        );
        let block = |body: String| format!("DO {};\n", literal(&format!("BEGIN {body} END")));
        [
            block(format!("CREATE ROLE {role} LOGIN; EXCEPTION WHEN duplicate_object THEN")),
            block(format!(
                "IF to_regrole('rds_replication') IS NOT NULL THEN GRANT rds_replication TO {role};
  ELSIF NOT (SELECT rolreplication FROM pg_roles WHERE rolname = {name}) THEN ALTER ROLE {role} REPLICATION; END IF;
  EXCEPTION WHEN insufficient_privilege THEN
  RAISE '% may not give % the right to replicate', current_user, {name}
    USING HINT = 'Run this as a superuser, or as a role that has REPLICATION or may grant rds_replication.';"
            )),
            // Without the owner's rights, GRANT only warns.
            block(format!(
                "GRANT CONNECT ON DATABASE {database} TO {role};
  IF NOT has_database_privilege({name}, current_database(), 'CONNECT') THEN
  RAISE 'cannot grant CONNECT: run this in the outbox''s database, as a member of its owner'; END IF;"
            )),
            block(format!("CREATE PUBLICATION {PUBLICATION}; EXCEPTION WHEN duplicate_object THEN")),
        ]
        .concat()
    }
}
