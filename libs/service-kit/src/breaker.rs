//! A circuit breaker: stops calling a peer that does not respond, and probes whether it is back.
//!
//! ```text
//! closed ──ten failures in a row──▶ open ──its pause is over──▶ half-open ──success──▶ closed
//!                                     ▲                            │
//!                                     └──failure: pause doubled────┘
//! ```
//!
//! The probe is a separate request, such as a health check. The crates for circuit breakers probe with a real call
//! instead: if that hangs, it is lost, and all others wait for it.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use tercet_telemetry::metrics::definitions::BREAKER;

/// Consecutive failures before the breaker opens. A single call that hangs is not an outage.
const FAILURES_MAX: u32 = 10;
const PAUSE_FIRST: Duration = Duration::from_millis(500);

/// The circuit breaker of one peer. All clones share its state.
#[derive(Debug, Clone)]
pub struct Breaker {
    peer: &'static str,
    circuit: Arc<Mutex<Circuit>>,
}

/// Whether a call may be made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permit {
    /// Call.
    Allow,
    /// Probe the peer first. Other calls are rejected until the probe's result is recorded.
    Probe,
    /// Do not call. The next probe is due after this time.
    Reject(Duration),
}

impl Breaker {
    /// `peer` is its name in metrics and logs. `pause_max` limits the time between two probes, and so the delay
    /// after the peer is back. Keep it short compared with the deadlines of the callers.
    pub fn new(peer: &'static str, pause_max: Duration) -> Self {
        let circuit = Circuit::new(pause_max);
        record_state(peer, circuit.state);
        Self {
            peer,
            circuit: Arc::new(Mutex::new(circuit)),
        }
    }

    /// Whether a call may be made now. After `probe_timeout` without a result another caller may probe: the
    /// first one may have been cancelled.
    pub fn permit(&self, probe_timeout: Duration) -> Permit {
        self.update(|circuit| circuit.permit(Instant::now(), probe_timeout))
    }

    /// The peer responded. An error response counts, too.
    pub fn record_success(&self) {
        self.update(Circuit::record_success);
    }

    /// The peer did not respond, or could not work.
    pub fn record_failure(&self) {
        self.update(|circuit| circuit.record_failure(Instant::now()));
    }

    fn update<T>(&self, update: impl FnOnce(&mut Circuit) -> T) -> T {
        let mut circuit = self.circuit.lock().unwrap_or_else(PoisonError::into_inner);
        let before = circuit.state;
        let result = update(&mut circuit);
        // Under the lock, so that the last state is logged and recorded last.
        if circuit.state.name() != before.name() {
            log_transition(self.peer, before, circuit.state);
            record_state(self.peer, circuit.state);
        }
        result
    }
}

/// Logs the start and the end of an outage, not every probe.
fn log_transition(peer: &'static str, before: State, now: State) {
    match (before, now) {
        (State::Closed { .. }, _) => tracing::warn!(peer, "circuit breaker opened"),
        (_, State::Closed { .. }) => tracing::info!(peer, "circuit breaker closed"),
        _ => {}
    }
}

fn record_state(peer: &'static str, now: State) {
    for state in State::NAMES {
        let value = if state == now.name() { 1.0 } else { 0.0 };
        BREAKER.record(value, &[("peer", peer), ("state", state)]);
    }
}

#[derive(Debug)]
struct Circuit {
    state: State,
    pause: Duration,
    pause_max: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Closed { failures: u32 },
    Open { until: Instant },
    HalfOpen { until: Instant },
}

impl Circuit {
    const fn new(pause_max: Duration) -> Self {
        Self {
            state: State::Closed { failures: 0 },
            pause: PAUSE_FIRST,
            pause_max,
        }
    }

    fn permit(&mut self, now: Instant, probe_timeout: Duration) -> Permit {
        match self.state {
            State::Closed { .. } => Permit::Allow,
            State::Open { until } if now < until => Permit::Reject(until - now),
            State::HalfOpen { until } if now < until => {
                Permit::Reject((until - now).min(PAUSE_FIRST))
            }
            State::Open { .. } | State::HalfOpen { .. } => {
                let until = now + probe_timeout;
                self.state = State::HalfOpen { until };
                Permit::Probe
            }
        }
    }

    /// Also for a call that began before the outage.
    fn record_success(&mut self) {
        *self = Self::new(self.pause_max);
    }

    fn record_failure(&mut self, now: Instant) {
        self.state = match self.state {
            State::Closed { failures } if failures + 1 < FAILURES_MAX => State::Closed {
                failures: failures + 1,
            },
            State::Closed { .. } => State::Open {
                until: now + self.pause,
            },
            State::HalfOpen { .. } => {
                self.pause = (2 * self.pause).min(self.pause_max);
                State::Open {
                    until: now + self.pause,
                }
            }
            // A call that began before the breaker opened.
            open @ State::Open { .. } => open,
        };
    }
}

impl State {
    /// The values of the metric's label.
    const NAMES: [&'static str; 3] = ["closed", "open", "half_open"];

    const fn name(self) -> &'static str {
        match self {
            Self::Closed { .. } => "closed",
            Self::Open { .. } => "open",
            Self::HalfOpen { .. } => "half_open",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROBE_TIMEOUT: Duration = Duration::from_secs(10);
    const PAUSE_MAX: Duration = Duration::from_secs(5);

    fn open(now: Instant) -> Circuit {
        let mut breaker = Circuit::new(PAUSE_MAX);
        for _ in 0..FAILURES_MAX {
            assert_eq!(breaker.permit(now, PROBE_TIMEOUT), Permit::Allow);
            breaker.record_failure(now);
        }
        breaker
    }

    #[test]
    fn only_consecutive_failures_open_the_breaker() {
        let now = Instant::now();
        let mut breaker = Circuit::new(PAUSE_MAX);
        for _ in 0..3 * FAILURES_MAX {
            breaker.record_failure(now);
            breaker.record_success();
        }
        assert_eq!(breaker.permit(now, PROBE_TIMEOUT), Permit::Allow);
        let rejected = open(now).permit(now, PROBE_TIMEOUT);
        assert_eq!(rejected, Permit::Reject(PAUSE_FIRST));
    }

    #[test]
    fn one_caller_probes_and_success_closes_the_breaker() {
        let now = Instant::now();
        let mut breaker = open(now);
        let later = now + PAUSE_FIRST;
        assert_eq!(breaker.permit(later, PROBE_TIMEOUT), Permit::Probe);
        assert_eq!(breaker.state.name(), "half_open");
        let other = breaker.permit(later, PROBE_TIMEOUT);
        assert!(matches!(other, Permit::Reject(_)));
        breaker.record_success();
        assert_eq!(breaker.permit(later, PROBE_TIMEOUT), Permit::Allow);
    }

    #[test]
    fn failed_probes_double_the_pause_up_to_its_maximum() {
        let mut now = Instant::now();
        let mut breaker = open(now);
        let mut pauses = Vec::new();
        for _ in 0..8 {
            let Permit::Reject(pause) = breaker.permit(now, PROBE_TIMEOUT) else {
                panic!("it is open")
            };
            pauses.push(pause);
            now += pause;
            assert_eq!(breaker.permit(now, PROBE_TIMEOUT), Permit::Probe);
            breaker.record_failure(now);
        }
        assert_eq!(pauses[..3], [PAUSE_FIRST, 2 * PAUSE_FIRST, 4 * PAUSE_FIRST]);
        assert_eq!(pauses[7], PAUSE_MAX);
    }

    #[test]
    fn after_a_probe_without_result_another_caller_probes() {
        let now = Instant::now();
        let mut breaker = open(now);
        let later = now + PAUSE_FIRST;
        assert_eq!(breaker.permit(later, PROBE_TIMEOUT), Permit::Probe);
        let next = breaker.permit(later + PROBE_TIMEOUT, PROBE_TIMEOUT);
        assert_eq!(next, Permit::Probe);
    }
}
