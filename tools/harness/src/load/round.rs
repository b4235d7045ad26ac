//! The size and the rate of a measurement.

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

pub(super) fn rate(orders: usize, seconds: f64) -> f64 {
    float(orders) / seconds
}

#[expect(clippy::cast_precision_loss, reason = "at most 100 million")]
pub(super) fn float(count: usize) -> f64 {
    count as f64
}
