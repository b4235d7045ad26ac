//! The size and the rate of a measurement.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use tokio::sync::Barrier;

/// The size of a measurement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Round {
    /// Number of orders.
    pub orders: usize,
    /// Number of concurrent customers.
    pub concurrency: usize,
    /// Whether to measure the SQL baseline afterwards.
    pub floor: bool,
}

impl Round {
    /// Without the SQL baseline.
    pub(super) fn of(orders: usize, concurrency: usize) -> Self {
        Self {
            orders,
            concurrency,
            floor: false,
        }
    }
}

/// Lets the rounds of several systems begin and end together. Otherwise the slowest would have the machine to itself
/// in the end, and catch up.
#[derive(Debug)]
pub(super) struct Lockstep {
    systems: usize,
    barrier: Barrier,
    /// How often a system has placed all orders of a round.
    finished: AtomicUsize,
}

impl Lockstep {
    pub(super) fn of(systems: usize) -> Self {
        Self {
            systems,
            barrier: Barrier::new(systems),
            finished: AtomicUsize::new(0),
        }
    }

    /// Waits for the other systems. They must do so between two rounds.
    pub(super) async fn wait(&self) {
        self.barrier.wait().await;
    }

    /// The numbers of one system's orders. They continue until every system has placed `orders`.
    pub(super) fn numbers(&self, orders: usize) -> impl Iterator<Item = usize> {
        (0..usize::MAX).take_while(move |&number| {
            self.finished.fetch_add((number == orders).into(), Relaxed);
            number < orders || !self.finished.load(Relaxed).is_multiple_of(self.systems)
        })
    }
}

pub(super) fn rate(orders: usize, seconds: f64) -> f64 {
    float(orders) / seconds
}

#[expect(clippy::cast_precision_loss, reason = "at most 100 million")]
pub(super) fn float(count: usize) -> f64 {
    count as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faster_system_continues_until_the_slower_has_finished() {
        assert_eq!(Lockstep::of(1).numbers(3).count(), 3);
        let both = Lockstep::of(2);
        for _round in 0..2 {
            let mut faster = both.numbers(3);
            assert_eq!(faster.nth(9), Some(9));
            assert_eq!(both.numbers(3).count(), 3);
            assert_eq!(faster.next(), None);
        }
    }
}
