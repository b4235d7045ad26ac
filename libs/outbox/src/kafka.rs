//! The publisher for Kafka.

mod log;
mod producer;
mod slow_link;

use std::{
    sync::{Arc, Mutex, PoisonError, atomic::Ordering},
    time::Duration,
};

use rdkafka::{
    ClientConfig,
    config::RDKafkaLogLevel,
    error::{KafkaError, RDKafkaErrorCode},
    message::{Header, OwnedHeaders},
    producer::{BaseRecord, Producer as _, ThreadedProducer},
    util::get_rdkafka_version,
};
use tercet_connect::kafka::{KafkaSettings, Version, is_name_character};
use tokio::{
    sync::{Semaphore, oneshot},
    time::Instant,
};

use self::{
    log::Log,
    producer::{METADATA_TIMEOUT, Producer, SMALL_BATCH},
    slow_link::SlowLink,
};
use crate::{Error, PublishError, Publisher, Record};

/// Before 1.9, librdkafka could drop an acknowledged record as a duplicate.
const LIBRARY_MIN: i32 = 0x0109_0000;
const TOPIC_LENGTH_MAX: usize = 249;
/// After the delivery timeout. librdkafka's threads sleep by the wall clock, so one that is set back can stop them.
const REPORT_OVERDUE: Duration = Duration::from_secs(30);

/// Publishes to Kafka with an idempotent producer, which it can recreate.
pub struct KafkaPublisher {
    config: ClientConfig,
    settings: KafkaSettings,
    /// Of the credentials that the producer was created with.
    version: Mutex<Version>,
    delivery_timeout: Duration,
    producer: Mutex<Arc<Producer>>,
    link: Arc<SlowLink>,
    /// One thread at a time asks for a topic's leaders.
    asking: Arc<Semaphore>,
    log: Log,
}

impl KafkaPublisher {
    /// Creates the producer. The brokers may be down. `delivery_timeout` is how long a record may wait for
    /// its acknowledgement. It must be shorter than half of the relay's lease.
    pub fn new(brokers: &str, client_id: &str, delivery_timeout: Duration) -> Result<Self, Error> {
        Self::with_settings(
            brokers,
            client_id,
            delivery_timeout,
            KafkaSettings::default(),
        )
    }

    /// Creates the producer as [`new`](Self::new) does, with TLS, SASL or compression. The producer is recreated when a
    /// credential's file changes.
    pub fn with_settings(
        brokers: &str,
        client_id: &str,
        delivery_timeout: Duration,
        settings: KafkaSettings,
    ) -> Result<Self, Error> {
        let mut config = ClientConfig::new();
        config
            .set("bootstrap.servers", brokers)
            .set("client.id", client_id);
        Self::build(config, settings, delivery_timeout)
    }

    /// Creates the producer as [`new`](Self::new) does, with any librdkafka settings. Settings that the relay's
    /// guarantees depend on are replaced.
    pub fn from_config(config: ClientConfig, delivery_timeout: Duration) -> Result<Self, Error> {
        Self::build(config, KafkaSettings::default(), delivery_timeout)
    }

    fn build(
        config: ClientConfig,
        settings: KafkaSettings,
        delivery_timeout: Duration,
    ) -> Result<Self, Error> {
        let (number, version) = get_rdkafka_version();
        if number < LIBRARY_MIN {
            return Err(Error::LibraryTooOld { version });
        }
        let config = with_guarantees(config, delivery_timeout);
        let log = Log {
            tokens: settings.tokens(),
            ..Log::default()
        };
        let version = Mutex::new(settings.version());
        let producer = Producer::new(&config, &settings, &log).map_err(Error::Producer)?;
        Ok(Self {
            config,
            settings,
            version,
            delivery_timeout,
            producer: Mutex::new(producer),
            link: Arc::new(SlowLink::new(delivery_timeout)),
            asking: Arc::new(Semaphore::new(1)),
            log,
        })
    }

    async fn rebuild_if_rotated(&self) -> Result<(), PublishError> {
        let in_use = || self.version.lock().unwrap_or_else(PoisonError::into_inner);
        let version = self.settings.version();
        if *in_use() != version {
            self.rebuild().await?;
            *in_use() = version;
            self.log.connected.store(false, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Returns the future of the broker's answer.
    fn queue(
        &self,
        producer: &ThreadedProducer<Log>,
        record: &Record,
        level: usize,
    ) -> Result<impl Future<Output = Result<(), PublishError>>, PublishError> {
        let headers = record.headers.iter().fold(
            OwnedHeaders::new_with_capacity(record.headers.len()),
            |headers, (key, value)| {
                headers.insert(Header {
                    key,
                    value: Some(value),
                })
            },
        );
        let (sender, report) = oneshot::channel();
        let mut message = BaseRecord::with_opaque_to(&record.topic, Box::new(sender))
            .key(&record.key)
            .headers(headers);
        message.payload = record.value();
        let queued = producer.send(message);
        queued.map_err(|(error, _)| classify(producer, &record.topic, &error))?;
        let within = self.link.timeout(level) + REPORT_OVERDUE;
        Ok(async move {
            let report = tokio::time::timeout(within, report).await.map_err(|_| {
                PublishError::Fatal(format!("the producer has reported nothing for {within:?}"))
            })?;
            match report {
                // Then no broker has acknowledged it. The client has concluded from sequence numbers that it
                // was written before, which may be wrong (confluentinc/librdkafka#4134). A duplicate is better
                // than a lost event.
                Ok(Ok(offset)) if offset < 0 => Err(PublishError::Unavailable(format!(
                    "{}: acknowledged without an offset",
                    record.topic
                ))),
                Ok(Ok(_)) => Ok(()),
                Ok(Err(error)) => Err(classify(producer, &record.topic, &error)),
                Err(_) => Err(PublishError::Unavailable(
                    "the producer was closed".to_owned(),
                )),
            }
        })
    }

    async fn send_in_batches(
        &self,
        in_use: &Arc<Producer>,
        record: &Record,
    ) -> Result<(), PublishError> {
        let first = in_use.batches_for(&record.topic);
        let mut batches = first;
        loop {
            let report = self.queue(in_use.client(batches)?, record, 0)?;
            match (report.await, batches.smaller()) {
                // The broker refuses a whole batch, also if only its size or another record is at fault.
                (Err(PublishError::Refused(_)), Some(smaller)) => batches = smaller,
                (Ok(()), _) if batches != first => {
                    in_use.keep_batches(record.topic.clone(), batches);
                    return Ok(());
                }
                (result, _) => return result,
            }
        }
    }

    /// Unless the topic is unavailable. The question uses the next client, whose connection no record is blocking.
    fn allow_more_time(&self, producer: Arc<Producer>, topic: String, level: usize) {
        let Ok(asking) = Arc::clone(&self.asking).try_acquire_owned() else {
            return;
        };
        let link = Arc::clone(&self.link);
        let ask = move || {
            let (_asking, timeout) = (asking, link.timeout(level));
            let client = producer.patient_client(level, timeout).ok()?.client();
            slow_link::is_available(client, &topic, timeout).then(|| link.needs(&topic, level))
        };
        drop(std::thread::Builder::new().spawn(ask));
    }

    fn producer(&self) -> Arc<Producer> {
        self.producer
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }
}

/// Adds all settings that the guarantees depend on. A test reads them back from librdkafka.
fn with_guarantees(mut config: ClientConfig, delivery_timeout: Duration) -> ClientConfig {
    config
        // A retry within the client must not write a record twice or change the order.
        .set("enable.idempotence", "true")
        .set("acks", "all")
        .set(
            "message.timeout.ms",
            delivery_timeout.as_millis().to_string(),
        )
        .set(
            "request.timeout.ms",
            (delivery_timeout / 2).as_millis().max(1).to_string(),
        )
        // A single event must not wait for others.
        .set("linger.ms", "0")
        // The partitioner of the Java clients, so that all producers use the same partition for a key.
        .set("partitioner", "murmur2_random")
        .set("queue.buffering.max.kbytes", "262144")
        // A topic may be deleted and recreated while the relay runs.
        .set("topic.metadata.refresh.interval.ms", "5000")
        .set("topic.metadata.propagation.max.ms", "5000")
        .set("reconnect.backoff.max.ms", "1000")
        .set("socket.keepalive.enable", "true")
        .set_log_level(RDKafkaLogLevel::Warning);
    config
}

impl Publisher for KafkaPublisher {
    async fn publish(&self, record: Record) -> Result<(), PublishError> {
        check_topic(&record.topic)?;
        let in_use = self.producer();
        let headers = record.headers.values().map(String::len);
        let in_flight = self
            .link
            .enter(record.payload.len() + headers.sum::<usize>());
        let (level_max, queued_at) = (in_flight.level_max, Instant::now());
        let level = self.link.level(&record.topic).min(level_max);
        let timeout = self.link.timeout(level);
        let result = match level {
            0 => self.send_in_batches(&in_use, &record).await,
            _ => match self
                .queue(in_use.patient_client(level, timeout)?, &record, level)?
                .await
            {
                // It may have shared its batch.
                Err(PublishError::Refused(_)) if record.payload.len() < SMALL_BATCH => {
                    Box::pin(self.send_in_batches(&in_use, &record)).await
                }
                result => result,
            },
        };
        match (&result, queued_at.elapsed()) {
            (Ok(()), took) if took > self.delivery_timeout => self.link.needs(&record.topic, level),
            (Err(PublishError::Unavailable(_)), took)
                if took > timeout / 2 && level < level_max =>
            {
                self.allow_more_time(in_use, record.topic, level + 1);
            }
            _ => {}
        }
        result
    }

    async fn rebuild(&self) -> Result<(), PublishError> {
        let fresh = Producer::new(&self.config, &self.settings, &self.log)
            .map_err(|error| PublishError::Fatal(error.to_string()))?;
        let mut current = self.producer.lock().unwrap_or_else(PoisonError::into_inner);
        let old = std::mem::replace(&mut *current, fresh);
        drop(current);
        old.purge();
        Ok(())
    }

    async fn reach(&self) -> Result<(), PublishError> {
        self.rebuild_if_rotated().await?;
        if self.log.connected.load(Ordering::Relaxed) {
            return Ok(());
        }
        let producer = self.producer();
        let settings = self.settings.clone();
        let brokers = self
            .config
            .get("bootstrap.servers")
            .unwrap_or_default()
            .to_owned();
        // Blocks, and connects although nothing is published.
        let connected = tokio::task::spawn_blocking(move || {
            let metadata = producer
                .immediate()
                .client()
                .fetch_metadata(None, METADATA_TIMEOUT);
            metadata.map(drop).map_err(|_| match settings.refusal(&brokers, METADATA_TIMEOUT) {
                Some(refusal) => format!("cannot connect to Kafka at {brokers}: {refusal}"),
                None => format!("cannot connect to Kafka at {brokers}; check KAFKA_BROKERS and KAFKA_SECURITY_PROTOCOL"),
            })
        });
        let connected = connected
            .await
            .unwrap_or_else(|error| Err(error.to_string()));
        connected.map_err(PublishError::Unavailable)?;
        self.log.connected.store(true, Ordering::Relaxed);
        Ok(())
    }

    fn delivery_timeout(&self) -> Duration {
        self.delivery_timeout
    }
}

impl std::fmt::Debug for KafkaPublisher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("KafkaPublisher")
            .field("brokers", &self.config.get("bootstrap.servers"))
            .field("delivery_timeout", &self.delivery_timeout)
            .finish_non_exhaustive()
    }
}

/// Kafka's rule for names. The broker's refusal reaches only the records that are queued at that moment. For all others
/// librdkafka reports an unknown topic, which counts as an outage, so their events would never be quarantined.
fn check_topic(name: &str) -> Result<(), PublishError> {
    if matches!(name, "" | "." | "..")
        || name.len() > TOPIC_LENGTH_MAX
        || !name.chars().all(is_name_character)
    {
        return Err(PublishError::Refused(format!(
            "{name:?} is not a valid topic name: use 1 to {TOPIC_LENGTH_MAX} of a-z, A-Z, 0-9, '.', '_' and '-', but not '.' or '..' alone"
        )));
    }
    Ok(())
}

/// Only the listed errors are caused by the record. All others mean that the broker is unavailable.
fn classify(producer: &ThreadedProducer<Log>, topic: &str, error: &KafkaError) -> PublishError {
    if let Some((_, reason)) = producer.client().fatal_error() {
        return PublishError::Fatal(reason);
    }
    match error.rdkafka_error_code() {
        Some(RDKafkaErrorCode::Fatal) => PublishError::Fatal(error.to_string()),
        Some(RDKafkaErrorCode::MessageTimedOut) => PublishError::Unavailable(format!(
            "{topic}: {error}; check that the topic has leaders and enough replicas in sync, and that a record can arrive within KAFKA_DELIVERY_TIMEOUT_MS, also under a quota"
        )),
        // A record gets its timestamp when it is sent.
        Some(RDKafkaErrorCode::InvalidTimestamp) => PublishError::Unavailable(format!(
            "{topic}: {error}; compare this machine's clock with the broker's"
        )),
        Some(
            RDKafkaErrorCode::MessageSizeTooLarge
            | RDKafkaErrorCode::MessageBatchTooLarge
            | RDKafkaErrorCode::InvalidMessage
            | RDKafkaErrorCode::InvalidMessageSize
            | RDKafkaErrorCode::InvalidRecord
            | RDKafkaErrorCode::InvalidTopic
            | RDKafkaErrorCode::PolicyViolation,
        ) => PublishError::Refused(format!("{topic}: {error}")),
        _ => PublishError::Unavailable(format!("{topic}: {error}")),
    }
}

#[cfg(test)]
mod tests;
