//! How long an open payment waits before the next attempt.

use std::time::Duration;

/// After the first attempt without an answer: most processors answer again immediately.
const FIRST: Duration = Duration::from_millis(250);
/// A refusal is rarely reversed, so its retries become rare.
const AFTER_REFUSAL_MAX: Duration = Duration::from_hours(1);
/// The processor's event ends the wait sooner.
const WHILE_PENDING_MAX: Duration = Duration::from_hours(1);
pub(crate) const CHALLENGE_POLL_MIN: Duration = Duration::from_secs(3);

/// After the n-th attempt without an answer (from 1): `retry_max` at most.
pub(crate) fn after_no_answer(attempts: i32, retry_max: Duration) -> Duration {
    doubled(FIRST.min(retry_max), attempts).min(retry_max)
}

/// After the n-th refusal (from 1): `retry_max` at least.
pub(crate) fn after_refusal(refusals: i32, retry_max: Duration) -> Duration {
    doubled(retry_max, refusals).min(AFTER_REFUSAL_MAX.max(retry_max))
}

/// After the n-th attempt (from 1) of a refund that the processor has accepted and not finished.
pub(crate) fn while_pending(attempts: i32, retry_max: Duration) -> Duration {
    doubled(FIRST.min(retry_max), attempts).min(WHILE_PENDING_MAX.max(retry_max))
}

/// Between two polls for the end of challenges, if the newest open one was so old at the first of them. Most customers
/// answer within a minute, and Stripe allows an account 500 reads for each sale, so an abandoned one must cost few.
pub(crate) fn while_challenged(age: Duration) -> Duration {
    (age / 6).max(CHALLENGE_POLL_MIN)
}

fn doubled(first: Duration, count: i32) -> Duration {
    let exponent = u32::try_from(count.saturating_sub(1)).unwrap_or(0).min(20);
    first.saturating_mul(2_u32.saturating_pow(exponent))
}

#[cfg(test)]
mod tests {
    use super::*;

    const RETRY_MAX: Duration = Duration::from_secs(30);

    #[test]
    fn waits_without_an_answer_double_up_to_the_maximum() {
        assert_eq!(after_no_answer(1, RETRY_MAX), Duration::from_millis(250));
        assert_eq!(after_no_answer(2, RETRY_MAX), Duration::from_millis(500));
        assert_eq!(after_no_answer(i32::MAX, RETRY_MAX), RETRY_MAX);
        assert_eq!(after_no_answer(0, RETRY_MAX), Duration::from_millis(250));
        let short = Duration::from_millis(100);
        assert_eq!(after_no_answer(5, short), short);
    }

    #[test]
    fn pending_refund_is_read_hourly_after_fifteen_reads() {
        assert_eq!(while_pending(1, RETRY_MAX), Duration::from_millis(250));
        assert_eq!(while_pending(15, RETRY_MAX), Duration::from_hours(1));
        assert_eq!(while_pending(i32::MAX, RETRY_MAX), Duration::from_hours(1));
    }

    #[test]
    fn abandoned_challenge_is_polled_about_thirty_times() {
        let ages = std::iter::successors(Some(Duration::ZERO), |age| {
            Some(*age + while_challenged(*age))
        });
        let polls = ages.take_while(|age| *age < Duration::from_mins(15));
        assert_eq!(polls.count(), 32);
    }

    #[test]
    fn refusals_are_retried_at_most_hourly_without_end() {
        assert_eq!(after_refusal(1, RETRY_MAX), RETRY_MAX);
        assert_eq!(after_refusal(2, RETRY_MAX), 2 * RETRY_MAX);
        assert_eq!(after_refusal(1_000, RETRY_MAX), AFTER_REFUSAL_MAX);
    }
}
