//! The commands that wait to be sent.
//!
//! Under load, commands are saved faster than they can be sent. Those of sagas that have begun go first, because these
//! sagas have reserved stock or money, and finishing them makes room. The first commands of new sagas wait.
//!
//! The queue is in memory and has a limit. Each command in it was saved with a timer before, so one that does not fit,
//! or that a crash loses, is sent when that timer fires.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

use tokio::sync::Notify;

pub(crate) struct Queue<T> {
    max: usize,
    lanes: Mutex<Lanes<T>>,
    pushed: Notify,
}

struct Lanes<T> {
    /// Later steps, undos and repeats.
    begun: VecDeque<T>,
    /// The first commands of new sagas.
    new: VecDeque<T>,
}

impl<T> Queue<T> {
    pub(crate) fn new(max: usize) -> Self {
        let begun = VecDeque::new();
        let new = VecDeque::new();
        Self {
            max: max.max(1),
            lanes: Mutex::new(Lanes { begun, new }),
            pushed: Notify::new(),
        }
    }

    /// If the queue is full, returns the command that would have been sent last.
    pub(crate) fn push(&self, command: T, is_new: bool) -> Option<T> {
        let Lanes { begun, new } = &mut *self.lanes();
        if is_new {
            new.push_back(command);
        } else {
            begun.push_back(command);
        }
        self.pushed.notify_one();
        if begun.len() + new.len() <= self.max {
            return None;
        }
        new.pop_back().or_else(|| begun.pop_back())
    }

    pub(crate) fn pop(&self) -> Option<T> {
        let Lanes { begun, new } = &mut *self.lanes();
        begun.pop_front().or_else(|| new.pop_front())
    }

    /// Waits for a command. Cancel safe.
    pub(crate) async fn next(&self) -> T {
        loop {
            if let Some(command) = self.pop() {
                return command;
            }
            self.pushed.notified().await;
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        let lanes = self.lanes();
        lanes.begun.is_empty() && lanes.new.is_empty()
    }

    /// The commands that a repeat would have to wait for.
    pub(crate) fn begun(&self) -> usize {
        self.lanes().begun.len()
    }

    fn lanes(&self) -> MutexGuard<'_, Lanes<T>> {
        self.lanes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sagas_that_have_begun_go_first_and_displace_new_ones() {
        let queue = Queue::new(3);
        assert_eq!(queue.push("first a", true), None);
        assert_eq!(queue.push("first b", true), None);
        assert_eq!(queue.push("undo", false), None);
        assert_eq!(queue.push("second", false), Some("first b"));
        assert_eq!(queue.push("first c", true), Some("first c"));
        let sent: Vec<_> = std::iter::from_fn(|| queue.pop()).collect();
        assert_eq!(sent, ["undo", "second", "first a"]);
    }
}
