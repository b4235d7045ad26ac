//! Decides which event may be sent next, without IO.
//!
//! Consumers need the events of an aggregate in the order of their versions. If versions 1 and 2 were in flight
//! together and only 1 failed, its retry would arrive after 2. So each aggregate has a queue. Its first event is in
//! flight, and the others wait for its delivery report. Queues do not wait for each other.
//!
//! The queues are only in memory. After a failed send or a crash, the events are read from the table again, where each
//! row shows whether a lower version is still pending. A consumer may then get an event twice, but it never gets
//! version 2 for the first time before version 1.

use std::{
    cmp::Ordering,
    collections::{HashMap, VecDeque},
};

use crate::{
    last_published::LastPublished,
    row::{Aggregate, Row, Size},
};

/// Keeps an aggregate with a long backlog from taking the room of the others. Further events stay in the table,
/// flagged as blocked.
const QUEUE_MAX: Size = Size {
    events: 64,
    bytes: 2 << 20,
};

/// The result of [`AggregateQueues::push`].
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "it is only returned")]
pub(crate) enum Placement {
    /// No event precedes it: send it now.
    Send(Row),
    /// It waits for the delivery report of the event before it.
    Queued,
    /// An event that is not in the queue precedes it: it must not be sent and stays in the table.
    Blocked(Aggregate),
}

/// The events that the relay has read and not finished, by aggregate.
#[derive(Debug, Default)]
pub(crate) struct AggregateQueues {
    queues: HashMap<Aggregate, Queue>,
    size: Size,
    published: LastPublished,
    /// A queue has run empty while its aggregate has a backlog.
    pub(crate) needs_refill: bool,
}

#[derive(Debug)]
struct Queue {
    partition: i16,
    in_flight: i64,
    in_flight_version: i64,
    in_flight_size: Size,
    last_version: i64,
    waiting: VecDeque<Row>,
    waiting_size: Size,
    /// More events probably wait in the table.
    has_backlog: bool,
}

/// Only the table shows what precedes an event.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MustRead;

impl AggregateQueues {
    /// Adds a row. Rows of the same aggregate must be added in the order of their versions.
    pub(crate) fn push(&mut self, row: Row) -> Placement {
        self.place(row, false)
    }

    /// [`push`](Self::push) for a row of an aggregate's backlog. The caller limits the queue's length.
    pub(crate) fn refill(&mut self, row: Row) -> Placement {
        self.place(row, true)
    }

    fn place(&mut self, row: Row, is_refill: bool) -> Placement {
        let aggregate = row.aggregate();
        let Some(queue) = self.queues.get_mut(&aggregate) else {
            if row.previous.is_some() {
                return Placement::Blocked(aggregate);
            }
            let queue = Queue {
                partition: row.partition,
                in_flight: row.id,
                in_flight_version: row.aggregate_version,
                last_version: row.aggregate_version,
                in_flight_size: row.size(),
                waiting: VecDeque::new(),
                waiting_size: Size::default(),
                has_backlog: is_refill,
            };
            self.queues.insert(aggregate, queue);
            self.size = self.size + row.size();
            return Placement::Send(row);
        };
        // All events that precede it must be in this queue: the next lower pending version is the queue's
        // last, or one that has left the queue.
        let follows = row.aggregate_version > queue.last_version
            && row
                .previous
                .is_none_or(|previous| previous <= queue.last_version);
        let is_blocked = !follows || (!is_refill && (QUEUE_MAX - queue.waiting_size).is_empty());
        queue.has_backlog |= is_refill || is_blocked;
        if is_blocked {
            return Placement::Blocked(aggregate);
        }
        queue.last_version = row.aggregate_version;
        queue.waiting_size = queue.waiting_size + row.size();
        self.size = self.size + row.size();
        queue.waiting.push_back(row);
        Placement::Queued
    }

    /// Adds an event that was committed here and not read from the table. Returns it if it may be sent now.
    ///
    /// Its version must be the aggregate's first, or follow one that was queued or published here: then nothing
    /// else can precede it.
    pub(crate) fn push_committed(&mut self, row: Row) -> Result<Option<Row>, MustRead> {
        let aggregate = row.aggregate();
        let queued = self.queues.get(&aggregate).map(|queue| queue.last_version);
        let last = queued.or_else(|| self.published.get(&aggregate));
        match row.aggregate_version.cmp(&(last.unwrap_or(0) + 1)) {
            Ordering::Less => Ok(None), // read before
            Ordering::Equal => match self.push(row) {
                Placement::Send(row) => Ok(Some(row)),
                Placement::Queued => Ok(None),
                Placement::Blocked(_) => Err(MustRead),
            },
            Ordering::Greater => Err(MustRead),
        }
    }

    /// The aggregate's event in flight was acknowledged. Returns the next one, which may be sent now.
    pub(crate) fn acknowledged(&mut self, aggregate: &Aggregate) -> Option<Row> {
        let queue = self.queues.get_mut(aggregate)?;
        self.size = self.size - queue.in_flight_size;
        if let Some(next) = queue.waiting.pop_front() {
            queue.in_flight = next.id;
            queue.in_flight_version = next.aggregate_version;
            queue.in_flight_size = next.size();
            queue.waiting_size = queue.waiting_size - next.size();
            Some(next)
        } else {
            let published = queue.in_flight_version;
            self.needs_refill |= queue.has_backlog;
            self.queues.remove(aggregate);
            self.published.insert(aggregate.clone(), published);
            None
        }
    }

    /// The aggregate's event was not acknowledged, or not sent, so nothing after it may be sent. Returns the
    /// queued events, which must be read again.
    pub(crate) fn remove(&mut self, aggregate: &Aggregate) -> VecDeque<Row> {
        let Some(queue) = self.queues.remove(aggregate) else {
            return VecDeque::new();
        };
        self.size = self.size - queue.in_flight_size - queue.waiting_size;
        queue.waiting
    }

    /// Removes the queued events of partitions that `keep` rejects. Those in flight still get their report.
    pub(crate) fn retain_partitions(&mut self, keep: impl Fn(i16) -> bool) {
        for queue in self
            .queues
            .values_mut()
            .filter(|queue| !keep(queue.partition))
        {
            self.size = self.size - std::mem::take(&mut queue.waiting_size);
            queue.waiting.clear();
            queue.last_version = queue.in_flight_version;
        }
    }

    /// Whether the aggregate's queue ends with its event in flight, although a later version was published here.
    pub(crate) fn ends_with_a_copy(&self, aggregate: &Aggregate) -> bool {
        self.queues.get(aggregate).is_some_and(|queue| {
            queue.waiting.is_empty()
                && Some(queue.in_flight_version) < self.published.get(aggregate)
        })
    }

    /// The next event of each aggregate that was published here is read from the table.
    pub(crate) fn distrust_published(&mut self) {
        self.published.distrust();
    }

    /// The length of the aggregate's queue, and its last version.
    pub(crate) fn queued(&self, aggregate: &Aggregate) -> Option<(usize, i64)> {
        let queue = self.queues.get(aggregate)?;
        Some((1 + queue.waiting.len(), queue.last_version))
    }

    /// Whether there is an event of this partition.
    pub(crate) fn has_events_of(&self, partition: i16) -> bool {
        self.queues
            .values()
            .any(|queue| queue.partition == partition)
    }

    /// The ids of all rows, which must not be read again.
    pub(crate) fn ids(&self) -> impl Iterator<Item = i64> + '_ {
        self.queues.values().flat_map(|queue| {
            std::iter::once(queue.in_flight).chain(queue.waiting.iter().map(|r| r.id))
        })
    }

    pub(crate) fn aggregates(&self) -> usize {
        self.queues.len()
    }

    pub(crate) fn size(&self) -> Size {
        self.size
    }
}

#[cfg(test)]
mod tests;
