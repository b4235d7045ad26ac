//! The timeouts that can be set.

use std::{ops::RangeInclusive, time::Duration};

use crate::{Invalid, Variables};

/// The session timeout of a group's member without `KAFKA_SESSION_TIMEOUT_MS`.
pub const DEFAULT_SESSION_TIMEOUT: Duration = Duration::from_secs(8);

pub(super) const SOCKET: &str = "KAFKA_SOCKET_TIMEOUT_MS";
pub(super) const SETUP: &str = "KAFKA_SOCKET_CONNECTION_SETUP_TIMEOUT_MS";

/// `None`: the client's default.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Timeouts {
    pub(super) socket: Option<Duration>,
    pub(super) setup: Option<Duration>,
    pub(super) session: Option<Duration>,
    pub(super) delivery: Option<Duration>,
    pub(super) fetch_wait: Option<Duration>,
}

impl Timeouts {
    pub(super) fn read(variables: &Variables) -> Result<Self, Invalid> {
        let read = |name, range: RangeInclusive<u64>| match variables.parse(name)? {
            Some(value) if !range.contains(&value) => {
                let (min, max) = range.into_inner();
                let problem = format!("{value} is not between {min} and {max}");
                Err(Invalid::new(name, problem))
            }
            value => Ok(value.map(Duration::from_millis)),
        };
        Ok(Self {
            // librdkafka wants a second more than the longest wait of a fetch.
            socket: read(SOCKET, 2_000..=300_000)?,
            setup: read(SETUP, 1_000..=300_000)?,
            // From the brokers' default minimum up to the consumer's `max.poll.interval.ms`.
            session: read("KAFKA_SESSION_TIMEOUT_MS", 6_000..=300_000)?,
            delivery: read("KAFKA_DELIVERY_TIMEOUT_MS", 1_000..=60_000)?,
            fetch_wait: read("KAFKA_FETCH_WAIT_MS", 10..=1_000)?,
        })
    }
}
