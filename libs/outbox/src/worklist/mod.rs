//! What the relay knows of the pending events, and which statement it needs next. PURE.
//!
//! - *Scan* the pending rows, oldest first, as many as there is room for. Each joins its aggregate's queue.
//! - *Flag* the rows that are blocked by an earlier event, so that later scans do not return them again and again.
//! - When the events before flagged rows are published, *follow* their aggregate: read its next versions directly.
//!
//! A scan does not go back by itself. So whatever drops a row, or passes over one, also says where to read again.

mod budget;
mod results;
mod retries;
mod scan_start;
#[cfg(test)]
mod tests;

use std::mem;

use tokio::time::Instant;

use self::{
    budget::{BUFFERED_MAX, Budget},
    retries::Retries,
    scan_start::ScanStart,
};
use crate::{
    pending::{Failure, Positions, Unblocked},
    publish_order::AggregateQueues,
    row::{Aggregate, Row, Size},
    select::{Filter, Follow, Scan, Wanted},
};

/// If many aggregates have a backlog, some get this many events, and the others wait for their turn.
const FOLLOW_MIN: usize = 8;
/// Retries may be at most a quarter of what is in flight.
const RETRIES_SHARE: usize = 4;

/// A round has each statement at most once, in this order, so that none keeps the others from running.
#[derive(Debug)]
pub(crate) enum Next {
    Follow(Follow),
    Scan(Scan),
    Flag(Positions),
    Wait,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Follow,
    Scan,
    Flag,
    Wait,
}

/// Whether a round looks for new events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Poll {
    NotDue,
    /// A backlog is read into one half of the relay while the other half is sent.
    Due,
    /// It fills the whole relay, for a single pass.
    Whole,
}

/// An event that was given out to be sent.
#[derive(Debug)]
pub(crate) struct Sent {
    pub(crate) id: i64,
    pub(crate) is_retry: bool,
    pub(crate) aggregate: Aggregate,
    size: Size,
}

impl From<&Row> for Sent {
    fn from(row: &Row) -> Self {
        Self {
            id: row.id,
            is_retry: row.is_retry,
            aggregate: row.aggregate(),
            size: row.size(),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Worklist {
    max: Size,
    budget: Budget,
    stage: Stage,
    queues: AggregateQueues,
    /// Without the retries.
    in_flight: Size,
    /// Acknowledged events and failed attempts that are not stored yet.
    published: Vec<i64>,
    failures: Vec<Failure>,
    scan_start: ScanStart,
    retries: Retries,
    /// The latest scan has found more than there was room for.
    has_more: bool,
    /// Aggregates with blocked events that are not flagged in the table yet. They are not scanned, because they
    /// could fill a read and hide the events after them.
    blocked: Positions,
    /// From which row number scans have left those out, and whether they were looking for retries.
    skipped: Option<(i64, bool)>,
    /// Aggregates whose flagged events can be read now.
    unblocked: Vec<Unblocked>,
    has_flags: bool,
    /// While events are sent, one statement flags for each that reads or stores.
    may_flag: bool,
}

impl Worklist {
    pub(crate) fn new(events_max: usize, now: Instant) -> Self {
        Self {
            max: Size {
                events: events_max,
                bytes: BUFFERED_MAX,
            },
            budget: Budget::FIRST,
            stage: Stage::Follow,
            queues: AggregateQueues::default(),
            in_flight: Size::default(),
            published: Vec::new(),
            failures: Vec::new(),
            scan_start: ScanStart::new(now),
            retries: Retries::default(),
            has_more: false,
            blocked: Positions::new(),
            skipped: None,
            unblocked: Vec::new(),
            has_flags: true,
            may_flag: false,
        }
    }

    /// The next statement for these partitions. Report its result, or [`interrupted`](Self::interrupted), before the
    /// next call. After [`Next::Wait`] a new round begins.
    pub(crate) fn next(&mut self, now: Instant, partitions: &[i16], poll: Poll) -> Next {
        if poll == Poll::Whole {
            self.budget = Budget::WHOLE;
        }
        loop {
            let next;
            (self.stage, next) = match self.stage {
                _ if partitions.is_empty() => (Stage::Follow, Some(Next::Wait)),
                Stage::Follow => (Stage::Scan, self.follow(partitions).map(Next::Follow)),
                Stage::Scan => (
                    Stage::Flag,
                    self.scan(now, partitions, poll).map(Next::Scan),
                ),
                Stage::Flag => (Stage::Wait, self.flag().map(Next::Flag)),
                Stage::Wait => (Stage::Follow, Some(Next::Wait)),
            };
            if let Some(next) = next {
                return next;
            }
        }
    }

    /// Whether a round would scan, once the reports are stored.
    pub(crate) fn would_scan(&self, poll: Poll) -> bool {
        let is_half_empty =
            self.queues.size().is_at_most_half_of(self.max) && !self.is_link_half_full();
        let has_more = self.has_more || self.retries.can_continue(self.retries_max());
        let is_due =
            poll != Poll::NotDue || self.scan_start.is_unfinished() || (has_more && is_half_empty);
        is_due && !self.room(0).is_empty()
    }

    /// A backlog is not read meanwhile.
    pub(crate) fn is_link_half_full(&self) -> bool {
        self.in_flight.bytes > self.budget.send / 2
    }

    /// Whether a round should begin without waiting for a report or a poll.
    pub(crate) fn is_urgent(&self) -> bool {
        let is_idle = self.queues.size().is_empty();
        self.would_scan(Poll::NotDue)
            || self.queues.needs_refill
            || (is_idle && !self.blocked.is_empty())
    }

    /// Whether a scan or a follow is still to come for what has been found.
    pub(crate) fn is_unfinished(&self) -> bool {
        self.scan_start.is_unfinished() || !self.unblocked.is_empty()
    }

    /// Whether the reports should not wait for further ones.
    pub(crate) fn must_store_soon(&self) -> bool {
        let published = self.published.len();
        !self.failures.is_empty() || (!self.has_more && published > self.room(published).events)
    }

    /// How much more may be read, beside so many unstored reports.
    fn room(&self, published: usize) -> Size {
        let free = self.max - self.queues.size();
        Size {
            events: free.events.saturating_sub(published),
            bytes: free
                .bytes
                .min(self.budget.send.saturating_sub(self.in_flight.bytes)),
        }
    }

    fn retries_max(&self) -> Size {
        Size {
            events: (self.max.events / RETRIES_SHARE).max(1),
            bytes: self.budget.send / RETRIES_SHARE,
        }
    }

    /// Divides the room among the unblocked aggregates. A quarter of the relay stays free for the others.
    fn follow(&mut self, partitions: &[i16]) -> Option<Follow> {
        let aggregates = self.queues.aggregates() + self.unblocked.len();
        let share = (self.max.events / 2 / aggregates.max(1)).max(FOLLOW_MIN);
        let mut room = self.room(self.published.len() + self.max.events / 4);
        room.bytes = room
            .bytes
            .min((self.max.bytes / 4 * 3).saturating_sub(self.queues.size().bytes));
        let mut wanted = Vec::new();
        for it in &self.unblocked {
            let (queued, after_version) = self
                .queues
                .queued(&it.aggregate)
                .unwrap_or((0, it.published_version));
            let events = share.saturating_sub(queued).min(room.events);
            room.events -= events;
            if events > 0 && room.bytes > 0 {
                wanted.push(Wanted {
                    aggregate: it.aggregate.clone(),
                    after_version,
                    events,
                });
            }
        }
        if wanted.is_empty() {
            self.leave_unblocked_to_scans();
            return None;
        }
        Some(Follow {
            filter: self.filter(partitions, room.bytes.min(self.budget.read)),
            wanted,
        })
    }

    fn scan(&mut self, now: Instant, partitions: &[i16], poll: Poll) -> Option<Scan> {
        let mut limit = self.room(self.published.len());
        if limit.is_empty() || !self.would_scan(poll) {
            return None;
        }
        if poll != Poll::Whole {
            limit = limit.min(Size {
                events: self.max.events.div_ceil(2),
                bytes: self.budget.read,
            });
        }
        let from = self.scan_start.start();
        let retries_from = self.retries.start(now, self.retries_max(), &mut limit);
        Some(Scan {
            filter: self.filter(partitions, limit.bytes),
            except: self.blocked.keys().map(|it| it.id.clone()).collect(),
            from: retries_from.map_or(from, |it| it.min(from)),
            retries_from,
            events: limit.events,
        })
    }

    fn flag(&mut self) -> Option<Positions> {
        let may_flag = mem::take(&mut self.may_flag) || self.queues.size().is_empty();
        let flags = may_flag && !self.blocked.is_empty();
        self.has_flags |= flags;
        flags.then(|| self.blocked.clone())
    }

    fn filter(&self, partitions: &[i16], bytes: usize) -> Filter {
        Filter {
            partitions: partitions.to_vec(),
            known: self.known().collect(),
            bytes,
        }
    }

    fn known(&self) -> impl Iterator<Item = i64> {
        let failed = self.failures.iter().map(|failure| failure.id);
        self.queues
            .ids()
            .chain(self.published.iter().copied())
            .chain(failed)
    }

    pub(crate) fn queues(&self) -> &AggregateQueues {
        &self.queues
    }

    pub(crate) fn published(&self) -> &[i64] {
        &self.published
    }

    pub(crate) fn failures(&self) -> &[Failure] {
        &self.failures
    }

    /// Whether rows of the table may be flagged.
    pub(crate) fn has_flags(&self) -> bool {
        self.has_flags
    }
}
