//! The interface to the broker. Tests implement it with a scripted one.

use std::{collections::BTreeMap, future::Future, time::Duration};

pub(crate) const CONTENT_TYPE: &str = "content-type";

/// An event as it is sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The topic that the record is sent to.
    pub topic: String,
    /// The aggregate's id. Kafka keeps the order of records with the same key.
    pub key: String,
    /// The event's body. It is empty for a tombstone; see [`value`](Self::value).
    pub payload: Vec<u8>,
    /// The CloudEvents attributes and the event's own headers.
    pub headers: BTreeMap<String, String>,
}

impl Record {
    /// Returns what a publisher sends as the value. Returns `None` for a tombstone, which is an event that has neither
    /// a body nor a `content-type`.
    pub fn value(&self) -> Option<&[u8]> {
        let has = |name| self.headers.contains_key(name);
        let is_tombstone = self.payload.is_empty() && has("ce_specversion") && !has(CONTENT_TYPE);
        (!is_tombstone).then_some(&self.payload)
    }
}

/// Sends records to the broker, and reports the result of each.
pub trait Publisher: Send + Sync + 'static {
    /// Queues `record` when it is first polled, and returns the delivery report. That is `Ok` only if the broker has
    /// acknowledged this record. After an error, the record may still have been written.
    fn publish(&self, record: Record) -> impl Future<Output = Result<(), PublishError>> + Send;

    /// Recreates the client. Purges queued records, each of which still gets its report.
    fn rebuild(&self) -> impl Future<Output = Result<(), PublishError>> + Send;

    /// Returns whether the broker can be reached, so that the relay's health is right while it publishes
    /// nothing. Connects only if that is not known.
    fn reach(&self) -> impl Future<Output = Result<(), PublishError>> + Send {
        async { Ok(()) }
    }

    /// Returns the longest time from queueing a record to its report. The relay stops queueing records this long
    /// before a lease expires. A record that takes longer may become a duplicate.
    fn delivery_timeout(&self) -> Duration;
}

/// Why a record was not acknowledged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PublishError {
    /// The broker rejects *this* record, for example because it is too large. Counts towards quarantine.
    #[error("refused: {0}")]
    Refused(String),
    /// The broker could not be reached or did not respond in time. Never counts towards quarantine: an
    /// outage must not quarantine events.
    #[error("unavailable: {0}")]
    Unavailable(String),
    /// The client has failed, and must be recreated before anything is sent.
    #[error("fatal producer error: {0}")]
    Fatal(String),
}

impl PublishError {
    /// The name of the kind, for logs and metrics.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Refused(_) => "refused",
            Self::Unavailable(_) => "unavailable",
            Self::Fatal(_) => "fatal",
        }
    }
}
