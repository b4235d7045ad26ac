//! What the clients have sent, and what they were told.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tercet_grpc_status::code_name;
use tokio::time::Instant;
use tonic::{Code, Status};

use super::kinds::Kind;

/// An order that takes longer was delayed by a fault.
const NORMAL_LATENCY: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The order's id.
    Acknowledged(String),
    /// Every call got a response that says that nothing was stored.
    Refused,
    /// A call may have taken effect.
    Unknown,
}

/// One client with one order.
#[derive(Debug, Clone)]
pub(crate) struct Entry {
    pub(crate) kind: &'static Kind,
    pub(crate) arrived: Instant,
    pub(crate) answer: Answer,
    /// The ending that the client saw.
    pub(crate) ending: Option<String>,
    /// A response that is wrong by itself.
    pub(crate) problem: Option<Status>,
    pub(crate) finished: Option<Instant>,
    /// What a restore may have done to it.
    pub(crate) loss: Option<Loss>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Loss {
    /// A participant may have forgotten it, so it may end in another way than its kind.
    Ending,
    /// The order itself may be gone, or be as it was earlier.
    Order,
}

/// Applies to every client that is active while it exists.
#[derive(Debug)]
pub(crate) struct Excuse<'a>(&'a Record, Loss);

#[derive(Debug, Default)]
pub(crate) struct Record {
    /// In the order of arrival. The index is part of the customer's id.
    entries: Mutex<Vec<Entry>>,
    failed_calls: Mutex<BTreeMap<&'static str, usize>>,
    excuses: Mutex<BTreeSet<Loss>>,
}

pub(crate) fn customer_id(number: usize) -> String {
    format!("chaos-{number}")
}

impl Entry {
    pub(crate) fn new(kind: &'static Kind, arrived: Instant) -> Self {
        Self {
            kind,
            arrived,
            answer: Answer::Unknown,
            ending: None,
            problem: None,
            finished: None,
            loss: None,
        }
    }

    /// A restore may make a call fail, but not with INTERNAL.
    pub(crate) fn unexcused_problem(&self) -> Option<String> {
        let status = self.problem.as_ref()?;
        (self.loss.is_none() || status.code() == Code::Internal)
            .then(|| format!("{:?}: {}", status.code(), status.message()))
    }
}

impl Record {
    pub(crate) fn entries(&self) -> MutexGuard<'_, Vec<Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn failed_calls(&self) -> MutexGuard<'_, BTreeMap<&'static str, usize>> {
        (self.failed_calls.lock()).unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn count_failure(&self, code: Code) {
        *self.failed_calls().entry(code_name(code)).or_default() += 1;
    }

    /// The id of the first customer that has not finished. It is also the order's idempotency key.
    pub(crate) fn oldest_waiting(&self) -> Option<String> {
        let number = self.entries().iter().position(|it| it.finished.is_none());
        number.map(customer_id)
    }

    pub(crate) fn has_problem(&self) -> bool {
        let entries = self.entries();
        (entries.iter()).any(|it| it.unexcused_problem().is_some())
    }

    pub(crate) fn excuse(&self, loss: Loss) -> Excuse<'_> {
        self.excuses().insert(loss);
        for entry in self.entries().iter_mut().filter(|it| it.finished.is_none()) {
            entry.loss = entry.loss.max(Some(loss));
        }
        Excuse(self, loss)
    }

    /// For a client that arrives now.
    pub(super) fn present_loss(&self) -> Option<Loss> {
        self.excuses().last().copied()
    }

    fn excuses(&self) -> MutexGuard<'_, BTreeSet<Loss>> {
        self.excuses.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Excuse<'_> {
    fn drop(&mut self) {
        self.0.excuses().remove(&self.1);
    }
}

/// The time from `ended`, the end of a fault, until the last delayed order has finished. `None` until every order from
/// before `restored` has finished, and one from after it.
pub(crate) fn recovery(entries: &[Entry], ended: Instant, restored: Instant) -> Option<Duration> {
    let mut recovery = Duration::ZERO;
    for entry in entries.iter().filter(|it| it.kind.is_quick) {
        let finished = entry.finished?;
        if finished - entry.arrived > NORMAL_LATENCY {
            recovery = recovery.max(finished.saturating_duration_since(ended));
        }
        if entry.arrived > restored && entry.ending.is_some() {
            return Some(recovery);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::KINDS;

    #[test]
    fn excuse_covers_only_its_time_and_no_internal_error() {
        let (record, now) = (Record::default(), Instant::now());
        let client = |finished| Entry {
            finished,
            problem: Some(Status::not_found("gone")),
            ..Entry::new(&KINDS[0], now)
        };
        record.entries().extend([client(Some(now)), client(None)]);
        let excuse = record.excuse(Loss::Ending);
        assert_eq!(record.present_loss(), Some(Loss::Ending));
        drop(excuse);
        assert_eq!(record.present_loss(), None);

        assert!(record.entries().remove(0).unexcused_problem().is_some());
        assert!(!record.has_problem());
        record.entries()[0].problem = Some(Status::internal("a bug"));
        assert!(record.has_problem());
    }

    #[test]
    fn recovery_ends_with_the_last_delayed_order() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let order = |arrived, finished: Option<u64>| Entry {
            finished: finished.map(at),
            ending: finished.map(|_| "confirmed".to_owned()),
            ..Entry::new(&KINDS[0], at(arrived))
        };
        let of =
            |entries: &[Entry]| recovery(entries, at(2_000), at(3_000)).map(|it| it.as_millis());
        let later = order(3_100, Some(3_300));
        assert_eq!(of(&[order(1_900, Some(2_400)), later.clone()]), Some(0));
        assert_eq!(of(&[order(500, Some(9_000)), later.clone()]), Some(7_000));
        assert_eq!(of(&[order(500, None), later]), None);
        assert_eq!(of(&[order(500, Some(2_500))]), None);
    }
}
