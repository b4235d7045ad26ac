//! Limits how many failed events are retried at the same time. PURE.
//!
//! If one Kafka partition has no leader, only its events fail, and each attempt takes the whole delivery
//! timeout. Without a limit they would soon fill the relay, and all other events would wait for that
//! partition.

/// Retries may be at most a quarter of the events in flight.
const SHARE: usize = 4;
/// Higher than all row numbers.
const NO_RETRIES: i64 = i64::MAX;

#[derive(Debug)]
pub(crate) struct Retries {
    max: usize,
    in_flight: usize,
    /// If there are more than the limit, the next read continues after this row number.
    next_after: i64,
    last: i64,
}

impl Retries {
    pub(crate) fn new(in_flight_max: usize) -> Self {
        Self {
            max: (in_flight_max / SHARE).max(1),
            in_flight: 0,
            next_after: 0,
            last: 0,
        }
    }

    /// Returns the row number after which a read includes retries. Only full reads include any.
    pub(crate) fn start(&mut self, is_full_read: bool) -> i64 {
        if is_full_read && self.in_flight < self.max {
            // Continues with the first one, unless this read finds too many.
            self.last = 0;
            std::mem::take(&mut self.next_after)
        } else {
            NO_RETRIES
        }
    }

    /// Whether this event may be retried now.
    pub(crate) fn admit(&mut self, id: i64) -> bool {
        if self.in_flight < self.max {
            self.last = id;
            return true;
        }
        self.next_after = self.last;
        false
    }

    /// The read reached its row limit. The next one continues after it.
    pub(crate) fn limit_reached(&mut self) {
        if self.next_after == 0 {
            self.next_after = self.last;
        }
    }

    pub(crate) fn sent(&mut self) {
        self.in_flight += 1;
    }

    pub(crate) fn reported(&mut self) {
        self.in_flight = self.in_flight.saturating_sub(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The events that a read retries.
    fn taken(retries: &mut Retries, failed: &[i64]) -> Vec<i64> {
        let after = retries.start(true);
        let mut taken = Vec::new();
        for id in failed.iter().copied().filter(|id| *id > after) {
            if retries.admit(id) {
                retries.sent();
                taken.push(id);
            }
        }
        taken
    }

    #[test]
    fn a_quarter_is_retried_at_a_time_and_each_event_in_turn() {
        let mut retries = Retries::new(8);
        let failed = [3, 5, 6, 9, 12];
        for turn in [vec![3, 5], vec![6, 9], vec![12], vec![3, 5]] {
            assert_eq!(taken(&mut retries, &failed), turn);
            if turn.len() == 2 {
                assert_eq!(retries.start(true), NO_RETRIES, "the limit is in flight");
            }
            for _ in turn {
                retries.reported();
            }
        }
    }

    #[test]
    fn each_event_has_its_turn_when_reads_reach_their_limit() {
        let mut retries = Retries::new(64);
        for turn in [0, 3, 5, 0] {
            assert_eq!(retries.start(true), turn);
            let next = [3, 5].into_iter().find(|id| *id > turn);
            assert!(next.is_none_or(|id| retries.admit(id)));
            // The rest of the read are new events.
            retries.limit_reached();
        }
    }

    #[test]
    fn at_least_one_event_is_retried() {
        assert_eq!(taken(&mut Retries::new(1), &[3, 5]), [3]);
    }
}
