//! The clients of a publisher: one sends each record immediately, and one collects records under load.
//!
//! Without `linger.ms`, librdkafka sends a backlog in requests of a few records, which cost both sides much CPU time.
//! With it, every single event waits, and a client cannot change it. The order does not depend on the client, because
//! the relay sends an aggregate's next event only after an acknowledgement.

use std::{
    sync::{Arc, Mutex, OnceLock, PoisonError},
    time::Duration,
};

use rdkafka::{
    ClientConfig,
    config::FromClientConfigAndContext,
    error::KafkaError,
    producer::{FutureProducer, Producer as _, PurgeConfig},
};
use tercet_connect::kafka::KafkaSettings;
use tokio::time::Instant;

use super::Log;

/// With more records in flight, the producer is busy.
const BUSY_ABOVE: usize = 64;
/// It stays busy between one batch's reports and the next batch.
const BUSY_LASTS: Duration = Duration::from_millis(50);

/// Each record in flight holds an `Arc` of it.
pub(super) struct Producer {
    config: ClientConfig,
    log: Log,
    immediate: Client,
    /// Created when it is first needed. `None` if that failed.
    collecting: OnceLock<Option<Client>>,
    busy_until: Mutex<Instant>,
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
            collecting: OnceLock::new(),
            busy_until: Mutex::new(Instant::now()),
            config,
            log: log.clone(),
        }))
    }

    pub(super) fn immediate(&self) -> &FutureProducer<Log> {
        &self.immediate.handle
    }

    pub(super) fn for_next_record(self: &Arc<Self>) -> &FutureProducer<Log> {
        let now = Instant::now();
        let mut busy_until = self
            .busy_until
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if Arc::strong_count(self) > BUSY_ABOVE {
            *busy_until = now + BUSY_LASTS;
        }
        let create = || Client::new(self.config.clone().set("linger.ms", "1"), &self.log).ok();
        if now < *busy_until
            && let Some(collecting) = self.collecting.get_or_init(create)
        {
            return &collecting.handle;
        }
        self.immediate()
    }

    /// Reports all records as failed.
    pub(super) fn purge(&self) {
        let collecting = self.collecting.get().into_iter().flatten();
        for client in collecting.chain([&self.immediate]) {
            client
                .handle
                .purge(PurgeConfig::default().queue().inflight().non_blocking());
        }
    }
}

/// Fields are dropped in this order, so `handle` is never the last one.
struct Client {
    handle: FutureProducer<Log>,
    _last: LastHandle,
}

impl Client {
    fn new(config: &ClientConfig, log: &Log) -> Result<Self, KafkaError> {
        let handle = FutureProducer::from_config_and_context(config, log.clone())?;
        Ok(Self {
            _last: LastHandle(Some(handle.clone())),
            handle,
        })
    }
}

/// Dropping it waits for the client's threads, which may hang. That must stop neither the runtime nor the shutdown.
struct LastHandle(Option<FutureProducer<Log>>);

impl Drop for LastHandle {
    fn drop(&mut self) {
        let client = self.0.take();
        // Without a thread, it is dropped here.
        drop(std::thread::Builder::new().spawn(move || drop(client)));
    }
}
