//! The relay's health, for a readiness probe.

use std::time::Duration;

use tercet_connect::kafka::LogLimit;
use tercet_error_chain::chain;
use tokio::{sync::watch, time::Instant};

use crate::{Error, PublishError, debezium::watch::Activation};

/// After this time without an error, the broker counts as available.
const BROKER_ERROR_LASTS: Duration = Duration::from_secs(10);

/// Whether the relay can publish.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    /// The relay can publish.
    Ready,
    /// The relay cannot publish, for this reason. It keeps trying.
    NotReady(String),
}

impl Health {
    /// Returns `Ok` if the relay is ready, and otherwise `Err` with the reason.
    pub fn as_result(&self) -> Result<(), String> {
        match self {
            Self::Ready => Ok(()),
            Self::NotReady(reason) => Err(reason.clone()),
        }
    }
}

/// Everything that keeps the relay from publishing.
pub(super) struct Problems {
    pub(super) health: watch::Sender<Health>,
    database: Option<String>,
    broker: Option<(String, Instant)>,
    unavailable: LogLimit,
    /// The producer must be recreated before anything is sent.
    pub(super) producer_failed: bool,
    /// Why the broker cannot be reached, which is also checked while nothing is published.
    pub(super) connection: watch::Sender<Option<String>>,
    pub(super) activation: watch::Receiver<Activation>,
    /// What the latest inspection has found in the tables.
    tables: Option<String>,
}

impl Problems {
    pub(super) fn new() -> Self {
        Self {
            health: watch::Sender::new(Health::NotReady("starting".to_owned())),
            database: Some("starting".to_owned()),
            broker: None,
            unavailable: LogLimit::default(),
            producer_failed: false,
            connection: watch::Sender::new(None),
            activation: watch::channel(Activation::default()).1,
            tables: None,
        }
    }

    /// Publishes the relay's health. Logs an error once, not for each attempt.
    pub(super) fn step_ended(&mut self, error: Option<&Error>) {
        let error = error.map(|error| chain(error));
        if error.is_some() && self.database != error {
            tracing::warn!(error, "outbox relay failed, retrying");
        }
        self.database = error;
        self.publish();
    }

    pub(super) fn inspected(&mut self, cause: Option<String>) {
        if cause.is_some() && self.tables != cause {
            tracing::warn!(cause, "events may not be published");
        }
        self.tables = cause;
    }

    pub(super) fn broker_unavailable(&mut self, error: &PublishError) {
        if self.unavailable.is_due() {
            tracing::warn!(%error, "event not acknowledged, will retry");
        }
        self.broker = Some((error.to_string(), Instant::now()));
        self.producer_failed |= matches!(error, PublishError::Fatal(_));
    }

    pub(super) fn broker_available(&mut self) {
        self.broker = None;
    }

    pub(super) fn publish(&mut self) {
        // An outage causes new errors all the time, unless there is nothing to publish.
        self.broker
            .take_if(|(_, at)| at.elapsed() > BROKER_ERROR_LASTS);
        let connection = self.connection.borrow().clone();
        let reason = match (&self.database, &self.broker) {
            (Some(error), _) => Some(error.clone()),
            // A delivery only times out; the connection's error has the cause.
            (None, Some((error, _))) => Some(format!(
                "publishing failed: {}",
                connection.as_ref().unwrap_or(error)
            )),
            (None, None) if self.producer_failed => Some("recreating Kafka producer".to_owned()),
            (None, None) => connection.or_else(|| self.tables.clone()),
        };
        let reason = reason.or_else(|| self.activation.borrow().problem.clone());
        let now = reason.map_or(Health::Ready, Health::NotReady);
        self.health
            .send_if_modified(|health| std::mem::replace(health, now.clone()) != now);
    }
}
