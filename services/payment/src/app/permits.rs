//! How many payments the worker starts while the processor limits the rate of calls.
//!
//! It starts only those whose calls are sent soon. The others wait in the table without a lease: there any
//! instance can take them, an undo can overtake a charge, and no shutdown waits for them. Refunds have permits of
//! their own, so that they never wait behind charges.

use std::{sync::Arc, time::Duration};

use crate::{gateway::Intervals, store::payments::Phase};

/// There is a permit for each call that the pace allows in this time.
const HORIZON: Duration = Duration::from_secs(2);

/// Each payment in progress holds a clone of its phase's `Arc`, so that a panic frees its permit too.
#[derive(Debug, Default)]
pub(super) struct Permits {
    charges: Arc<()>,
    refunds: Arc<()>,
}

impl Permits {
    /// The permit is free when the result is dropped.
    pub(super) fn take(&self, phase: Phase) -> Arc<()> {
        Arc::clone(self.of(phase))
    }

    /// `None`: the calls of this phase are not limited.
    pub(super) fn free(&self, phase: Phase, intervals: Intervals) -> Option<usize> {
        let interval = match phase {
            Phase::Charge => intervals.charges,
            Phase::Refund => intervals.refunds,
        }?;
        let all = HORIZON.as_nanos() / interval.as_nanos().max(1);
        let all = usize::try_from(all).unwrap_or(usize::MAX).max(1);
        Some(all.saturating_sub(Arc::strong_count(self.of(phase)) - 1))
    }

    fn of(&self, phase: Phase) -> &Arc<()> {
        match phase {
            Phase::Charge => &self.charges,
            Phase::Refund => &self.refunds,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn charges_take_no_permits_of_refunds() {
        let permits = Permits::default();
        let interval = Some(HORIZON / 3);
        let limited = Intervals {
            charges: interval,
            refunds: interval,
        };
        let mut taken: Vec<_> = (0..4).map(|_| permits.take(Phase::Charge)).collect();
        assert_eq!(permits.free(Phase::Charge, limited), Some(0));
        assert_eq!(permits.free(Phase::Refund, limited), Some(3));
        assert_eq!(permits.free(Phase::Charge, Intervals::default()), None);
        taken.truncate(1);
        assert_eq!(permits.free(Phase::Charge, limited), Some(2));
    }
}
