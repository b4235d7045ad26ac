//! This module is an optimisation of `read`: events that this process has just committed are passed in memory, and
//! published without a read of the table. They are in the table too, so one that is lost here is read from there.

use super::state::Relay;
use crate::{Publisher, publish_order::MustRead, wake::Handover};

impl<P: Publisher> Relay<P> {
    /// Sends the events that were handed over, if it is certain that no other event precedes them. Returns
    /// whether the table must be read, too.
    pub(super) fn send_committed(&mut self) -> bool {
        let Handover {
            events,
            mut must_read,
            ..
        } = self.wake.take();
        let mut batch = None;
        for row in events {
            if self.leases.epoch(row.partition).is_none() {
                continue; // another relay publishes it
            }
            match self.worklist.handed_over(row) {
                Ok(Some(row)) => self.send(row, &mut batch),
                Ok(None) => {}
                Err(MustRead) => must_read = true,
            }
        }
        must_read
    }
}
