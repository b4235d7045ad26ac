//! Duplicate calls in one process: one does the work, the others wait for its response without a database connection.
//!
//! If a client sends one key a hundred times concurrently, each call would take a connection only to wait for the key's
//! row, and other clients would get none. So calls with the same key wait for a lock in memory instead. The first one
//! does the work and leaves its response for the others. If it fails, the next one tries.
//!
//! A crash loses only the waiting calls. Whether the work was done is recorded in the key's row.
//!
//! The crate `async_singleflight` does not fit, because there the waiting calls fail with the one that does the work.

use std::{
    collections::HashMap,
    fmt,
    sync::{Arc, Mutex, PoisonError},
};

use crate::{Claim, Key, RequestHash};

/// Runs one call per (tenant, method, key) at a time in this process.
///
/// This only saves connections when a caller sends one key many times concurrently. Whether the work is done once
/// is decided by the key's row.
pub struct SingleFlight<T> {
    calls: Calls<T>,
}

type Calls<T> = Arc<Mutex<HashMap<CallKey, Entry<T>>>>;

/// The result of [`SingleFlight::run`].
#[derive(Debug)]
pub enum Flight<T, E> {
    /// This call did the work.
    Led(Result<T, E>),
    /// Another call did the work while this one waited. This is its response.
    Followed(T),
    /// Another call with the same key and another request is in progress.
    Mismatch,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct CallKey {
    tenant: String,
    method: String,
    key: Key,
}

struct Entry<T> {
    call: Arc<SharedCall<T>>,
    /// The number of [`Caller`]s. `Arc::strong_count` would be too high: a dropped `Caller` releases its
    /// `Arc` last.
    callers: usize,
}

struct SharedCall<T> {
    fingerprint: RequestHash,
    /// The call that has the lock does the work. After a success this is the response.
    response: tokio::sync::Mutex<Option<T>>,
}

impl<T: Clone> SingleFlight<T> {
    /// Creates an instance with no calls in progress.
    pub fn new() -> Self {
        Self {
            calls: Arc::default(),
        }
    }

    /// Runs `work`, or waits for another call with the same claim and returns its response. If that call
    /// fails or is dropped, *one* of the waiting calls runs its own `work`.
    pub async fn run<E, F, Fut>(&self, claim: &Claim, work: F) -> Flight<T, E>
    where
        F: FnOnce() -> Fut,
        Fut: Future<Output = Result<T, E>>,
    {
        let Some(caller) = self.join(claim) else {
            return Flight::Mismatch;
        };
        // The lock is fair: after a failure, the call that has waited longest is next.
        let mut response = caller.call.response.lock().await;
        if let Some(response) = response.as_ref() {
            return Flight::Followed(response.clone());
        }
        let result = work().await;
        if let Ok(done) = &result {
            *response = Some(done.clone());
        }
        Flight::Led(result)
    }

    /// `None` if the call in progress has another request.
    fn join(&self, claim: &Claim) -> Option<Caller<T>> {
        let key = CallKey {
            tenant: claim.tenant.clone(),
            method: claim.method.clone(),
            key: claim.key.clone(),
        };
        let mut calls = lock(&self.calls);
        let entry = calls.entry(key.clone()).or_insert_with(|| Entry {
            call: Arc::new(SharedCall {
                fingerprint: claim.fingerprint,
                response: tokio::sync::Mutex::new(None),
            }),
            callers: 0,
        });
        (entry.call.fingerprint == claim.fingerprint).then(|| {
            entry.callers += 1;
            Caller {
                call: Arc::clone(&entry.call),
                key,
                calls: Arc::clone(&self.calls),
            }
        })
    }
}

/// Counts one caller until it is dropped. The last one removes the entry.
struct Caller<T> {
    call: Arc<SharedCall<T>>,
    key: CallKey,
    calls: Calls<T>,
}

impl<T> Drop for Caller<T> {
    fn drop(&mut self) {
        let mut calls = lock(&self.calls);
        if let Some(entry) = calls.get_mut(&self.key) {
            entry.callers -= 1;
            if entry.callers == 0 {
                calls.remove(&self.key);
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<T: Clone> Default for SingleFlight<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Clone for SingleFlight<T> {
    fn clone(&self) -> Self {
        Self {
            calls: Arc::clone(&self.calls),
        }
    }
}

impl<T> fmt::Debug for SingleFlight<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SingleFlight")
            .field("in_progress", &lock(&self.calls).len())
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use std::{
        hint,
        sync::atomic::{AtomicUsize, Ordering},
        thread,
    };

    use futures::{FutureExt, future::join_all, poll};
    use tokio::sync::Notify;

    use super::*;
    use crate::Fingerprint;

    fn claim(key: &str, request: &str) -> Claim {
        Claim {
            tenant: "default".into(),
            method: "PlaceOrder".into(),
            key: Key::parse(key).unwrap(),
            fingerprint: Fingerprint::new().field("request", request).finish(),
        }
    }

    #[tokio::test]
    async fn fifty_concurrent_calls_do_the_work_once() {
        let single = SingleFlight::<u32>::new();
        let works = AtomicUsize::new(0);
        let claim = claim("k", "a");
        let calls = (0..50).map(|_| {
            single.run(&claim, async || {
                works.fetch_add(1, Ordering::Relaxed);
                tokio::task::yield_now().await;
                Ok::<_, ()>(7)
            })
        });
        for flight in join_all(calls).await {
            assert!(matches!(flight, Flight::Led(Ok(7)) | Flight::Followed(7)));
        }
        assert_eq!(works.load(Ordering::Relaxed), 1);
        assert!(lock(&single.calls).is_empty());
    }

    /// An entry that stays would return its response even after the key has expired.
    #[test]
    #[ignore = "slow: make test-all"]
    fn concurrent_drops_of_the_last_callers_remove_the_entry() {
        const ROUNDS: usize = 50_000;
        let single = SingleFlight::<u32>::new();
        let claim = claim("k", "a");
        let steps = AtomicUsize::new(0);
        let left = AtomicUsize::new(0);
        // Spins first: a thread that sleeps would miss the moment.
        let together = |step: usize| {
            steps.fetch_add(1, Ordering::SeqCst);
            for spins in 0.. {
                match steps.load(Ordering::SeqCst) {
                    here if here >= step * 2 => break,
                    _ if spins < 1_000 => hint::spin_loop(),
                    _ => thread::yield_now(),
                }
            }
        };
        let join_and_drop = || {
            for round in 0..ROUNDS {
                let caller = single.join(&claim);
                together(round * 3 + 1);
                drop(caller);
                together(round * 3 + 2);
                left.fetch_add(lock(&single.calls).len(), Ordering::Relaxed);
                together(round * 3 + 3);
            }
        };
        thread::scope(|scope| {
            scope.spawn(join_and_drop);
            scope.spawn(join_and_drop);
        });
        assert_eq!(left.into_inner(), 0);
    }

    #[tokio::test]
    async fn other_request_with_the_same_key_is_a_mismatch() {
        let single = SingleFlight::<u32>::new();
        let gate = Notify::new();
        let first = claim("k", "a");
        let mut leader = Box::pin(single.run(&first, async || {
            gate.notified().await;
            Ok::<_, ()>(1)
        }));
        assert!(poll!(&mut leader).is_pending());
        let other = claim("k", "b");
        let second = single.run(&other, async || Ok::<_, ()>(2)).now_or_never();
        assert!(matches!(second, Some(Flight::Mismatch)));
        gate.notify_one();
        assert!(matches!(leader.await, Flight::Led(Ok(1))));
        assert!(matches!(
            single.run(&other, async || Ok::<_, ()>(2)).await,
            Flight::Led(Ok(2))
        ));
    }

    #[tokio::test]
    async fn one_waiting_call_does_the_work_if_the_first_fails() {
        let single = SingleFlight::<u32>::new();
        let gate = Notify::new();
        let claim = claim("k", "a");
        let leader = single.run(&claim, async || {
            gate.notified().await;
            Err("no connection")
        });
        let followers = (2..=4).map(|n| single.run(&claim, async move || Ok::<_, &str>(n)));
        let (failed, results, ()) =
            tokio::join!(leader, join_all(followers), async { gate.notify_one() });
        assert!(matches!(failed, Flight::Led(Err("no connection"))));
        assert!(matches!(
            results.as_slice(),
            [Flight::Led(Ok(2)), Flight::Followed(2), Flight::Followed(2)]
        ));
    }

    #[tokio::test]
    async fn one_waiting_call_does_the_work_if_the_first_is_dropped() {
        let single = SingleFlight::<u32>::new();
        let claim = claim("k", "a");
        let mut leader = Box::pin(single.run(&claim, async || {
            std::future::pending::<Result<u32, ()>>().await
        }));
        assert!(poll!(&mut leader).is_pending());
        let mut follower = Box::pin(single.run(&claim, async || Ok::<_, ()>(2)));
        assert!(poll!(&mut follower).is_pending());
        drop(leader);
        assert!(matches!(follower.await, Flight::Led(Ok(2))));
        assert!(lock(&single.calls).is_empty());
    }
}
