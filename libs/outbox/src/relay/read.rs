//! Reads pending events from the table and sends them. Every committed event can be found this way, also one whose
//! process crashed directly after the commit.
//!
//! 1. *Scan* the pending rows of the leased partitions, oldest first, as many as there is room for. Rows that this
//!    relay has queued or published already are left out.
//! 2. Add each row to its aggregate's queue, and send it if no other event precedes it.
//! 3. *Mark* the rows that are blocked by an earlier event, so that later scans do not return them again and again.
//! 4. When the events before marked rows are published, *follow* their aggregate: read its next versions directly.
//!
//! A read removes no row. That happens only after the broker's acknowledgement, so after a crash the next relay reads
//! the same events.

use std::{collections::HashSet, mem, time::Duration};

use tokio::time::Instant;

use super::state::Relay;
use crate::{
    Error, Publisher, pending,
    publish_order::{AggregateQueues, Placement},
    row::Row,
    select::{self, Filter, Stop, Wanted},
};

/// If many aggregates have a backlog, some get this many events, and the others wait for their turn.
const FOLLOW_MIN: usize = 8;

/// A scan takes several statements if it passes over many rows.
#[derive(Debug, Clone, Copy)]
pub(super) struct Scan {
    from: i64,
    retries_after: i64,
    is_full: bool,
    took: Duration,
}

impl<P: Publisher> Relay<P> {
    /// All steps, once. Returns the number of rows.
    pub(super) async fn read(&mut self) -> Result<usize, Error> {
        let found = self.follow().await? + self.scan(self.room()).await?;
        self.mark_blocked().await?;
        Ok(found)
    }

    /// Runs one statement of a scan. Returns the number of rows.
    pub(super) async fn scan(&mut self, limit: usize) -> Result<usize, Error> {
        let unfinished = self.unfinished_scan.take();
        let (filter, blocked) = (self.filter(), self.blocked.clone());
        if filter.partitions.is_empty() || limit == 0 || self.producer_failed {
            return Ok(0);
        }
        let mut session = self.session().await?;
        let started = Instant::now();
        let mut scan = unfinished.unwrap_or_else(|| {
            let from = self.scan_start.start(started, &filter.partitions);
            Scan {
                from,
                retries_after: self.retries.start(from == 0),
                is_full: from == 0,
                took: Duration::ZERO,
            }
        });
        let after = (scan.from, scan.retries_after);
        let read = select::scan(&mut session, &filter, &blocked, after, limit);
        let (rows, stop) = self.while_sending(read).await?;
        self.session = Some(session);
        let now = Instant::now();
        scan.took += now - started;
        let found = self.queue(rows, AggregateQueues::push);
        match stop {
            Stop::Window(from) => self.unfinished_scan = Some(Scan { from, ..scan }),
            Stop::End(last) => self.scan_start.finished(now, scan.took, last, true),
            Stop::Limit(last) => {
                self.scan_start.finished(now, scan.took, last, false);
                if scan.is_full {
                    self.retries.limit_reached();
                }
            }
        }
        Ok(found)
    }

    /// Refills the queues of the unblocked aggregates. Returns the number of rows.
    pub(super) async fn follow(&mut self) -> Result<usize, Error> {
        let wanted = self.wanted();
        if wanted.is_empty() {
            return Ok(0);
        }
        let (mut session, filter) = (self.session().await?, self.filter());
        let rows = self
            .while_sending(select::follow(&mut session, &filter, &wanted))
            .await?;
        self.session = Some(session);
        let found = self.queue(rows, AggregateQueues::refill);
        // The marks must stay ahead of the queue: only a marked row makes the relay follow its aggregate again.
        for (aggregate, marked) in &mut self.blocked {
            if let Some((_, queued)) = self.queues.queued(aggregate) {
                *marked = queued.max(*marked);
            }
        }
        Ok(found)
    }

    /// Divides the room among the unblocked aggregates. A quarter of the relay stays free for the others.
    fn wanted(&mut self) -> Vec<Wanted> {
        let unblocked = mem::take(&mut self.unblocked);
        let in_flight_max = self.options.in_flight_max;
        let aggregates = self.queues.aggregates() + unblocked.len();
        let share = (in_flight_max / 2 / aggregates.max(1)).max(FOLLOW_MIN);
        let mut room = self.room().saturating_sub(in_flight_max / 4);
        let mut wanted = Vec::new();
        for it in unblocked {
            let queue = self.queues.queued(&it.aggregate);
            let (queued, after_version) = queue.unwrap_or((0, it.published_version));
            let events = share.saturating_sub(queued).min(room);
            room -= events;
            if events > 0 {
                wanted.push(Wanted {
                    aggregate: it.aggregate,
                    after_version,
                    events,
                });
            } else if queued == 0 {
                self.scan_start.reread(it.id);
            }
        }
        wanted
    }

    /// Marks some of the blocked rows.
    pub(super) async fn mark_blocked(&mut self) -> Result<(), Error> {
        if self.blocked.is_empty() {
            return Ok(());
        }
        self.has_marks = true;
        let (mut session, blocked) = (self.session().await?, self.blocked.clone());
        self.blocked = self
            .while_sending(pending::mark_blocked(&mut session, &blocked))
            .await?;
        self.session = Some(session);
        Ok(())
    }

    fn filter(&self) -> Filter {
        let failed = self.failures.iter().map(|failure| failure.id);
        let reported = self.published.iter().copied().chain(failed);
        Filter {
            partitions: self.leases.usable(),
            known: self.queues.ids().chain(reported).collect(),
        }
    }

    /// Queues the rows, and sends those that no other event precedes. Returns their number.
    fn queue(&mut self, rows: Vec<Row>, add: fn(&mut AggregateQueues, Row) -> Placement) -> usize {
        let found = rows.len();
        let published: HashSet<i64> = self.published.iter().copied().collect();
        let mut batch = None;
        for mut row in rows {
            if row.is_retry && !self.retries.admit(row.id) {
                continue; // the next scan includes no retries, and finds the rows after it
            }
            let blocked_after = row.previous.unwrap_or(row.aggregate_version);
            if row.previous_id.is_some_and(|id| published.contains(&id)) {
                row.previous = None; // acknowledged, and not deleted yet
            }
            match add(&mut self.queues, row) {
                Placement::Send(row) => self.send(row, &mut batch),
                Placement::Queued => {}
                Placement::Blocked(aggregate) => {
                    self.blocked.entry(aggregate).or_insert(blocked_after);
                }
            }
        }
        found
    }
}
