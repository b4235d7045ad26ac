//! What a failed request means for its delivery and for its endpoint, by the section "Delivery success and failure" of
//! Standard Webhooks.

use std::time::{Duration, SystemTime};

use reqwest::{StatusCode, header::HeaderMap};
use tercet_connect::http::retry_after;

/// Also for `Retry-After`, so that one wrong header cannot stop an endpoint for days.
const WAIT_MAX: Duration = Duration::from_hours(1);
/// For `Retry-After: 0` and for a date in the past.
const WAIT_MIN: Duration = Duration::from_secs(1);
/// Without `Retry-After`. It does not grow with a delivery's attempts, because one event that always times out would
/// then stop all others.
const THROTTLE: Duration = Duration::from_secs(5);

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    /// It is shown to operators, so it has neither the URL, which may have a token, nor the response's body.
    pub(crate) error: String,
    retry_after: Option<Duration>,
    pub(crate) effect: Effect,
}

/// What happens to the endpoint's other deliveries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Continue,
    /// None is sent for so long.
    Throttle(Duration),
    /// None is sent until an operator enables the endpoint.
    Disable,
}

impl Failure {
    pub(crate) fn without_response(error: String) -> Self {
        Self {
            error,
            retry_after: None,
            effect: Effect::Continue,
        }
    }

    pub(crate) fn of_response(status: StatusCode, headers: &HeaderMap, now: SystemTime) -> Self {
        let retry_after = retry_after(headers, now).map(|wait| wait.clamp(WAIT_MIN, WAIT_MAX));
        let effect = match (status.as_u16(), retry_after) {
            (410, _) => Effect::Disable,
            (429 | 502..=504, Some(wait)) => Effect::Throttle(wait),
            (429 | 502 | 504, None) => Effect::Throttle(THROTTLE),
            _ => Effect::Continue,
        };
        let error = if status.is_redirection() {
            format!("HTTP {status}; redirects are not followed")
        } else {
            format!("HTTP {status}")
        };
        Self {
            error,
            retry_after,
            effect,
        }
    }

    /// The time until the delivery's next attempt: a second after the first, and twice as long after each further one,
    /// or longer if the endpoint has asked for that. Jitter adds up to a quarter, so that deliveries that failed
    /// together are not retried together.
    pub(crate) fn wait(&self, attempts: i32) -> Duration {
        let backoff = Duration::from_secs(2_u64.saturating_pow(attempts.unsigned_abs()) / 2);
        let wait = backoff.min(WAIT_MAX);
        let wait = wait.max(self.retry_after.unwrap_or_default());
        // In whole milliseconds, because PostgreSQL's intervals take no nanoseconds.
        let jitter_ms = rand::random_range(0..=wait.as_secs() * 1_000 / 4);
        wait + Duration::from_millis(jitter_ms)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use reqwest::header::RETRY_AFTER;

    use super::*;

    /// The response comes half a second after 08:49:37 on 6 November 1994.
    fn failure(status: u16, retry_after: Option<&str>) -> Failure {
        let now = SystemTime::UNIX_EPOCH + Duration::from_millis(784_111_777_500);
        let mut headers = HeaderMap::new();
        if let Some(text) = retry_after {
            headers.insert(RETRY_AFTER, text.parse().unwrap());
        }
        Failure::of_response(StatusCode::from_u16(status).unwrap(), &headers, now)
    }

    #[test]
    fn retry_after_is_read_in_each_form_and_bounded() {
        for (text, seconds) in [
            ("120", Some(120)),
            ("Sun, 06 Nov 1994 08:51:37 GMT", Some(120)),
            ("Sunday, 06-Nov-94 08:51:37 GMT", Some(120)),
            ("Sun Nov  6 08:51:37 1994", Some(120)),
            ("0", Some(1)),
            ("Sat, 05 Nov 1994 08:51:37 GMT", Some(1)),
            ("86400", Some(3_600)),
            ("99999999999999999999999999", Some(3_600)),
            ("Fri, 31 Dec 9999 23:59:59 GMT", Some(3_600)),
            ("-5", None),
            ("1.5", None),
            ("soon", None),
            ("", None),
        ] {
            let read = failure(429, Some(text)).retry_after;
            assert_eq!(read, seconds.map(Duration::from_secs), "{text}");
        }
    }

    #[test]
    fn only_overload_and_gone_affect_other_deliveries() {
        let as_asked = Effect::Throttle(Duration::from_secs(7));
        for (status, without_header, with_header) in [
            (410, Effect::Disable, Effect::Disable),
            (429, Effect::Throttle(THROTTLE), as_asked),
            (502, Effect::Throttle(THROTTLE), as_asked),
            (504, Effect::Throttle(THROTTLE), as_asked),
            (503, Effect::Continue, as_asked),
            (500, Effect::Continue, Effect::Continue),
            (404, Effect::Continue, Effect::Continue),
        ] {
            assert_eq!(failure(status, None).effect, without_header, "{status}");
            assert_eq!(failure(status, Some("7")).effect, with_header, "{status}");
        }
    }

    #[test]
    fn wait_doubles_to_an_hour_with_jitter_and_respects_retry_after() {
        for (attempts, retry_after, seconds) in [
            (1, None, 1),
            (2, None, 2),
            (12, None, 2_048),
            (13, None, 3_600),
            (100, None, 3_600),
            (1, Some("90"), 90),
            (12, Some("90"), 2_048),
        ] {
            let failed = failure(500, retry_after);
            let waits: BTreeSet<_> = (0..100).map(|_| failed.wait(attempts)).collect();
            let least = Duration::from_secs(seconds);
            let allowed = least..=least + least / 4;
            assert!(waits.iter().all(|wait| allowed.contains(wait)), "{waits:?}");
            assert!(waits.len() > 1, "no jitter: {waits:?}");
        }
    }
}
