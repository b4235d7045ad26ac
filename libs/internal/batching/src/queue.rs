//! The items that wait for the next batch.

use std::{collections::HashSet, collections::VecDeque, hash::Hash};

/// The largest batch. They bound the time and the locks of its transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Items in one batch.
    pub items_max: usize,
    /// Their total size, as [`Batch::bytes`](crate::Batch::bytes) measures it. An item that is larger has a
    /// batch of its own.
    pub bytes_max: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            items_max: 128,
            bytes_max: 1024 * 1024,
        }
    }
}

/// An item that waits, with what decides whether it fits in a batch.
pub(crate) struct Entry<K, T> {
    pub(crate) key: K,
    pub(crate) bytes: usize,
    pub(crate) value: T,
}

pub(crate) struct Queue<K, T> {
    waiting: VecDeque<Entry<K, T>>,
    /// A task takes one batch after the other.
    is_worked_on: bool,
}

impl<K: Eq + Hash + Clone, T> Queue<K, T> {
    pub(crate) fn new() -> Self {
        Self {
            waiting: VecDeque::new(),
            is_worked_on: false,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Whether items are waiting, and their batch could take another one.
    pub(crate) fn has_room(&self, limits: Limits) -> bool {
        (1..limits.items_max).contains(&self.len())
            && self.waiting.iter().map(|entry| entry.bytes).sum::<usize>() < limits.bytes_max
    }

    /// Adds one. If this returns `true`, the caller must start a task that calls [`next`](Self::next) until
    /// that returns nothing.
    pub(crate) fn push(&mut self, entry: Entry<K, T>) -> bool {
        self.waiting.push_back(entry);
        !std::mem::replace(&mut self.is_worked_on, true)
    }

    /// The next batch, in order of arrival. Of the items with one key it contains the first; the others keep
    /// their order for later batches.
    pub(crate) fn next(&mut self, limits: Limits) -> Vec<T> {
        let mut keys = HashSet::new();
        let mut bytes = 0;
        let mut batch = Vec::new();
        let mut later = VecDeque::new();
        while let Some(entry) = self.waiting.pop_front() {
            let is_full = batch.len() >= limits.items_max.max(1)
                || !batch.is_empty() && bytes + entry.bytes > limits.bytes_max;
            if is_full {
                self.waiting.push_front(entry);
                break;
            }
            if keys.insert(entry.key.clone()) {
                bytes += entry.bytes;
                batch.push(entry.value);
            } else {
                later.push_back(entry);
            }
        }
        later.append(&mut self.waiting);
        self.waiting = later;
        self.is_worked_on = !batch.is_empty();
        batch
    }
}

#[cfg(test)]
mod tests {
    use super::{Entry, Limits, Queue};

    const LIMITS: Limits = Limits {
        items_max: 3,
        bytes_max: 100,
    };

    fn queue(entries: &[(&'static str, usize, u32)]) -> Queue<&'static str, u32> {
        let mut queue = Queue::new();
        for &(key, bytes, value) in entries {
            queue.push(Entry { key, bytes, value });
        }
        queue
    }

    #[test]
    fn items_with_one_key_keep_their_order_in_separate_batches() {
        let mut queue = queue(&[
            ("a", 0, 1),
            ("b", 0, 2),
            ("a", 0, 3),
            ("a", 0, 4),
            ("c", 0, 5),
        ]);
        assert_eq!(queue.next(LIMITS), [1, 2, 5]);
        assert_eq!(queue.next(LIMITS), [3]);
        assert_eq!(queue.next(LIMITS), [4]);
        assert!(queue.next(LIMITS).is_empty());
    }

    #[test]
    fn batch_that_is_full_by_items_or_bytes_has_no_room() {
        assert!(queue(&[("a", 60, 1), ("b", 39, 2)]).has_room(LIMITS));
        assert!(!queue(&[("a", 60, 1), ("b", 40, 2)]).has_room(LIMITS));
        assert!(!queue(&[("a", 0, 1), ("b", 0, 2), ("c", 0, 3)]).has_room(LIMITS));
        assert!(!queue(&[]).has_room(LIMITS));
    }

    #[test]
    fn batches_are_bounded_in_items_and_bytes() {
        let mut many = queue(&[("a", 0, 1), ("b", 0, 2), ("c", 0, 3), ("d", 0, 4)]);
        assert_eq!(many.next(LIMITS), [1, 2, 3]);
        assert_eq!(many.next(LIMITS), [4]);
        let mut large = queue(&[
            ("a", 60, 1),
            ("b", 40, 2),
            ("c", 1, 3),
            ("d", 101, 4),
            ("e", 0, 5),
        ]);
        assert_eq!(large.next(LIMITS), [1, 2]);
        assert_eq!(large.next(LIMITS), [3]);
        assert_eq!(large.next(LIMITS), [4], "larger than a batch");
        assert_eq!(large.next(LIMITS), [5]);
    }

    #[test]
    fn one_task_works_until_nothing_waits() {
        let mut queue = Queue::new();
        let entry = |key| Entry {
            key,
            bytes: 0,
            value: (),
        };
        assert!(queue.push(entry(1)), "start a task");
        assert!(!queue.push(entry(2)));
        assert_eq!(queue.next(LIMITS).len(), 2);
        assert!(!queue.push(entry(3)), "the task still runs");
        assert_eq!(queue.next(LIMITS).len(), 1);
        assert!(queue.next(LIMITS).is_empty());
        assert!(queue.push(entry(4)), "start another");
    }
}
