//! The pace of calls to the processor, learned from its 429s.
//!
//! The processor limits the calls per second of an account and of each endpoint. It tells neither the limits nor
//! how long to wait, and other instances and programs use them too. So a 429 lowers the pace to a little less than
//! what was accepted in the second before its call. From there it rises, slowly at first, until the next 429 or
//! until no limit is left. Without a 429, no call waits.
//!
//! The endpoints take turns, so a queue of charges delays a refund by one call for each endpoint.

#[cfg(test)]
mod tests;

use std::{
    collections::{HashMap, VecDeque},
    ops::Range,
    panic::{RefUnwindSafe, UnwindSafe},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use reqwest::{StatusCode, header::HeaderMap};
use tokio::{
    sync::Mutex as Queue,
    time::{Instant, sleep_until},
};

use super::{errors, port::Intervals};

/// The share of the accepted calls per second that a 429 leaves.
const KEPT: f64 = 0.85;
/// Calls per second. Only calls can show that a limit has gone.
const RATE_MIN: f64 = 1.0;
/// After t seconds without a 429, the rate has risen by this times t²: by 3 after 5 s, by 50 after 20 s.
const RISE: f64 = 0.125;
const FORGET_AFTER: Duration = Duration::from_secs(40);
/// The factor of each interval, so that instances do not fall into step.
const JITTER: Range<f64> = 0.5..1.5;
/// A call that passes less than this too late, on a busy machine, does not delay the next one.
const CATCH_UP: Duration = Duration::from_millis(200);
/// How long calls are remembered. A 429 that comes later says little about the present.
const HISTORY: Duration = Duration::from_secs(10);
const SECOND: Duration = Duration::from_secs(1);

/// Whose calls a 429 is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Account,
    Endpoint,
}

impl Scope {
    /// `None`: the answer is no 429, or only about one object. Fewer calls for others would not help that one.
    pub(super) fn of(status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Option<Self> {
        if status != StatusCode::TOO_MANY_REQUESTS {
            return None;
        }
        let reason = headers.get("stripe-rate-limited-reason");
        let code = errors::parse_error(body).and_then(|error| error.code);
        match (
            reason.and_then(|header| header.to_str().ok()),
            code.as_deref(),
        ) {
            (Some("endpoint-rate" | "endpoint-concurrency"), _) => Some(Self::Endpoint),
            (Some("resource-specific"), _) | (None, Some("lock_timeout")) => None,
            _ => Some(Self::Account),
        }
    }
}

/// One for each process. An endpoint is a method and a path without IDs.
#[derive(Debug, Default)]
pub(super) struct Pace {
    account: Gate,
    endpoints: Mutex<HashMap<&'static str, Arc<Gate>>>,
}

// The adapter that contains it is unwind safe. The queues guard no data, and a panic only ends a turn.
impl UnwindSafe for Pace {}
impl RefUnwindSafe for Pace {}

impl Pace {
    /// Waits until a call may be sent, counts it, and returns that moment. Cancel safe.
    pub(super) async fn turn(&self, endpoint: &'static str) -> Instant {
        let endpoint = self.endpoint(endpoint);
        let account = &self.account;
        if endpoint.interval().is_some() || account.interval().is_some() {
            // Only the first call of each endpoint is in the account's queue: that makes them take turns.
            let mut endpoint_opens = endpoint.opens_at.lock().await;
            endpoint.pass(&mut endpoint_opens).await;
            account.pass(&mut *account.opens_at.lock().await).await;
        }
        let now = Instant::now();
        lock(&endpoint.rate).count(now);
        lock(&account.rate).count(now);
        now
    }

    /// The call that had its turn at `sent` got a 429.
    pub(super) fn slow_down(&self, endpoint: &'static str, sent: Instant, scope: Scope) {
        let gate = self.endpoint(endpoint);
        let now = Instant::now();
        lock(&gate.rate).uncount(sent);
        lock(&self.account.rate).uncount(sent);
        let mut rate = lock(match scope {
            Scope::Account => &self.account.rate,
            Scope::Endpoint => &gate.rate,
        });
        if rate.per_second(now).is_none() {
            tracing::warn!(
                endpoint,
                ?scope,
                "card processor limits the rate, calls are slowed down"
            );
        }
        rate.lower(sent, now);
    }

    pub(super) fn intervals(&self) -> Intervals {
        let endpoints = lock(&self.endpoints);
        let longest = |names: [&str; 2]| {
            let gates = names.into_iter().filter_map(|name| endpoints.get(name));
            let intervals = gates.map(|gate| gate.interval());
            intervals.fold(self.account.interval(), Option::max)
        };
        Intervals {
            charges: longest([
                "POST /v1/payment_intents",
                "POST /v1/payment_intents/{id}/confirm",
            ]),
            refunds: longest(["POST /v1/refunds", "GET /v1/refunds"]),
        }
    }

    fn endpoint(&self, name: &'static str) -> Arc<Gate> {
        Arc::clone(lock(&self.endpoints).entry(name).or_default())
    }
}

/// One limit of the processor.
#[derive(Debug, Default)]
struct Gate {
    /// When the next call may pass. Calls get this lock in the order of their arrival.
    opens_at: Queue<Option<Instant>>,
    rate: Mutex<Rate>,
}

impl Gate {
    /// The mean time between two calls; `None` without a limit.
    fn interval(&self) -> Option<Duration> {
        let per_second = lock(&self.rate).per_second(Instant::now());
        per_second.map(|calls| SECOND.div_f64(calls))
    }

    async fn pass(&self, opens_at: &mut Option<Instant>) {
        if let Some(at) = *opens_at {
            sleep_until(at).await;
        }
        let now = Instant::now();
        let from = opens_at.filter(|at| now - *at < CATCH_UP).unwrap_or(now);
        let jittered = |interval: Duration| interval.mul_f64(rand::random_range(JITTER));
        *opens_at = self.interval().map(|interval| from + jittered(interval));
    }
}

#[derive(Debug, Default)]
struct Rate {
    /// When the latest calls were sent, oldest first, without those that got a 429.
    accepted: VecDeque<Instant>,
    /// The last 429, and the calls per second that it left.
    lowered: Option<(Instant, f64)>,
}

impl Rate {
    /// `None` without a limit.
    fn per_second(&self, now: Instant) -> Option<f64> {
        let (at, left) = self.lowered?;
        let since = now - at;
        (since < FORGET_AFTER).then(|| left + RISE * since.as_secs_f64().powi(2))
    }

    fn count(&mut self, now: Instant) {
        let old = self.accepted.partition_point(|at| now - *at > HISTORY);
        self.accepted.drain(..old);
        // Another thread may have read the clock later, and got here first.
        let at = self.accepted.partition_point(|at| *at <= now);
        self.accepted.insert(at, now);
    }

    fn uncount(&mut self, sent: Instant) {
        if let Ok(at) = self.accepted.binary_search(&sent) {
            self.accepted.remove(at);
        }
    }

    /// Not by a factor for each 429: those of calls that were under way together would multiply.
    fn lower(&mut self, sent: Instant, now: Instant) {
        if now - sent + SECOND > HISTORY {
            return;
        }
        let accepted = self.accepted.partition_point(|at| *at <= sent)
            - self.accepted.partition_point(|at| *at + SECOND <= sent);
        let accepted = f64::from(u32::try_from(accepted).unwrap_or(u32::MAX));
        let before = self.per_second(now).unwrap_or(f64::INFINITY);
        self.lowered = Some((now, before.min(accepted * KEPT).max(RATE_MIN)));
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
