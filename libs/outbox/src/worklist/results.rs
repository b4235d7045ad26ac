//! What the results of statements and sends change in the worklist.

use std::{collections::HashSet, mem, time::Duration};

use tokio::time::Instant;

use super::{Sent, Stage, Worklist};
use crate::{
    pending::{Failure, Positions, Unblocked},
    publish_order::{AggregateQueues, MustRead, Placement},
    row::{Row, Size},
    select::{Scan, Stop},
};

/// The results of statements. The rows that these functions return are to be sent.
impl Worklist {
    pub(crate) fn scanned(
        &mut self,
        scan: &Scan,
        (mut rows, stop): (Vec<Row>, Stop),
        now: Instant,
        took: Duration,
    ) -> Vec<Row> {
        self.scan_start.finished(now, took, stop);
        self.has_more = matches!(stop, Stop::Limit(_));
        if scan.retries_from.is_some() {
            self.retries
                .admit(&mut rows, self.retries_max(), stop.next());
        }
        if !scan.except.is_empty() {
            self.skip(scan.from, scan.retries_from.is_some());
        }
        self.queue(rows, took, AggregateQueues::push)
    }

    pub(crate) fn followed(&mut self, rows: Vec<Row>, took: Duration) -> Vec<Row> {
        let sends = self.queue(rows, took, AggregateQueues::refill);
        // The flags must stay ahead of the queue: only a flagged row makes the relay follow its aggregate again.
        for (aggregate, flagged) in &mut self.blocked {
            if let Some((_, queued)) = self.queues.queued(aggregate) {
                *flagged = queued.max(*flagged);
            }
        }
        self.leave_unblocked_to_scans();
        sends
    }

    /// `more` are the aggregates that may have further rows to flag.
    pub(crate) fn flagged(&mut self, more: Positions) {
        self.blocked = more;
        if let Some((from, has_retries)) = self.skipped.take_if(|_| self.blocked.is_empty()) {
            self.read_again(from, has_retries);
        }
    }

    /// The first `count` of the published events are deleted from the table.
    pub(crate) fn stored_published(&mut self, count: usize, unblocked: Vec<Unblocked>) {
        self.leave_unblocked_to_scans();
        self.published.drain(..count);
        self.queues.needs_refill &= !self.published.is_empty();
        (self.unblocked, self.may_flag) = (unblocked, true);
    }

    pub(crate) fn stored_failures(&mut self, now: Instant) {
        for failure in self.failures.drain(..) {
            self.retries.request_pass_at(now + failure.delay);
        }
    }

    /// A statement has failed, and may have had its effect.
    pub(crate) fn interrupted(&mut self) {
        self.stage = Stage::Follow;
        self.budget.read_failed();
        self.read_all();
    }

    fn queue(
        &mut self,
        rows: Vec<Row>,
        took: Duration,
        add: fn(&mut AggregateQueues, Row) -> Placement,
    ) -> Vec<Row> {
        self.budget.has_read(&rows, took);
        self.may_flag = true;
        let published: HashSet<i64> = self.published.iter().copied().collect();
        let mut sends = Vec::new();
        for mut row in rows {
            let (id, is_retry) = (row.id, row.is_retry);
            let blocked_after = row.previous.unwrap_or(row.aggregate_version);
            if row.previous_id.is_some_and(|id| published.contains(&id)) {
                row.previous = None; // acknowledged, and not deleted yet
            }
            match add(&mut self.queues, row) {
                Placement::Send(row) => sends.push(self.give_out(row)),
                Placement::Queued => {}
                Placement::Blocked(aggregate) => {
                    self.blocked.entry(aggregate).or_insert(blocked_after);
                    self.skip(id, is_retry);
                }
            }
        }
        sends
    }

    fn skip(&mut self, from: i64, has_retries: bool) {
        let (lowest, any) = self.skipped.unwrap_or((from, false));
        self.skipped = Some((lowest.min(from), any || has_retries));
    }

    /// Their first rows are no longer flagged.
    pub(super) fn leave_unblocked_to_scans(&mut self) {
        if self.unblocked.is_empty() {
            return;
        }
        let known: HashSet<i64> = self.known().collect();
        for it in mem::take(&mut self.unblocked) {
            if !known.contains(&it.id) {
                self.read_again(it.id, it.is_retry);
            }
        }
    }

    fn read_again(&mut self, from: i64, has_retries: bool) {
        self.scan_start.reread(from);
        if has_retries {
            self.retries.request_pass();
        }
    }
}

/// What happens to single events, and outside this relay.
impl Worklist {
    /// An event that this process has committed. Returns it if it is to be sent.
    pub(crate) fn handed_over(&mut self, row: Row) -> Result<Option<Row>, MustRead> {
        if self.room(self.published.len()).is_empty() {
            return Err(MustRead);
        }
        self.scan_start.handed_over(row.id);
        Ok(self
            .queues
            .push_committed(row)?
            .map(|row| self.give_out(row)))
    }

    pub(crate) fn measured_link(&mut self, sent: &Sent, is_congested: bool) {
        self.budget.reported(sent.size.bytes, is_congested);
    }

    /// Returns the aggregate's next event, which is to be sent.
    pub(crate) fn acknowledged(&mut self, sent: &Sent) -> Option<Row> {
        self.take_back(sent);
        self.published.push(sent.id);
        if sent.is_retry {
            self.retries.acknowledged();
        }
        self.queues
            .acknowledged(&sent.aggregate)
            .map(|row| self.give_out(row))
    }

    /// The event was not acknowledged. Without a `failure` to store, its row stays as it is.
    pub(crate) fn failed(&mut self, sent: &Sent, failure: Option<Failure>) {
        self.take_back(sent);
        if failure.is_none() {
            self.read_again(sent.id, sent.is_retry);
        }
        self.failures.extend(failure);
        for row in self.queues.remove(&sent.aggregate) {
            self.read_again(row.id, row.is_retry);
        }
    }

    fn give_out(&mut self, row: Row) -> Row {
        if row.is_retry {
            self.retries.sent();
        }
        let in_flight = self.in_flight_of(row.is_retry);
        *in_flight = *in_flight + row.size();
        row
    }

    fn take_back(&mut self, sent: &Sent) {
        let in_flight = self.in_flight_of(sent.is_retry);
        *in_flight = *in_flight - sent.size;
    }

    fn in_flight_of(&mut self, is_retry: bool) -> &mut Size {
        if is_retry {
            &mut self.retries.in_flight
        } else {
            &mut self.in_flight
        }
    }

    /// The relay has other partitions, whose former owner may have flagged rows, or queued copies.
    pub(crate) fn leases_changed(&mut self, is_owned: impl Fn(i16) -> bool) {
        self.queues.retain_partitions(is_owned);
        self.has_flags = true;
        self.copies_queued();
    }

    /// Published events may be pending again, and the next event of their aggregate must wait for them.
    pub(crate) fn copies_queued(&mut self) {
        self.queues.distrust_published();
        self.read_all();
    }

    pub(crate) fn counted_flags(&mut self, has_flags: bool) {
        self.has_flags = has_flags;
    }

    /// The next scan begins with the first row.
    pub(crate) fn read_all(&mut self) {
        self.read_again(0, true);
    }

    /// For events that were committed late or requeued. Nothing that the relay itself does depends on it.
    pub(crate) fn read_all_if_due(&mut self, now: Instant) {
        if self.scan_start.is_full_read_due(now) {
            self.read_all();
        }
    }
}
