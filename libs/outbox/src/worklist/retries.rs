//! Decides which failed events are retried, and when. PURE.
//!
//! If one Kafka partition has no leader, only its events fail, and each attempt takes the whole delivery
//! timeout. Without a limit they would soon fill the relay, and all other events would wait for that
//! partition. So a *pass* goes through the failed events in the order of their row numbers, a few at a time.

use tokio::time::Instant;

use crate::row::{Row, Size};

#[derive(Debug, Default)]
pub(super) struct Retries {
    pub(super) in_flight: Size,
    /// Where the pass continues. `None` between two passes.
    from: Option<i64>,
    /// Another pass follows, because an event may have become due behind this one.
    repeats: bool,
    /// The pass waits for a success or for a backoff. Otherwise sends that fail immediately would keep it spinning.
    is_paused: bool,
    /// The latest scan has found some, so the next one reads no more than may be retried.
    is_crowded: bool,
    /// The first and the last end of a backoff.
    due: Option<(Instant, Instant)>,
}

impl Retries {
    pub(super) fn request_pass(&mut self) {
        self.repeats |= *self.from.get_or_insert(0) > 0;
        self.is_paused = false;
    }

    pub(super) fn request_pass_at(&mut self, at: Instant) {
        let (first, last) = self.due.unwrap_or((at, at));
        self.due = Some((first.min(at), last.max(at)));
    }

    pub(super) fn can_continue(&self, max: Size) -> bool {
        self.from.is_some() && !self.is_paused && self.in_flight.is_at_most_half_of(max)
    }

    /// The row number from which the next scan includes retries, if it does. May lower its `limit`.
    pub(super) fn start(&mut self, now: Instant, max: Size, limit: &mut Size) -> Option<i64> {
        if let Some((_, last)) = self.due.take_if(|(first, _)| *first <= now) {
            self.due = (now < last).then_some((last, last));
            self.request_pass();
        }
        let from = self.from.filter(|_| self.can_continue(max))?;
        if self.is_crowded {
            *limit = limit.min(max - self.in_flight);
        }
        Some(from)
    }

    /// Removes the retries that have no room from the `rows` of such a scan. `next` is the row number after it, unless
    /// it has reached the table's end.
    pub(super) fn admit(&mut self, rows: &mut Vec<Row>, max: Size, next: Option<i64>) {
        let (mut room, mut left) = (max - self.in_flight, None);
        self.is_crowded = false;
        rows.retain(|row| {
            if !row.is_retry {
                return true;
            }
            if room.is_empty() {
                left.get_or_insert(row.id);
            }
            (room, self.is_crowded) = (room - row.size(), true);
            left.is_none()
        });
        self.from = match left.or(next) {
            Some(next) => self.from.max(Some(next)),
            None => std::mem::take(&mut self.repeats).then_some(0),
        };
        self.is_crowded &= self.from.is_some();
    }

    pub(super) fn sent(&mut self) {
        self.is_paused = true;
    }

    pub(super) fn acknowledged(&mut self) {
        self.is_paused = false;
    }
}
