//! The messages that did not fit into their partition's queue, and whether the partition is paused. PURE.
//!
//! A pause discards what the client has prefetched, and the first fetch after it can wait for a second. With a pause at
//! each full queue, a backlog would be read at one queue per second. So the consumer reads further ahead, and resumes
//! while half of that is left.

use std::collections::VecDeque;

use tokio::sync::mpsc;

use crate::Envelope;

/// The overflow of all partitions together, in queues.
const QUEUES: usize = 32;
/// A message counts once more for each of these, so that large ones take no more memory than small ones.
const BYTES: usize = 1_024;

#[derive(Default)]
pub(crate) struct Overflow {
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

    /// Moves messages into `queue` while it has room. Returns whether `is_paused` has changed.
    pub(crate) fn drain(&mut self, queue: &mpsc::Sender<Envelope>, partitions: usize) -> bool {
        while !self.is_empty()
            && let Ok(room) = queue.try_reserve()
            && let Some(message) = self.messages.pop_front()
        {
            self.weight -= weight(&message);
            room.send(message);
        }
        let share = queue.max_capacity().saturating_mul(QUEUES) / partitions;
        let was_paused = self.is_paused;
        self.is_paused = self.weight > if was_paused { share / 2 } else { share };
        self.is_paused != was_paused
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
    fn partition_pauses_above_its_share_and_resumes_at_half_of_it() {
        for (bytes, paused_at, resumed_at) in [(100, 17, 8), (3 * BYTES, 5, 2)] {
            let ((queue, mut task), mut overflow) = (mpsc::channel(1), Overflow::default());
            let paused = (0..100).find(|offset| {
                overflow.push(message(*offset, bytes));
                overflow.drain(&queue, 2)
            });
            assert_eq!((paused, overflow.is_paused), (Some(paused_at), true));
            let resumed = (0..100).find(|offset| {
                assert_eq!(task.try_recv().unwrap().offset, *offset);
                overflow.drain(&queue, 2)
            });
            assert_eq!((resumed, overflow.is_paused), (Some(resumed_at), false));
        }
    }
}
