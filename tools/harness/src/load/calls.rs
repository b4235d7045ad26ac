//! What became of each arrival, and when latency is normal. Moments are counted from the start of the traffic.

use std::time::Duration;

/// Latency is normal while every order is confirmed within this time.
pub(super) const NORMAL_LATENCY: Duration = Duration::from_secs(1);

/// The order of one arrival.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct OfferedOrder {
    /// When it was to be sent. Its latency counts from here.
    pub(super) planned: Duration,
    /// How much later the generator sent it.
    pub(super) late: Duration,
    pub(super) state: State,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum State {
    Sent,
    Refused,
    Failed(String),
    Accepted,
    Confirmed(Duration),
    Cancelled(Duration),
}

impl OfferedOrder {
    pub(super) fn is_open(&self) -> bool {
        matches!(self.state, State::Sent | State::Accepted)
    }

    /// The latency of an accepted order. Of an unfinished one, its age.
    pub(super) fn latency(&self, now: Duration) -> Option<Duration> {
        match self.state {
            State::Sent | State::Refused | State::Failed(_) => None,
            State::Accepted => Some(now.saturating_sub(self.planned)),
            State::Confirmed(at) | State::Cancelled(at) => Some(at.saturating_sub(self.planned)),
        }
    }
}

/// The last moment at which a call was refused or failed, or an order was cancelled or had waited for longer than
/// [`NORMAL_LATENCY`]. Zero if there is none.
pub(super) fn normal_since(calls: &[OfferedOrder], now: Duration) -> Duration {
    let abnormal_until = |call: &OfferedOrder| {
        let if_late = |at: Duration| (at > call.planned + NORMAL_LATENCY).then_some(at);
        match call.state {
            State::Refused | State::Failed(_) => Some(call.planned),
            State::Cancelled(at) => Some(at),
            State::Confirmed(at) => if_late(at),
            State::Sent | State::Accepted => if_late(now),
        }
    };
    calls
        .iter()
        .filter_map(abnormal_until)
        .max()
        .unwrap_or_default()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::load) const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    pub(in crate::load) fn call(planned_ms: u64, state: State) -> OfferedOrder {
        OfferedOrder {
            planned: ms(planned_ms),
            late: ms(1),
            state,
        }
    }

    #[test]
    fn latency_is_normal_after_the_last_abnormal_order() {
        let since = |abnormal: OfferedOrder| {
            let quick = call(8_000, State::Confirmed(ms(8_900)));
            let young = call(9_500, State::Accepted);
            normal_since(&[abnormal, quick, young], ms(10_000))
        };
        assert_eq!(since(call(1_000, State::Confirmed(ms(2_000)))), ms(0));
        // A backlog counts until it is finished, also if newer orders pass it.
        assert_eq!(since(call(1_000, State::Confirmed(ms(9_000)))), ms(9_000));
        assert_eq!(since(call(1_000, State::Cancelled(ms(1_100)))), ms(1_100));
        assert_eq!(since(call(3_000, State::Refused)), ms(3_000));
        assert_eq!(since(call(4_000, State::Failed(String::new()))), ms(4_000));
        assert_eq!(since(call(1_000, State::Accepted)), ms(10_000));
        assert_eq!(since(call(1_000, State::Sent)), ms(10_000));
    }
}
