//! The relay's settings.

use std::{collections::BTreeMap, time::Duration};

use crate::{Error, debezium::Mode};

/// From the last possible delivery report to the end of the lease.
const LEASE_MARGIN: Duration = Duration::from_millis(500);

/// The settings of a [`Relay`](crate::Relay).
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct RelayOptions {
    /// This process's name among the relays of one database. Two running processes must never share one. A
    /// process that restarts with the same name gets its partitions back immediately.
    pub owner: String,
    /// The header `ce_source` of every record, a URI reference such as `//tercet/payment`.
    pub source: String,
    /// The prefix of the header `ce_dataschema`, which the event's type follows. CloudEvents requires an absolute URI.
    /// Default: `{source}/schemas/` if `source` has a scheme, otherwise `urn:tercet:schema:`.
    pub schema_base: String,
    /// The relay adds these headers to every record, unless its event has one of that name. Default: none.
    pub headers: BTreeMap<String, String>,
    /// The length of a partition's lease. After a crash, another relay takes over after this time. Must be
    /// longer than twice the publisher's delivery timeout. Default: 5 s.
    pub lease: Duration,
    /// The number of events that the relay holds in memory. At most a quarter of them are retries. It holds fewer if
    /// they have 16 MB together. Default: 2,048.
    pub in_flight_max: usize,
    /// The number of attempts that the broker rejects before an event is quarantined. Default: 10.
    pub attempts_max: u32,
    /// The delay after the first rejected attempt. It doubles with each, with jitter. Default: 200 ms.
    pub backoff_first: Duration,
    /// The longest delay between rejected attempts. Default: 30 s.
    pub backoff_max: Duration,
    /// The delay after an attempt that failed because the broker was unavailable. Default: 300 ms.
    pub backoff_unavailable: Duration,
    /// The shortest poll interval, after a read that found events. New events do not wait for it if
    /// [`Wake::notify`](crate::Wake::notify) is called. Default: 50 ms.
    pub poll_min: Duration,
    /// The longest poll interval, after reads that found nothing. Default: 500 ms.
    pub poll_max: Duration,
    /// How long a relay continues to publish committed events during a shutdown. Default: 2 s.
    pub drain: Duration,
    /// How long published events are kept in the table. Default: 7 days.
    pub keep: Duration,
    /// The publisher to switch to, in a database with [`debezium::SCHEMA`](crate::debezium::SCHEMA). Default: `None`,
    /// with which the relay runs and switches nothing.
    pub mode: Option<Mode>,
}

impl RelayOptions {
    /// Returns the default settings for the process `owner` of the service `source`.
    pub fn new(owner: impl Into<String>, source: impl Into<String>) -> Self {
        let source = source.into();
        Self {
            owner: owner.into(),
            schema_base: default_schema_base(&source),
            source,
            headers: BTreeMap::new(),
            lease: Duration::from_secs(5),
            in_flight_max: 2_048,
            attempts_max: 10,
            backoff_first: Duration::from_millis(200),
            backoff_max: Duration::from_secs(30),
            backoff_unavailable: Duration::from_millis(300),
            poll_min: Duration::from_millis(50),
            poll_max: Duration::from_millis(500),
            drain: Duration::from_secs(2),
            keep: Duration::from_hours(7 * 24),
            mode: None,
        }
    }

    /// How long before its end a lease is no longer used. An error if that is too much of it.
    pub(crate) fn lease_reserve(&self, delivery_timeout: Duration) -> Result<Duration, Error> {
        if delivery_timeout * 2 >= self.lease {
            return Err(Error::LeaseTooShort {
                lease: self.lease,
                delivery_timeout,
            });
        }
        Ok(delivery_timeout + LEASE_MARGIN.min(self.lease / 10))
    }

    /// The delay after rejected attempt `attempt` (from 1). Half of it is fixed, the other half is
    /// multiplied by `random`, which is in 0..1.
    ///
    /// Not `backon`: the attempts are counted in the table, and `backon` counts them in memory.
    pub(crate) fn backoff(&self, attempt: u32, random: f64) -> Duration {
        let doubled = 2_u32.saturating_pow(attempt.saturating_sub(1).min(20));
        let full = self
            .backoff_first
            .saturating_mul(doubled)
            .min(self.backoff_max);
        full / 2 + (full / 2).mul_f64(random)
    }
}

fn default_schema_base(source: &str) -> String {
    // RFC 3986, 4.2: a relative reference has no colon in its first segment.
    let first_segment = source.split(['/', '?', '#']).next();
    if first_segment.is_some_and(|segment| segment.contains(':')) {
        format!("{source}/schemas/")
    } else {
        "urn:tercet:schema:".to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schema_is_an_absolute_uri_for_every_source() {
        let base = |source| RelayOptions::new("a", source).schema_base;
        for relative in ["//shop/order", "//shop:80/order", "/a:b", "order", "a?b:c"] {
            assert_eq!(base(relative), "urn:tercet:schema:", "{relative}");
        }
        assert_eq!(base("https://shop/order"), "https://shop/order/schemas/");
    }

    #[test]
    fn lease_must_be_longer_than_two_delivery_timeouts() {
        let options = RelayOptions::new("a", "//test");
        assert!(options.lease_reserve(Duration::from_millis(2_499)).is_ok());
        assert!(options.lease_reserve(Duration::from_millis(2_500)).is_err());
    }

    #[test]
    fn backoff_doubles_up_to_its_limit() {
        let options = RelayOptions::new("a", "//test");
        assert_eq!(options.backoff(1, 1.0), Duration::from_millis(200));
        assert_eq!(options.backoff(2, 1.0), Duration::from_millis(400));
        assert_eq!(options.backoff(2, 0.0), Duration::from_millis(200));
        assert_eq!(options.backoff(1_000, 1.0), Duration::from_secs(30));
    }
}
