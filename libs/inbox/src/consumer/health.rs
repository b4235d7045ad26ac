//! The consumer's health, for a readiness probe.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::watch;

use super::{
    offsets::TopicPartition,
    watermarks::{Positions, Watermarks},
};

const OPEN_TRANSACTION: &str = "a producer has left a transaction open there, and Kafka delivers nothing behind it \
    until that ends; kafka-transactions.sh describe-producers names the producer";

/// Returns the first partition that an open transaction blocks, with the reason for the health check.
pub(super) fn withheld(watermarks: &Watermarks) -> Option<(TopicPartition, String)> {
    let withheld = watermarks
        .iter()
        .filter(|(_, progress)| progress.is_withheld);
    let (partition, progress) = withheld.min_by_key(|(partition, _)| *partition)?;
    Some(unreadable(partition, progress.read_to, OPEN_TRANSACTION))
}

fn unreadable(partition: &TopicPartition, offset: i64, cause: &str) -> (TopicPartition, String) {
    let (topic, number) = partition;
    let reason = format!("cannot read partition {topic}/{number} at offset {offset}: {cause}");
    (partition.clone(), reason)
}

/// Whether the consumer can read messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    /// The consumer is a member of its group.
    Ready,
    /// The consumer is not in its group, cannot connect to a broker, or cannot read a partition. The text has the
    /// reason. It keeps trying.
    NotReady(String),
}

impl Health {
    /// Returns `Ok` if the consumer is ready, and otherwise `Err` with the reason.
    pub fn as_result(&self) -> Result<(), String> {
        match self {
            Self::Ready => Ok(()),
            Self::NotReady(reason) => Err(reason.clone()),
        }
    }
}

/// Derives the health from the client's errors and progress. It outlives a client, because a new one fails at the
/// same record.
#[derive(Clone)]
pub(crate) struct Monitor {
    health: watch::Sender<Health>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The latest error since the last check.
    error: Option<String>,
    /// The client reports a missing right only once, so this is kept while there are unread messages.
    denial: Option<String>,
    /// The partitions that had unread messages at the last check.
    unread: Positions,
    unreadable: Option<TopicPartition>,
}

impl Monitor {
    pub(crate) fn new() -> Self {
        Self {
            health: watch::Sender::new(Health::NotReady("joining the group".to_owned())),
            state: Arc::default(),
        }
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Health> {
        self.health.subscribe()
    }

    /// The client recovers from most errors, so they count only if a partition also makes no progress.
    pub(crate) fn record_error(&self, code: Option<RDKafkaErrorCode>, reason: &str) {
        match code {
            Some(RDKafkaErrorCode::AllBrokersDown) => {
                self.fail("cannot connect to any Kafka broker");
            }
            // Immediately, because the progress may not be readable either.
            Some(
                RDKafkaErrorCode::TopicAuthorizationFailed
                | RDKafkaErrorCode::GroupAuthorizationFailed,
            ) => {
                self.state().denial = Some(reason.to_owned());
                self.fail(reason);
            }
            // The client keeps trying to join, and has no partition whose progress could show that.
            Some(
                RDKafkaErrorCode::GroupMaxSizeReached
                | RDKafkaErrorCode::InconsistentGroupProtocol
                | RDKafkaErrorCode::InvalidSessionTimeout,
            ) => self.fail(reason),
            _ => self.state().error = Some(reason.to_owned()),
        }
    }

    /// An error does not name its partition. It is taken for the cause of one that has not moved since the last check.
    pub(crate) fn record_progress(&self, watermarks: &Watermarks) {
        if watermarks.is_empty() {
            return;
        }
        let unread: Positions = watermarks
            .iter()
            .filter(|(_, progress)| progress.end > progress.read_to)
            .map(|(partition, progress)| (partition.clone(), progress.read_to))
            .collect();
        let mut state = self.state();
        if unread.is_empty() {
            state.denial = None;
        }
        let cause = state.error.take().or_else(|| state.denial.clone());
        let stuck = unread
            .iter()
            .filter(|&(partition, offset)| state.unread.get(partition) == Some(offset))
            .min();
        let stuck = stuck.zip(cause);
        let stuck =
            stuck.map(|((partition, offset), cause)| unreadable(partition, *offset, &cause));
        if let Some((partition, reason)) = withheld(watermarks).or(stuck) {
            self.fail(&reason);
            state.unreadable = Some(partition);
        } else {
            self.set(&Health::Ready);
            state.unreadable = None;
        }
        state.unread = unread;
    }

    pub(crate) fn record_assignment(&self, is_assigned: impl Fn(&TopicPartition) -> bool) {
        let mut state = self.state();
        state.unreadable = state.unreadable.take().filter(is_assigned);
        if state.unreadable.is_none() {
            self.health.send_replace(Health::Ready);
        }
    }

    /// An unreadable partition also stalls, and its error says more than that.
    pub(crate) fn record_recreation(&self, reason: String) {
        if self.state().unreadable.is_none() {
            self.health.send_replace(Health::NotReady(reason));
        }
    }

    /// Logs only a change, because the client repeats an error many times a second.
    fn fail(&self, reason: &str) {
        if self.set(&Health::NotReady(reason.to_owned())) {
            tracing::warn!("{reason}");
        }
    }

    fn set(&self, new: &Health) -> bool {
        self.health
            .send_if_modified(|health| std::mem::replace(health, new.clone()) != *new)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consumer::stall_detector::Progress;

    fn check(monitor: &Monitor, read_to: i64) -> Result<(), String> {
        let progress = Progress {
            read_to,
            end: 9,
            is_withheld: false,
        };
        monitor.record_progress(&[(("t".to_owned(), 0), progress)].into());
        monitor.health.borrow().as_result()
    }

    #[test]
    fn unreadable_partition_is_reported_until_it_is_revoked() {
        let monitor = Monitor::new();
        let unreadable = Err("cannot read partition t/0 at offset 5: codec".to_owned());
        for (read_to, expected) in [(4, Ok(())), (5, Ok(())), (5, unreadable.clone())] {
            monitor.record_error(Some(RDKafkaErrorCode::NotImplemented), "codec");
            assert_eq!(check(&monitor, read_to), expected);
        }
        monitor.record_recreation("stalled".to_owned());
        monitor.record_assignment(|_| true);
        assert_eq!(monitor.health.borrow().as_result(), unreadable);
        monitor.record_assignment(|_| false);
        assert_eq!(monitor.health.borrow().as_result(), Ok(()));
    }

    #[test]
    fn missing_right_is_reported_until_the_partition_moves() {
        let monitor = Monitor::new();
        check(&monitor, 5).unwrap();
        monitor.record_error(Some(RDKafkaErrorCode::TopicAuthorizationFailed), "denied");
        for _ in 0..2 {
            assert!(check(&monitor, 5).unwrap_err().ends_with("denied"));
        }
        check(&monitor, 6).unwrap();
    }
}
