//! Independent arrivals: a Poisson process. The same seed gives the same arrivals.

use std::time::Duration;

#[derive(Debug)]
pub(super) struct Arrivals {
    state: u64,
}

impl Arrivals {
    pub(super) fn new(seed: u64) -> Self {
        Self { state: seed }
    }

    /// The time until the next arrival, at `rate` arrivals per second. It is distributed exponentially.
    pub(super) fn gap(&mut self, rate: u32) -> Duration {
        Duration::from_secs_f64(self.uniform().recip().ln() / f64::from(rate.max(1)))
    }

    /// Above 0 and at most 1: the upper half of a linear congruential generator.
    fn uniform(&mut self) -> f64 {
        self.state = self
            .state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        let upper = u32::try_from(self.state >> 32).unwrap_or_default();
        (f64::from(upper) + 1.0) / (f64::from(u32::MAX) + 1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gaps(seed: u64) -> Vec<Duration> {
        let mut arrivals = Arrivals::new(seed);
        (0..50_000).map(|_| arrivals.gap(500)).collect()
    }

    #[test]
    fn gaps_are_exponential_with_the_given_rate() {
        let gaps = gaps(1);
        let seconds = gaps.iter().sum::<Duration>().as_secs_f64();
        assert!((98.0..102.0).contains(&seconds), "{seconds}");
        // The share above n times the mean is e^-n.
        let above = |ms| {
            gaps.iter()
                .filter(|it| **it > Duration::from_millis(ms))
                .count()
        };
        assert!((18_000..18_800).contains(&above(2)), "{}", above(2));
        assert!((2_300..2_700).contains(&above(6)), "{}", above(6));
    }

    #[test]
    fn seed_decides_the_arrivals() {
        assert!(gaps(1) == gaps(1) && gaps(1) != gaps(2));
    }
}
