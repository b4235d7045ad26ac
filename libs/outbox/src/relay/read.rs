//! Reads pending events from the table and sends them. Every committed event can be found this way.

use tokio::time::Instant;

use super::state::Relay;
use crate::{Error, Publisher, pending, publish_order::Placement};

impl<P: Publisher> Relay<P> {
    /// Reads pending events, and sends those that no other event precedes. Returns the number of rows.
    pub(super) async fn read(&mut self) -> Result<usize, Error> {
        let (partitions, room) = (self.leases.usable(), self.room());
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
        let (found, ends) = (rows.len(), rows.first().zip(rows.last()));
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
