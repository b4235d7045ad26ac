//! The clients of a publisher: one sends each record immediately, and one collects records under load.
//!
//! Without `linger.ms`, librdkafka sends a backlog in requests of a few records, which cost both sides much CPU time.
//! With it, every single event waits, and a client cannot change it. The order does not depend on the client, because
//! the relay sends an aggregate's next event only after an acknowledgement.
//!
//! A topic's `max.message.bytes` limits a whole batch, and librdkafka does not split one that is refused. So two more
//! clients with smaller batches are created when they are needed.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, OnceLock, PoisonError},
    time::Duration,
};

use rdkafka::{
    ClientConfig,
    config::FromClientConfigAndContext,
    error::KafkaError,
    producer::{Producer as _, PurgeConfig, ThreadedProducer},
};
use tercet_connect::kafka::KafkaSettings;
use tokio::time::Instant;

use super::{log::Log, slow_link::LEVELS};
use crate::PublishError;

/// The default of Kafka's Java client.
pub(super) const SMALL_BATCH: usize = 16_384;
pub(super) const METADATA_TIMEOUT: Duration = Duration::from_secs(2);
/// With more records in flight, the producer is busy.
const BUSY_ABOVE: usize = 64;
/// It stays busy between one batch's reports and the next batch.
const BUSY_LASTS: Duration = Duration::from_millis(50);
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// Then a topic gets large batches again, because the cause may have been a single record.
const SMALLER_LASTS: Duration = Duration::from_mins(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Batches {
    Large,
    Small,
    /// A refusal is certainly this record's own.
    Single,
}

impl Batches {
    pub(super) fn smaller(self) -> Option<Self> {
        match self {
            Self::Large => Some(Self::Small),
            Self::Small => Some(Self::Single),
            Self::Single => None,
        }
    }
}

/// Each record in flight holds an `Arc` of it.
pub(super) struct Producer {
    config: ClientConfig,
    log: Log,
    immediate: Client,
    /// Set when it is first needed and has connected. The thread that connects it holds a second `Arc`.
    collecting: Arc<OnceLock<Client>>,
    busy_until: Mutex<Instant>,
    small: OnceLock<Client>,
    single: OnceLock<Client>,
    /// For each level of a [slow link](super::slow_link).
    patient: [OnceLock<Client>; LEVELS],
    /// The topics that have accepted only smaller batches, and when.
    limited: Mutex<BTreeMap<String, (Batches, Instant)>>,
}

impl Producer {
    pub(super) fn new(
        config: &ClientConfig,
        settings: &KafkaSettings,
        log: &Log,
    ) -> Result<Arc<Self>, KafkaError> {
        let mut config = config.clone();
        settings.configure_producer(&mut config);
        Ok(Arc::new(Self {
            immediate: Client::new(&config, log)?,
            collecting: Arc::default(),
            busy_until: Mutex::new(Instant::now()),
            small: OnceLock::new(),
            single: OnceLock::new(),
            patient: Default::default(),
            limited: Mutex::default(),
            config,
            log: log.clone(),
        }))
    }

    pub(super) fn immediate(&self) -> &ThreadedProducer<Log> {
        &self.immediate.handle
    }

    pub(super) fn batches_for(&self, topic: &str) -> Batches {
        let limited = self.limited.lock().unwrap_or_else(PoisonError::into_inner);
        let recent = limited
            .get(topic)
            .filter(|(_, at)| at.elapsed() < SMALLER_LASTS);
        recent.map_or(Batches::Large, |(batches, _)| *batches)
    }

    pub(super) fn keep_batches(&self, topic: String, batches: Batches) {
        let mut limited = self.limited.lock().unwrap_or_else(PoisonError::into_inner);
        limited.insert(topic, (batches, Instant::now()));
    }

    pub(super) fn client(
        self: &Arc<Self>,
        batches: Batches,
    ) -> Result<&ThreadedProducer<Log>, PublishError> {
        let (slot, setting, value) = match batches {
            Batches::Large => return Ok(self.for_next_record()),
            Batches::Small => (&self.small, "batch.size", SMALL_BATCH),
            Batches::Single => (&self.single, "batch.num.messages", 1),
        };
        self.client_in(slot, &[(setting, &value.to_string())])
    }

    /// It sends small batches, with the `timeout` of this `level`.
    pub(super) fn patient_client(
        &self,
        level: usize,
        timeout: Duration,
    ) -> Result<&ThreadedProducer<Log>, PublishError> {
        let slot = self.patient.get(level - 1).unwrap_or(&self.single);
        let millis = &timeout.as_millis().to_string();
        self.client_in(
            slot,
            &[
                ("batch.size", &SMALL_BATCH.to_string()),
                ("message.timeout.ms", millis),
                ("socket.timeout.ms", "300000"),
            ],
        )
    }

    fn client_in<'a>(
        &self,
        slot: &'a OnceLock<Client>,
        settings: &[(&str, &str)],
    ) -> Result<&'a ThreadedProducer<Log>, PublishError> {
        if let Some(client) = slot.get() {
            return Ok(&client.handle);
        }
        let mut config = self.config.clone();
        for (name, value) in settings {
            config.set(*name, *value);
        }
        let client = Client::new(&config, &self.log);
        let client = client.map_err(|error| PublishError::Fatal(error.to_string()))?;
        Ok(&slot.get_or_init(|| client).handle)
    }

    pub(super) fn for_next_record(self: &Arc<Self>) -> &ThreadedProducer<Log> {
        let now = Instant::now();
        let mut busy_until = self
            .busy_until
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if Arc::strong_count(self) > BUSY_ABOVE {
            *busy_until = now + BUSY_LASTS;
        }
        if now < *busy_until {
            match self.collecting.get() {
                Some(collecting) => return &collecting.handle,
                None if Arc::strong_count(&self.collecting) == 1 => self.connect_collecting(),
                None => {}
            }
        }
        self.immediate()
    }

    /// After a failure, the next record of a busy producer tries again.
    fn connect_collecting(&self) {
        let (mut config, log, slot) = (
            self.config.clone(),
            self.log.clone(),
            Arc::clone(&self.collecting),
        );
        let connect = move || {
            let client = Client::new(config.set("linger.ms", "1"), &log).ok();
            // The first answer names the brokers. Without a second, the client asks for its producer id only after 500 ms.
            let answers = |it: &Client| {
                (0..2).all(|_| {
                    it.handle
                        .client()
                        .fetch_metadata(None, METADATA_TIMEOUT)
                        .is_ok()
                })
            };
            match client.filter(answers) {
                Some(client) => drop(slot.set(client)),
                None => std::thread::sleep(RETRY_AFTER),
            }
        };
        drop(std::thread::Builder::new().spawn(connect));
    }

    /// Reports all records as failed.
    pub(super) fn purge(&self) {
        let others = [&*self.collecting, &self.small, &self.single];
        for client in others
            .into_iter()
            .chain(&self.patient)
            .filter_map(OnceLock::get)
            .chain([&self.immediate])
        {
            client.purge();
        }
    }
}

/// The fields are dropped in this order, so `handle` is never the last one.
pub(super) struct Client {
    pub(super) handle: ThreadedProducer<Log>,
    _last: LastHandle,
}

impl Client {
    pub(super) fn new(config: &ClientConfig, log: &Log) -> Result<Self, KafkaError> {
        let handle = ThreadedProducer::from_config_and_context(config, log.clone());
        let handle = handle.map_err(name_missing_feature)?;
        let last = LastHandle(Some(handle.clone()));
        Ok(Self {
            handle,
            _last: last,
        })
    }

    fn purge(&self) {
        self.handle
            .purge(PurgeConfig::default().queue().inflight().non_blocking());
    }
}

/// Otherwise it would go on sending until its thread has stopped.
impl Drop for Client {
    fn drop(&mut self) {
        self.purge();
    }
}

/// Dropping it waits for librdkafka's threads. They may hang, and that must stop neither the runtime nor the shutdown.
struct LastHandle(Option<ThreadedProducer<Log>>);

impl Drop for LastHandle {
    fn drop(&mut self) {
        let client = self.0.take();
        drop(std::thread::Builder::new().spawn(move || drop(client)));
    }
}

/// librdkafka reports a missing OpenSSL, but installing that does not help.
fn name_missing_feature(error: KafkaError) -> KafkaError {
    let setting = match &error {
        KafkaError::ClientConfig(_, text, name, _) if text.contains("OpenSSL not available") => {
            name.as_str()
        }
        KafkaError::ClientCreation(text)
            if text.contains("No provider for SASL mechanism SCRAM-SHA-")
                || text.contains("No provider for SASL mechanism OAUTHBEARER") =>
        {
            "sasl.mechanism"
        }
        _ => return error,
    };
    KafkaError::ClientCreation(format!("{setting}: {}", tercet_connect::NO_TLS))
}
