//! When the worker claims payments without waiting for its next poll. PURE.

/// Keeps the claim's transaction short.
pub(super) const CLAIM_MAX: usize = 64;
/// A claim for each task that ends would be a statement for each payment.
const ROOM_MIN: usize = 16;

/// Payments that are due, beyond those that were claimed.
///
/// They are claimed as fast as the processor gives results. During its outage every attempt fails immediately, so
/// only polls claim them: otherwise the whole backlog would be written again and again.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    was_claim_full: bool,
    has_result_since: bool,
}

impl Backlog {
    /// A claim has found this number of payments.
    pub(super) fn claimed(&mut self, found: usize, limit: usize) {
        self.was_claim_full = found == limit;
        self.has_result_since = false;
    }

    /// A task has ended, with or without a result of the processor.
    pub(super) fn finished(&mut self, has_result: bool) {
        self.has_result_since |= has_result;
    }

    /// `room` is the number of tasks that may be started.
    pub(super) fn is_claim_due(&self, room: usize) -> bool {
        self.was_claim_full && self.has_result_since && room >= ROOM_MIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backlog_is_claimed_only_while_the_processor_gives_results() {
        let mut backlog = Backlog::default();
        backlog.claimed(CLAIM_MAX, CLAIM_MAX);
        backlog.finished(false);
        assert!(!backlog.is_claim_due(CLAIM_MAX), "an outage");

        backlog.finished(true);
        backlog.finished(false);
        assert!(backlog.is_claim_due(ROOM_MIN));
        assert!(!backlog.is_claim_due(ROOM_MIN - 1));

        backlog.claimed(CLAIM_MAX, CLAIM_MAX);
        assert!(!backlog.is_claim_due(CLAIM_MAX), "no result since");
    }

    #[test]
    fn claim_that_is_not_full_ends_the_backlog() {
        let mut backlog = Backlog::default();
        backlog.claimed(CLAIM_MAX - 1, CLAIM_MAX);
        backlog.finished(true);
        assert!(!backlog.is_claim_due(CLAIM_MAX));
    }
}
