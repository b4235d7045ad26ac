//! When this process may begin its next call to another system: by that system's rate, and after its "not now".
//!
//! This is not a rate limiter from a crate, because a turn that ends without a call must not count. With two replicas,
//! both queue the same command, and the second finds that it is done.
//!
//! Calls wait in a *lane*, in the order of their arrival. Suppose that more arrive than the system takes, and that their
//! sagas have a deadline. Then the first call of the lane is always one whose saga is about to give up, and no saga
//! completes. So once a saga has given up in a lane, later calls get a new one. The lanes take turns.

use std::{
    panic::{RefUnwindSafe, UnwindSafe},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::{Instant, sleep_until};

/// A shorter pause would repeat the call in a loop.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// A wrong header must not stop all calls, and their undos, for good.
const PAUSE_MAX: Duration = Duration::from_hours(1);

/// The first call of a lane holds this lock until it has its [`Turn`].
pub(super) type Lane = Arc<tokio::sync::Mutex<()>>;

#[derive(Debug)]
pub(super) struct Pace {
    /// The shortest time between two calls. It is zero without a rate.
    interval: Duration,
    pause_max: Duration,
    /// No call begins before this time.
    next_call: Mutex<Option<Instant>>,
    /// With a rate, the first calls of the lanes take this one after the other.
    queue: tokio::sync::Mutex<()>,
    newest_lane: Mutex<Lane>,
}

// Its locks guard no state that a panic could leave half changed.
impl UnwindSafe for Pace {}
impl RefUnwindSafe for Pace {}

/// The right to begin the next call. If it is dropped unused, it passes to the next in the queue.
pub(super) struct Turn<'a> {
    pace: &'a Pace,
    _first_in_queue: Option<tokio::sync::MutexGuard<'a, ()>>,
}

impl Pace {
    pub(super) fn new(interval: Duration) -> Self {
        Self {
            interval,
            pause_max: PAUSE_MAX,
            next_call: Mutex::default(),
            queue: tokio::sync::Mutex::default(),
            newest_lane: Mutex::default(),
        }
    }

    #[cfg(feature = "testing")]
    pub(super) fn without_pauses() -> Self {
        Self {
            pause_max: Duration::ZERO,
            ..Self::new(Duration::ZERO)
        }
    }

    /// Returns whether a call may begin without a [`Turn`].
    pub(super) fn is_open(&self) -> bool {
        self.interval.is_zero() && self.closed_until().is_none()
    }

    /// Returns whether a call would have to wait for its turn.
    pub(super) fn is_busy(&self) -> bool {
        self.closed_until().is_some() || self.queue.try_lock().is_err()
    }

    /// Returns the lane for a call that arrives now.
    pub(super) fn lane(&self) -> Lane {
        Arc::clone(&lock(&self.newest_lane))
    }

    /// Lets no more calls into this lane, because a saga has given up while its call was in it.
    pub(super) fn close(&self, lane: &Lane) {
        let mut newest = lock(&self.newest_lane);
        if Arc::ptr_eq(&newest, lane) {
            *newest = Lane::default();
        }
    }

    pub(super) async fn turn(&self) -> Turn<'_> {
        let mut first_in_queue = None;
        if !self.interval.is_zero() {
            first_in_queue = Some(self.queue.lock().await);
        }
        // A running call may answer "not now" meanwhile.
        while let Some(time) = self.closed_until() {
            sleep_until(time).await;
        }
        Turn {
            pace: self,
            _first_in_queue: first_in_queue,
        }
    }

    /// Holds back all calls, and returns for how long.
    pub(super) fn pause(&self, wanted: Duration) -> Duration {
        let pause = wanted.max(PAUSE_MIN).min(self.pause_max);
        self.close_for(pause);
        pause
    }

    fn close_for(&self, time: Duration) {
        let mut next_call = lock(&self.next_call);
        *next_call = (*next_call).max(Some(Instant::now() + time));
    }

    fn closed_until(&self) -> Option<Instant> {
        lock(&self.next_call).filter(|time| *time > Instant::now())
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Turn<'_> {
    /// Records that a call begins now.
    pub(super) fn use_up(self) {
        self.pace.close_for(self.pace.interval);
    }
}
