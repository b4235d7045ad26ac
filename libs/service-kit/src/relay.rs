//! The outbox relay of a service.

use std::time::Duration;

use sqlx::PgPool;
use tercet_outbox::{
    Error, Health, KafkaPublisher, PublishError, Publisher, Record, Relay, RelayOptions, Wake,
};
use tokio::sync::watch;

use crate::installation::Decision;
use crate::startup::{Application, Startup};

/// The name of its task, and of its check in `/readyz`.
const OUTBOX: &str = "outbox";
/// Unless `KAFKA_DELIVERY_TIMEOUT_MS` is set.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(2);
/// Events are small, and a backlog is published faster in large batches.
const EVENTS_IN_FLIGHT_MAX: usize = 4096;

impl Startup {
    /// Adds a header to every record of a [`relay`](Self::relay) that is started afterwards.
    pub fn add_event_header(&mut self, name: &str, value: String) {
        self.event_headers.insert(name.to_owned(), value);
    }

    /// Starts the relay that publishes the outbox of `pool` to Kafka, with the configured security and retention.
    /// `source` becomes the `ce_source` of the events. The relay stops after the intake, so that it publishes the
    /// events of the last requests. With `OUTBOX_PUBLISHER=debezium` it hands over to the connector.
    ///
    /// # Errors
    /// The Kafka producer cannot be created from the settings.
    pub fn relay(
        &mut self,
        pool: &PgPool,
        brokers: &str,
        instance_id: &str,
        source: &str,
    ) -> Result<Wake, Error> {
        let (wake, health) = self.spawn_relay(pool, brokers, instance_id, source)?;
        self.follow_optional(OUTBOX, health, Health::as_result);
        Ok(wake)
    }

    /// Instead of [`serve`](Self::serve), for a process whose only work is the [`relay`](Self::relay). It is ready
    /// only while it can publish.
    ///
    /// # Errors
    /// The Kafka producer cannot be created from the settings.
    pub fn serve_relay(
        mut self,
        pool: &PgPool,
        brokers: &str,
        instance_id: &str,
        source: &str,
    ) -> Result<Application, Error> {
        let (_, health) = self.spawn_relay(pool, brokers, instance_id, source)?;
        self.follow(OUTBOX, health, Health::as_result);
        Ok(self.without_grpc())
    }

    fn spawn_relay(
        &mut self,
        pool: &PgPool,
        brokers: &str,
        instance_id: &str,
        source: &str,
    ) -> Result<(Wake, watch::Receiver<Health>), Error> {
        let kafka = self.security.kafka.clone();
        let timeout = kafka.delivery_timeout().unwrap_or(DELIVERY_TIMEOUT);
        let publisher = KafkaPublisher::with_settings(brokers, instance_id, timeout, kafka)?;
        let decision = self.decision.clone();
        let publisher = Guarded {
            publisher,
            decision,
        };
        let mut options = RelayOptions::new(instance_id, source);
        // More than two timeouts, so that each delivery is reported before the lease expires.
        options.lease = options.lease.max(timeout * 5 / 2);
        options.headers.clone_from(&self.event_headers);
        options.keep = self.retention.outbox;
        options.mode = Some(self.outbox_mode);
        options.in_flight_max = EVENTS_IN_FLIGHT_MAX;
        let (relay, wake) = Relay::new(pool, publisher, options)?;
        let health = relay.health();
        self.tasks.spawn(OUTBOX, relay.run(self.shutdown.workers()));
        Ok((wake, health))
    }
}

/// Publishes nothing while the topic may belong to another installation. To the relay that is an outage.
struct Guarded {
    publisher: KafkaPublisher,
    decision: watch::Receiver<Decision>,
}

impl Guarded {
    fn check(&self) -> Result<(), PublishError> {
        let reason = match &*self.decision.borrow() {
            Decision::Work | Decision::StayOut(_) => return Ok(()),
            Decision::Wait(None) => "Kafka has not answered yet who else uses the topic",
            Decision::Wait(_) | Decision::Refuse(_) => "another installation uses the topic",
        };
        Err(PublishError::Unavailable(reason.to_owned()))
    }
}

impl Publisher for Guarded {
    async fn publish(&self, record: Record) -> Result<(), PublishError> {
        self.check()?;
        self.publisher.publish(record).await
    }

    async fn rebuild(&self) -> Result<(), PublishError> {
        self.publisher.rebuild().await
    }

    async fn reach(&self) -> Result<(), PublishError> {
        // Its own error first, because that names the cause.
        self.publisher.reach().await?;
        self.check()
    }

    fn delivery_timeout(&self) -> Duration {
        self.publisher.delivery_timeout()
    }
}
