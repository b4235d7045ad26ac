//! The consumer's settings, and those that it passes to librdkafka.

use std::time::Duration;

use rdkafka::{ClientConfig, config::RDKafkaLogLevel};
use tercet_connect::kafka::{DEFAULT_SESSION_TIMEOUT, KafkaSettings, Membership};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// A member learns of a rebalance only from the response to a heartbeat, and partitions that move wait for all members.
const HEARTBEAT_MAX: Duration = Duration::from_millis(200);

/// The settings of a [`Consumer`](crate::Consumer).
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ConsumerOptions {
    /// The brokers' addresses as `host:port`, separated by commas.
    pub brokers: String,
    /// The settings for TLS and SASL. The client is recreated when a credential's file changes. Default: none.
    pub kafka: KafkaSettings,
    /// The consumer group, and the consumer's name in dead letters.
    pub group: String,
    /// The topics to read. They may be created later.
    pub topics: Vec<String>,
    /// This process's name in the group (static membership). Two running processes must never share one. A
    /// process that restarts with the same name gets its partitions back immediately.
    pub instance_id: String,
    /// The `client.id` under which Kafka lists this member. Default: none, which means `instance_id`.
    pub client_id: Option<String>,
    /// The consumer joins its group only after this token is cancelled. Until then it is not ready, and its health
    /// reports connection errors. Default: none, so it joins immediately.
    pub join_after: Option<CancellationToken>,
    /// A membership that can change while the consumer runs. It replaces `instance_id`, `client_id` and `join_after`.
    /// When it changes, the consumer leaves its group, and joins again if it may. Default: none.
    pub membership: Option<watch::Receiver<Membership>>,
    /// How long after a crash other members take over the partitions. Default: 8 s.
    pub session_timeout: Duration,
    /// The number of messages of one partition that are processed concurrently, counted from the first unfinished one.
    /// After the partition's owner has crashed, this many are processed one by one, and their attempts counted, to find
    /// the one that may have caused it. Default: 32.
    pub batch_max: usize,
    /// The number of messages that are processed concurrently, over all partitions. Keep it below the size of the
    /// handlers' connection pool, which is 10 by default in `sqlx`. Default: 8.
    pub concurrency_max: usize,
    /// The number of messages in the queue of one partition. All partitions together read up to 32 times as many small
    /// messages ahead; one that has its share is paused. Default: 256.
    pub queue_max: usize,
    /// The number of attempts that may crash the process or panic before a message is moved to the dead letters.
    /// Default: 5.
    pub attempts_max: u32,
    /// The delay after the first failed attempt. It doubles with each. Default: 50 ms.
    pub backoff_first: Duration,
    /// The longest delay between attempts. Default: 5 s.
    pub backoff_max: Duration,
    /// How often offsets are committed. After a crash, later messages are delivered again. Default: 200 ms.
    pub commit_every: Duration,
    /// How long a revoked partition waits for the messages in progress. One that takes longer is abandoned,
    /// and processed again by the next owner. Shorter than the session timeout. Default: 4 s.
    pub revoke_timeout: Duration,
    /// The Kafka client is recreated if it delivers no messages for this long although there are some.
    /// Default: 1 min.
    pub stalled_after: Duration,
    /// How long the broker holds a fetch for which it has no records, unless `kafka` names a time. Kafka answers as soon
    /// as a record arrives, so a longer wait only saves requests. librdkafka's mock cluster always waits for the whole
    /// time. Default: 100 ms, which suits both.
    pub fetch_wait: Duration,
    /// The names under which the handler calls [`record`](crate::record). The consumer purges only their rows, because
    /// those of another name may be for other topics. Default: the group.
    pub inbox_names: Vec<String>,
    /// How long inbox rows are kept at least; see [`purge`](crate::purge). Default: 14 days.
    pub keep: Duration,
    /// The age up to which the consumer redrives a dead letter [on request](crate::dead_letters::request_redrive), but
    /// never more than `keep`. Default: 6 days.
    pub redrive_age_max: Duration,
}

// The channel holds no value that a panic could leave inconsistent.
impl std::panic::UnwindSafe for ConsumerOptions {}
impl std::panic::RefUnwindSafe for ConsumerOptions {}

impl ConsumerOptions {
    /// Returns the default settings.
    pub fn new(
        brokers: impl Into<String>,
        group: impl Into<String>,
        topics: Vec<String>,
        instance_id: impl Into<String>,
    ) -> Self {
        let group = group.into();
        Self {
            inbox_names: vec![group.clone()],
            brokers: brokers.into(),
            kafka: KafkaSettings::default(),
            group,
            topics,
            instance_id: instance_id.into(),
            client_id: None,
            join_after: None,
            membership: None,
            session_timeout: DEFAULT_SESSION_TIMEOUT,
            batch_max: 32,
            concurrency_max: 8,
            queue_max: 256,
            attempts_max: 5,
            backoff_first: Duration::from_millis(50),
            backoff_max: Duration::from_secs(5),
            commit_every: Duration::from_millis(200),
            revoke_timeout: Duration::from_secs(4),
            stalled_after: Duration::from_mins(1),
            fetch_wait: Duration::from_millis(100),
            keep: Duration::from_hours(14 * 24),
            redrive_age_max: crate::dead_letters::AGE_MAX,
        }
    }

    /// Its present value.
    pub(crate) fn membership(&self) -> Membership {
        if let Some(membership) = &self.membership {
            return membership.borrow().clone();
        }
        let mut fixed = Membership::default();
        fixed.instance_id.clone_from(&self.instance_id);
        fixed
            .client_id
            .clone_from(self.client_id.as_ref().unwrap_or(&self.instance_id));
        fixed.may_join = self
            .join_after
            .as_ref()
            .is_none_or(CancellationToken::is_cancelled);
        fixed
    }

    /// All settings that the guarantees depend on. A test reads them back from librdkafka.
    pub(crate) fn client_config(&self) -> ClientConfig {
        let fetch_wait = self.kafka.fetch_wait().unwrap_or(self.fetch_wait);
        let membership = self.membership();
        let mut config = self.kafka.client_config(&self.brokers);
        config
            .set("group.id", &self.group)
            .set("group.instance.id", membership.instance_id)
            .set("client.id", membership.client_id)
            // The consumer commits offsets itself, after the effect. librdkafka would do it before.
            .set("enable.auto.commit", "false")
            .set("enable.auto.offset.store", "false")
            // Without an offset, or with one of a deleted topic: from the beginning. A repeated message costs
            // one query, a skipped one is lost.
            .set("auto.offset.reset", "earliest")
            // The timings below are the client's only in this protocol, and librdkafka will change its default.
            .set("group.protocol", "classic")
            .set(
                "session.timeout.ms",
                self.session_timeout.as_millis().to_string(),
            )
            .set(
                "heartbeat.interval.ms",
                (self.session_timeout / 4)
                    .min(HEARTBEAT_MAX)
                    .as_millis()
                    .to_string(),
            )
            .set("max.poll.interval.ms", "300000")
            // A rebalance does not stop partitions that keep their owner.
            .set("partition.assignment.strategy", "cooperative-sticky")
            .set("allow.auto.create.topics", "false")
            .set("topic.metadata.refresh.interval.ms", "5000")
            .set("fetch.wait.max.ms", fetch_wait.as_millis().to_string())
            .set("fetch.error.backoff.ms", "200")
            // A fetch stays in memory until its last message is read. The broker still returns a larger record.
            .set("fetch.max.bytes", "4194304")
            .set("queued.max.messages.kbytes", "16384")
            // A large backlog fills that queue. By default, the next fetch would then wait for a second.
            .set("fetch.queue.backoff.ms", "50")
            .set("reconnect.backoff.max.ms", "1000")
            .set("socket.keepalive.enable", "true")
            .set_log_level(RDKafkaLogLevel::Warning);
        config
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_has_the_settings_that_the_guarantees_need() {
        let options = ConsumerOptions::new("127.0.0.1:1", "orders", vec!["t".into()], "order-1");
        let native = options.client_config().create_native_config().unwrap();
        for (setting, value) in [
            ("enable.auto.commit", "false"),
            ("enable.auto.offset.store", "false"),
            ("fetch.max.bytes", "4194304"),
            ("auto.offset.reset", "smallest"), // librdkafka's older name for earliest
            ("group.instance.id", "order-1"),
            ("session.timeout.ms", "8000"),
            ("heartbeat.interval.ms", "200"),
            ("max.poll.interval.ms", "300000"),
            ("partition.assignment.strategy", "cooperative-sticky"),
            ("topic.metadata.refresh.interval.ms", "5000"),
            ("allow.auto.create.topics", "false"),
            ("socket.keepalive.enable", "true"),
        ] {
            assert_eq!(native.get(setting).as_deref(), Ok(value), "{setting}");
        }
        // The native value would also be this by today's default.
        assert_eq!(
            options.client_config().get("group.protocol"),
            Some("classic")
        );
    }

    #[test]
    fn fetch_wait_of_the_environment_overrides_the_programs() {
        let mut options = ConsumerOptions::new("127.0.0.1:1", "orders", Vec::new(), "order-1");
        options.fetch_wait = Duration::from_millis(500);
        assert_eq!(
            options.client_config().get("fetch.wait.max.ms"),
            Some("500")
        );
        let variables = tercet_connect::Variables::from_iter([("KAFKA_FETCH_WAIT_MS", "50")]);
        options.kafka = KafkaSettings::read(&variables).unwrap();
        assert_eq!(options.client_config().get("fetch.wait.max.ms"), Some("50"));
    }
}
