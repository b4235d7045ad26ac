//! The messages that did not fit into their partition's queue, and whether the partition is paused. PURE.
//!
//! A pause discards what the client has prefetched, and the first fetch after it can wait for a second. With a pause at
//! each full queue, a backlog would be read at one queue per second. So the consumer reads further ahead, and resumes
//! while half of that is left.

use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use tokio::sync::mpsc;

use crate::Envelope;

/// The overflow of all partitions together, in queues.
const QUEUES: usize = 32;
/// A message counts once more for each of these, so that large ones take no more memory than small ones.
const BYTES: usize = 1_024;
/// The weight that the tasks of all busy partitions may hold together: 16 MB. Each gets at least one message.
const IN_TASKS_MAX: usize = 16 * 1_024;

/// The weight of all partitions together, each of which may have two messages of any size: 32 MB.
const BUFFERED_MAX: usize = 32 * 1_024;
/// 1 MB.
const RAISE: usize = 1_024;
const FULL_FOR_MAX: Duration = Duration::from_secs(1);

/// Stops the polling while all partitions together hold too much. Those may all be blocked, and must not block the
/// others. So each second without room raises the limit.
#[derive(Default)]
pub(crate) struct Ceiling {
    raised_to: usize,
    full_since: Option<Instant>,
}

impl Ceiling {
    pub(crate) fn allows(&mut self, buffered: usize, now: Instant) -> bool {
        if buffered <= BUFFERED_MAX {
            self.raised_to = BUFFERED_MAX;
        }
        if buffered > self.raised_to {
            if now - *self.full_since.get_or_insert(now) < FULL_FOR_MAX {
                return false;
            }
            self.raised_to = buffered + RAISE;
        }
        self.full_since = None;
        true
    }
}

/// A message for its partition's task.
pub(crate) struct Received {
    pub(crate) envelope: Envelope,
    pub(crate) bytes: Bytes,
}

/// Counts a message's weight for its task until it is dropped.
#[derive(Default)]
pub(crate) struct Bytes {
    weight: usize,
    in_task: Arc<AtomicUsize>,
}

impl Drop for Bytes {
    fn drop(&mut self) {
        self.in_task.fetch_sub(self.weight, Relaxed);
    }
}

#[derive(Default)]
pub(crate) struct Overflow {
    in_task: Arc<AtomicUsize>,
    messages: VecDeque<Envelope>,
    weight: usize,
    pub(crate) is_paused: bool,
}

fn weight(message: &Envelope) -> usize {
    let texts = message
        .headers
        .keys()
        .chain(message.headers.values())
        .chain(&message.key);
    1 + (message.payload.len() + texts.map(String::len).sum::<usize>()) / BYTES
}

impl Overflow {
    pub(crate) fn push(&mut self, message: Envelope) {
        self.weight += weight(&message);
        self.messages.push_back(message);
    }

    /// Moves messages into `queue` while its task has room. Returns whether `is_paused` has changed. `busy` is the
    /// number of the `partitions` that have messages.
    pub(crate) fn drain(
        &mut self,
        queue: &mpsc::Sender<Received>,
        partitions: usize,
        busy: usize,
    ) -> bool {
        while !self.is_empty()
            && self.in_task.load(Relaxed) <= IN_TASKS_MAX / busy.max(1)
            && let Ok(room) = queue.try_reserve()
            && let Some(envelope) = self.messages.pop_front()
        {
            let bytes = Bytes {
                weight: weight(&envelope),
                in_task: Arc::clone(&self.in_task),
            };
            self.weight -= bytes.weight;
            self.in_task.fetch_add(bytes.weight, Relaxed);
            room.send(Received { envelope, bytes });
        }
        let share = queue.max_capacity().saturating_mul(QUEUES) / partitions;
        let was_paused = self.is_paused;
        self.is_paused = self.weight > if was_paused { share / 2 } else { share };
        self.is_paused != was_paused
    }

    /// The weight of its messages, and of those in its task.
    pub(crate) fn buffered(&self) -> usize {
        self.weight + self.in_task.load(Relaxed)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn message(offset: i64, bytes: usize) -> Envelope {
        Envelope {
            topic: "t".to_owned(),
            partition: 0,
            offset,
            key: None,
            payload: vec![0; bytes],
            headers: BTreeMap::new(),
            is_redriven: false,
        }
    }

    #[test]
    fn task_gets_large_messages_only_as_it_finishes_them() {
        for (busy, buffered) in [(1, 16), (4, 4), (100, 1)] {
            let ((queue, mut task), mut overflow) = (mpsc::channel(256), Overflow::default());
            (0..20).for_each(|offset| overflow.push(message(offset, BYTES * BYTES)));
            overflow.drain(&queue, 100, busy);
            let in_progress = task.try_recv().unwrap();
            overflow.drain(&queue, 100, busy);
            assert_eq!(task.len(), buffered - 1);
            drop(in_progress);
            overflow.drain(&queue, 100, busy);
            assert_eq!(task.len(), buffered);
        }
    }

    #[test]
    fn full_consumer_takes_one_more_megabyte_each_second() {
        let (mut ceiling, start) = (Ceiling::default(), Instant::now());
        for (above, millis, is_allowed) in [
            (0, 0, true),
            (900, 0, false),
            (900, 999, false),
            (900, 1_000, true),
            (901 + RAISE, 1_001, false),
            (900 + RAISE, 1_002, true),
            (0, 1_003, true),
            (900, 5_000, false),
        ] {
            let now = start + Duration::from_millis(millis);
            assert_eq!(
                ceiling.allows(BUFFERED_MAX + above, now),
                is_allowed,
                "{millis}"
            );
        }
    }

    #[test]
    fn partition_pauses_above_its_share_and_resumes_at_half_of_it() {
        for (bytes, paused_at, resumed_at) in [(100, 17, 8), (3 * BYTES, 5, 2)] {
            let ((queue, mut task), mut overflow) = (mpsc::channel(1), Overflow::default());
            let paused = (0..100).find(|offset| {
                overflow.push(message(*offset, bytes));
                overflow.drain(&queue, 2, 1)
            });
            assert_eq!((paused, overflow.is_paused), (Some(paused_at), true));
            let resumed = (0..100).find(|offset| {
                assert_eq!(task.try_recv().unwrap().envelope.offset, *offset);
                overflow.drain(&queue, 2, 1)
            });
            assert_eq!((resumed, overflow.is_paused), (Some(resumed_at), false));
        }
    }
}
