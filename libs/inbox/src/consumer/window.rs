//! The messages of a partition that are in progress: which may start, and which offset may be committed.

use std::collections::{HashMap, VecDeque};

use super::overflow::{Bytes, Received};
use crate::Envelope;

/// The first unfinished message and those after it, up to a limit. After a crash, one of these may have caused
/// it.
pub(crate) struct Window {
    messages_max: usize,
    ordering_key: fn(&Envelope) -> &str,
    /// The number of the first message in `messages`.
    first: usize,
    /// In the order of the partition.
    messages: VecDeque<Position>,
    /// The ordering keys that are being processed, each with its later messages.
    keys: HashMap<String, VecDeque<Message>>,
}

struct Position {
    offset: i64,
    is_finished: bool,
}

/// A message of the window.
pub(crate) struct Message {
    number: usize,
    pub(crate) envelope: Envelope,
    _bytes: Bytes,
}

impl Window {
    pub(crate) fn new(messages_max: usize, ordering_key: fn(&Envelope) -> &str) -> Self {
        Self {
            messages_max: messages_max.max(1),
            ordering_key,
            first: 0,
            messages: VecDeque::new(),
            keys: HashMap::new(),
        }
    }

    /// How many messages may be added.
    pub(crate) fn room(&self) -> usize {
        self.messages_max.saturating_sub(self.messages.len())
    }

    /// Adds the partition's next message. Returns it if it may start now. Otherwise [`finish`](Self::finish) returns
    /// it after the message before it with the same ordering key.
    pub(crate) fn add(&mut self, Received { envelope, bytes }: Received) -> Option<Message> {
        self.messages.push_back(Position {
            offset: envelope.offset,
            is_finished: false,
        });
        let message = Message {
            number: self.first + self.messages.len() - 1,
            envelope,
            _bytes: bytes,
        };
        let key = (self.ordering_key)(&message.envelope);
        if let Some(later) = self.keys.get_mut(key) {
            later.push_back(message);
            return None;
        }
        self.keys.insert(key.to_owned(), VecDeque::new());
        Some(message)
    }

    /// Finishes a message. Returns the next one with its ordering key, and the offset that may be committed if that
    /// has changed.
    pub(crate) fn finish(&mut self, message: &Message) -> (Option<Message>, Option<i64>) {
        let key = (self.ordering_key)(&message.envelope);
        let next = self.keys.get_mut(key).and_then(VecDeque::pop_front);
        if next.is_none() {
            self.keys.remove(key);
        }
        let index = message.number - self.first;
        if let Some(position) = self.messages.get_mut(index) {
            position.is_finished = true;
        }
        let mut offset = None;
        while let Some(finished) = self.messages.pop_front_if(|message| message.is_finished) {
            self.first += 1;
            let open = self.messages.front();
            offset = Some(open.map_or(finished.offset + 1, |open| open.offset));
        }
        (next, offset)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn envelope(offset: i64, key: &str) -> Received {
        let envelope = Envelope {
            topic: "t".to_owned(),
            partition: 0,
            offset,
            key: Some(key.to_owned()),
            payload: Vec::new(),
            headers: BTreeMap::new(),
            is_redriven: false,
        };
        Received {
            envelope,
            bytes: Bytes::default(),
        }
    }

    #[test]
    fn offset_waits_for_the_first_unfinished_message() {
        let mut window = Window::new(3, Envelope::ordering_key);
        let [a, b, c] =
            [(4, "a"), (7, "b"), (8, "c")].map(|(n, key)| window.add(envelope(n, key)).unwrap());
        assert_eq!(window.room(), 0);
        assert!(matches!(window.finish(&b), (None, None)));
        assert_eq!(window.room(), 0, "a failing message limits those after it");
        assert!(matches!(window.finish(&a), (None, Some(8))));
        assert_eq!(window.room(), 2);
        let d = window.add(envelope(9, "a")).unwrap();
        assert!(matches!(window.finish(&c), (None, Some(9))));
        assert!(matches!(window.finish(&d), (None, Some(10))));
        assert_eq!(window.room(), 3);
    }

    #[test]
    fn messages_with_one_ordering_key_start_one_after_the_other() {
        let mut window = Window::new(9, Envelope::ordering_key);
        let first = window.add(envelope(0, "a")).unwrap();
        assert!(window.add(envelope(1, "a")).is_none());
        assert!(window.add(envelope(2, "b")).is_some());
        assert!(window.add(envelope(3, "a")).is_none());
        let (second, _) = window.finish(&first);
        let second = second.unwrap();
        assert_eq!(second.envelope.offset, 1);
        let (third, _) = window.finish(&second);
        let third = third.unwrap();
        assert_eq!(third.envelope.offset, 3);
        assert!(window.finish(&third).0.is_none());
        assert!(window.add(envelope(4, "a")).is_some());
    }
}
