//! The search for the capacity: the highest rate that is confirmed with a p99 under one second.
//!
//! Short steps double the rate until one fails, and then bisect. A short step also passes at a rate that is slightly too
//! high, because the queue has no time to grow. So the result has to pass a long step, and is lowered until it does.

use crate::load::{calls::NORMAL_LATENCY, summary::Summary};

const FIRST_RATE: u32 = 200;
/// Bisection ends when the bounds differ by at most this.
const PRECISION_PERCENT: u32 = 7;
/// After the nth long step that failed, the rate is lowered by n times this.
const LOWERED_PERCENT: u32 = 6;
/// So many calls in a thousand may be refused, fail, or stay unconfirmed.
const LOST_PER_THOUSAND_MAX: usize = 5;

/// Whether the system kept up with a step.
pub(super) fn has_passed(step: &Summary) -> bool {
    let lost = step.offered.saturating_sub(step.confirmed);
    step.confirmed > 0
        && lost * 1_000 <= step.offered * LOST_PER_THOUSAND_MAX
        && step.latency_ms.p99 < NORMAL_LATENCY.as_secs_f64() * 1_000.0
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Length {
    Short,
    Long,
}

/// `None` if no rate passes.
pub(super) async fn search(
    mut passes: impl AsyncFnMut(u32, Length) -> anyhow::Result<bool>,
) -> anyhow::Result<Option<u32>> {
    let (mut passed, mut failed) = (0, FIRST_RATE);
    while passes(failed, Length::Short).await? {
        (passed, failed) = (failed, failed * 2);
    }
    while failed - passed > (passed * PRECISION_PERCENT / 100).max(1) {
        let middle = passed.midpoint(failed);
        if passes(middle, Length::Short).await? {
            passed = middle;
        } else {
            failed = middle;
        }
    }
    let mut percent = 100_u32;
    while passed > 0 {
        if passes(passed, Length::Long).await? {
            return Ok(Some(passed));
        }
        percent = percent.saturating_sub(LOWERED_PERCENT);
        passed = passed * percent / 100;
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Percentiles;

    /// The result and the number of steps, for a system that passes short and long steps up to these rates.
    async fn searched(short: u32, long: u32) -> (Option<u32>, u32) {
        let mut steps = 0;
        let found = search(async |rate, length| {
            steps += 1;
            Ok(rate <= if length == Length::Short { short } else { long })
        });
        (found.await.unwrap(), steps)
    }

    #[tokio::test]
    async fn search_ends_close_below_the_capacity() {
        for capacity in [1, 7, 150, 200, 399, 530, 2_900] {
            let (found, steps) = searched(capacity, capacity).await;
            assert!(
                (capacity * 93 / 100..=capacity).contains(&found.unwrap()),
                "{found:?} of {capacity}"
            );
            assert!(steps <= 10, "{steps} steps for {capacity}");
        }
    }

    #[tokio::test]
    async fn rate_that_passes_only_short_steps_is_lowered() {
        assert_eq!(searched(600, 570).await.0, Some(564));
        assert_eq!(searched(600, 0).await.0, None);
        assert_eq!(searched(0, 0).await.0, None);
    }

    #[test]
    fn step_fails_by_latency_or_by_lost_orders() {
        let passed = |offered, confirmed, p99| {
            let latency_ms = Percentiles {
                p99,
                ..Percentiles::default()
            };
            has_passed(&Summary {
                offered,
                confirmed,
                latency_ms,
                ..Summary::default()
            })
        };
        assert!(passed(1_000, 995, 999.0));
        assert!(!passed(1_000, 994, 10.0) && !passed(1_000, 1_000, 1_000.0) && !passed(0, 0, 0.0));
    }
}
