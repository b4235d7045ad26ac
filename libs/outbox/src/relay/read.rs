//! Reads pending events from the table and sends them. Every committed event can be found this way, also one whose
//! process crashed directly after the commit.
//!
//! 1. Read the pending rows of the leased partitions, as many as there is room for. Rows that this relay has queued or
//!    published already are left out.
//! 2. Add each row to its aggregate's queue, and send it if no other event precedes it.
//! 3. Mark the rows that are blocked by an earlier event, so that later reads do not return them again and again.
//!
//! A read removes no row. That happens only after the broker's acknowledgement, so after a crash the next relay reads
//! the same events.

use tokio::time::Instant;

use super::state::Relay;
use crate::{Error, Publisher, pending, publish_order::Placement};

impl<P: Publisher> Relay<P> {
    /// Reads pending events, and sends those that no other event precedes. Returns the number of rows.
    pub(super) async fn read(&mut self) -> Result<usize, Error> {
        let partitions = self.leases.usable();
        let room = self.room();
        if partitions.is_empty() || room == 0 || self.producer_failed {
            return Ok(0);
        }
        let known: Vec<i64> = self
            .queues
            .ids()
            .chain(self.published.iter().copied())
            .collect();
        let mut session = self.session().await?;
        let started = Instant::now();
        let from = self.scan_start.start(started, &partitions);
        let after = (from, self.retries.start(from == 0));
        let (rows, is_all) = pending::read(
            &mut session,
            &partitions,
            &known,
            &self.blocked,
            room,
            after,
        )
        .await?;
        let found = rows.len();
        let ends = rows.first().zip(rows.last());
        let ends = ends.map(|(first, last)| (first.id, last.id));
        self.scan_start
            .finished(started, Instant::now(), ends, is_all);
        let mut batch = None;
        for row in rows {
            if row.is_retry && !self.retries.admit(row.id) {
                continue; // the next read includes no retries, and finds the rows after it
            }
            let version = row.aggregate_version;
            match self.queues.push(row) {
                Placement::Send(row) => self.send(row, &mut batch),
                Placement::Queued => {}
                Placement::Blocked(aggregate) => {
                    self.blocked.entry(aggregate).or_insert(version);
                }
            }
        }
        if from == 0 && !is_all {
            self.retries.limit_reached();
        }
        if !self.blocked.is_empty() {
            self.blocked = pending::mark_blocked(&mut session, &self.blocked).await?;
        }
        self.session = Some(session);
        Ok(found)
    }
}
