//! Places orders at independent arrivals, however the system responds. No call is repeated.

use std::{
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use anyhow::Context as _;
use sqlx::{Connection as _, PgConnection};
use tercet_client::{remote::Remote, screen::Screen};
use tercet_testbed::until;
use tokio::{
    runtime,
    sync::{OwnedSemaphorePermit, Semaphore, watch},
    task::{JoinHandle, JoinSet, spawn_blocking, yield_now},
    time::{sleep, sleep_until},
};

use super::{
    arrivals::Arrivals,
    calls::{self, OfferedOrder, State},
    customers::{FINISHED_WITHIN, NotPlaced, Shop},
    summary::Summary,
    usage::{Snapshot, Usage},
};
use crate::{stack::Part, system::System};

const CONNECTIONS: usize = 10;
/// With the 500 orders that can be watched, fewer than the connections' streams, 256 each. So no call waits for one.
/// Further calls fail.
const CALLS_IN_FLIGHT_MAX: usize = 2_000;
/// A generator that is late lets its calls proceed after so many new ones.
const BURST_MAX: usize = 32;
/// Latency counts as recovered when it has been normal for this long.
const NORMAL_FOR: Duration = Duration::from_secs(5);
const POLL_EVERY: Duration = Duration::from_millis(200);

/// Offers `rate` orders per second for `duration`, and waits until they are finished.
pub(super) async fn offer(
    system: &System,
    shop: &Arc<Shop>,
    rate: u32,
    duration: Duration,
    screen: &Screen,
) -> anyhow::Result<Summary> {
    let progress = screen.progress(&format!("{rate} per second for {} s", duration.as_secs()));
    let traffic = Traffic::start(system, shop, rate)?;
    sleep(duration).await;
    let period = traffic.end_period(system, None);
    let summary = traffic.finish(period, FINISHED_WITHIN).await?;
    progress.done(&summary.brief());
    Ok(summary)
}

/// Waits until no saga runs. A failed call may have placed an order that the generator does not wait for.
pub(super) async fn wait_until_idle(system: &System) -> anyhow::Result<()> {
    let mut database = PgConnection::connect(&system.stack.databases().order.admin_url).await?;
    until("all sagas are finished", FINISHED_WITHIN, async || {
        let live = "SELECT 1 FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING') LIMIT 1";
        Ok(sqlx::query(live)
            .fetch_optional(&mut database)
            .await?
            .is_none()
            .then_some(()))
    })
    .await
}

/// A running generator. It has a thread of its own, so that nothing else in this process delays it. It stops when
/// this is dropped.
#[derive(Debug)]
pub(super) struct Traffic {
    log: Arc<Log>,
    rate: watch::Sender<Option<u32>>,
    thread: JoinHandle<anyhow::Result<()>>,
    first_rate: u32,
    at_start: Snapshot,
}

/// The measured part of the traffic: from its start until [`Traffic::end_period`].
#[derive(Debug)]
pub(super) struct Period {
    time: Range<Duration>,
    processes: Vec<Usage>,
}

#[derive(Debug)]
struct Log {
    started: Instant,
    calls: Mutex<Vec<OfferedOrder>>,
}

impl Traffic {
    pub(super) fn start(
        system: &System,
        shop: &Arc<Shop>,
        first_rate: u32,
    ) -> anyhow::Result<Self> {
        let at_start = Snapshot::take(system);
        let runtime = runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        // A connection runs on the runtime in which it is made.
        let connections: anyhow::Result<Vec<_>> = {
            let _entered = runtime.enter();
            (0..CONNECTIONS)
                .map(|_| system.stack.remote(Part::Order(0)).map(Arc::new))
                .collect()
        };
        let log = Arc::new(Log {
            started: Instant::now(),
            calls: Mutex::default(),
        });
        let (rate, rates) = watch::channel(Some(first_rate));
        let (shop, shared) = (Arc::clone(shop), Arc::clone(&log));
        let thread = spawn_blocking(move || {
            runtime.block_on(generate(&shop, &connections?, &shared, rates));
            Ok(())
        });
        Ok(Self {
            log,
            rate,
            thread,
            first_rate,
            at_start,
        })
    }

    /// Ends the measured period. The traffic continues at `next_rate`, if there is one.
    pub(super) fn end_period(&self, system: &System, next_rate: Option<u32>) -> Period {
        let end = self.log.started.elapsed();
        self.rate.send_replace(next_rate);
        Period {
            time: Duration::ZERO..end,
            processes: Snapshot::take(system).since(&self.at_start, end),
        }
    }

    /// The time from the end of `period` until latency is normal. `None` if that takes longer than `FINISHED_WITHIN`.
    pub(super) async fn wait_for_recovery(&self, period: &Period) -> Option<Duration> {
        loop {
            sleep(POLL_EVERY).await;
            let now = self.log.started.elapsed();
            let since = calls::normal_since(&self.log.calls(), now).max(period.time.end);
            let recovery = since.saturating_sub(period.time.end);
            if recovery > FINISHED_WITHIN {
                return None;
            } else if now >= since + NORMAL_FOR {
                return Some(recovery);
            }
        }
    }

    /// Stops the arrivals, and waits for the open orders, at most for `within`.
    pub(super) async fn finish(self, period: Period, within: Duration) -> anyhow::Result<Summary> {
        self.rate.send_replace(None);
        let deadline = Instant::now() + within;
        loop {
            sleep(POLL_EVERY).await;
            if Instant::now() >= deadline || !self.log.calls().iter().any(OfferedOrder::is_open) {
                break;
            }
        }
        drop(self.rate);
        self.thread.await.context("the load generator failed")??;
        Ok(Summary {
            rate: self.first_rate,
            processes: period.processes,
            ..Summary::of(&self.log.calls(), &period.time, self.log.started.elapsed())
        })
    }
}

impl Log {
    fn calls(&self) -> MutexGuard<'_, Vec<OfferedOrder>> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set(&self, number: usize, state: State) {
        if let Some(call) = self.calls().get_mut(number) {
            call.state = state;
        }
    }
}

/// Sends while there is a rate, and follows the orders until the sender of `rates` is dropped.
async fn generate(
    shop: &Arc<Shop>,
    connections: &[Arc<Remote>],
    log: &Arc<Log>,
    mut rates: watch::Receiver<Option<u32>>,
) {
    let (mut tasks, permits) = (
        JoinSet::new(),
        Arc::new(Semaphore::new(CALLS_IN_FLIGHT_MAX)),
    );
    let (mut arrivals, mut planned) = (Arrivals::new(1), Duration::ZERO);
    let current = |rates: &watch::Receiver<_>| rates.has_changed().ok().and(*rates.borrow());
    for (number, connection) in connections.iter().cycle().enumerate() {
        let Some(rate) = current(&rates) else { break };
        planned += arrivals.gap(rate);
        if planned > log.started.elapsed() {
            sleep_until((log.started + planned).into()).await;
        } else if number.is_multiple_of(BURST_MAX) {
            yield_now().await;
        }
        if current(&rates).is_none() {
            break;
        }
        let late = log.started.elapsed().saturating_sub(planned);
        log.calls().push(OfferedOrder {
            planned,
            late,
            state: State::Sent,
        });
        if let Ok(permit) = Arc::clone(&permits).try_acquire_owned() {
            tasks.spawn(order(
                Arc::clone(shop),
                Arc::clone(connection),
                Arc::clone(log),
                number,
                permit,
            ));
        } else {
            log.set(
                number,
                State::Failed(format!(
                    "not sent: {CALLS_IN_FLIGHT_MAX} calls are in flight"
                )),
            );
        }
        while tasks.try_join_next().is_some() {}
    }
    while rates.changed().await.is_ok() {}
}

async fn order(
    shop: Arc<Shop>,
    connection: Arc<Remote>,
    log: Arc<Log>,
    number: usize,
    permit: OwnedSemaphorePermit,
) {
    let placed = shop.place(&connection, number, 0).await;
    drop(permit);
    let state = match placed {
        Err(NotPlaced::Refused) => State::Refused,
        Err(NotPlaced::Failed(error)) => State::Failed(error),
        Ok(placed) => {
            log.set(number, State::Accepted);
            let finished = shop.watch(&connection, &placed.id).await;
            let at = finished.at - log.started;
            if finished.is_confirmed {
                State::Confirmed(at)
            } else {
                State::Cancelled(at)
            }
        }
    };
    log.set(number, state);
}
