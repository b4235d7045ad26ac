//! Takes calls from a system's queue when their turn has come. Each replica does that, as far as it has permits.
//!
//! The oldest call goes first. But suppose that more arrive than the system takes, and that their sagas have a deadline.
//! Then the oldest call is always one whose saga is about to give up, and no saga completes. So for a while after a
//! saga has given up in the queue, the newest and the oldest call take turns.

use std::{
    sync::{Arc, atomic::Ordering::SeqCst},
    time::Duration,
};

use futures::future::join_all;
use tercet_batching::Job;
use tercet_participant::Transaction;
use tercet_saga_postgres::protocol::client::in_trace;
use tercet_statements::acquire;
use tercet_work::{write_failed, wrote};
use tokio::time::timeout;

use super::{
    attempts::{Attempt, Plan},
    host::Answer,
    queue::{self, End, Queue},
    store,
    system::{System, Systems},
};
use crate::error::Result;

const WORK: &str = "outside-queue";
/// Between two looks for the calls that other replicas have queued.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// After a look that has found only locked calls.
const LOOK_SOON: Duration = Duration::from_millis(5);
const CALLS_PER_COMMIT_MAX: usize = 128;
/// For so many commits after a call whose saga has given up, both ends of the queue take turns.
const ALTERNATING_COMMITS: u32 = 64;

/// Chooses the end of the queue from which the next calls are taken.
#[derive(Default)]
struct Order {
    commits: u32,
    alternating: u32,
}

impl Order {
    fn end(&self) -> End {
        if self.alternating > 0 && self.commits.is_multiple_of(2) {
            End::Newest
        } else {
            End::Oldest
        }
    }

    fn calls_begun(&mut self) {
        (self.commits, self.alternating) = (
            self.commits.wrapping_add(1),
            self.alternating.saturating_sub(1),
        );
    }
}

impl Systems {
    /// Begins the calls of all systems, until the service stops.
    pub(crate) async fn dispatch(self) {
        join_all(self.0.iter().map(System::dispatch)).await;
    }

    /// Begins the calls that are due, for the fault test, in which nothing runs in the background.
    #[cfg(feature = "testing")]
    pub(crate) async fn dispatch_once(&self) -> Result {
        for system in &self.0 {
            system.look(&mut Order::default()).await?;
        }
        Ok(())
    }
}

impl System {
    async fn dispatch(self: &Arc<Self>) {
        let (mut order, mut has_warned) = (Order::default(), false);
        while !self.stop.is_cancelled() {
            let looked = self.look(&mut order).await;
            if let (Err(error), false) = (&looked, has_warned) {
                tracing::warn!(%error, "cannot begin queued calls, will retry");
            }
            has_warned = looked.is_err();
            let pause = looked.unwrap_or(LOOK_EVERY).min(LOOK_EVERY);
            if !pause.is_zero() {
                let work = timeout(pause, self.has_work.notified());
                self.stop.run_until_cancelled(work).await;
            }
        }
    }

    /// Begins the calls that are due, and returns the time until the next look.
    async fn look(self: &Arc<Self>, order: &mut Order) -> Result<Duration> {
        self.has_backlog.store(true, SeqCst);
        let permits = self
            .callers
            .iter()
            .map(|caller| (&*caller.key, caller.outside.permits.available_permits()));
        let (handlers, permits): (Vec<_>, Vec<_>) =
            permits.filter(|(_, permits)| *permits > 0).unzip();
        let Some(permits) = permits.into_iter().max() else {
            return Ok(LOOK_EVERY);
        };
        let queue = self.queue(&handlers);
        let next = async { queue.next_turn(&mut *acquire(&self.host.pool).await?).await };
        match self
            .stop
            .run_until_cancelled(Box::pin(next))
            .await
            .transpose()?
            .flatten()
        {
            Some(Duration::ZERO) => {}
            pause => {
                self.has_backlog
                    .store(handlers.len() < self.callers.len(), SeqCst);
                return Ok(pause.unwrap_or(LOOK_EVERY));
            }
        }
        let limit = if self.pace.interval.is_zero() {
            permits.min(CALLS_PER_COMMIT_MAX)
        } else {
            1
        };
        let mut tx = self.host.participant.begin(1).await?;
        let taken = self.take(&mut tx, &queue, limit, order).await;
        let taken = tx.commit("outside.begin", taken).await;
        match &taken {
            Ok(_) => wrote(WORK),
            Err(error) => write_failed(WORK, error.get_ref()),
        }
        Ok(if taken? { Duration::ZERO } else { LOOK_SOON })
    }

    /// Removes calls from the queue, and begins those that are still needed. Returns whether it has removed any.
    async fn take(
        self: &Arc<Self>,
        tx: &mut Transaction,
        queue: &Queue<'_>,
        limit: usize,
        order: &mut Order,
    ) -> Result<bool> {
        let calls = queue.lock_next(tx.conn(), order.end(), limit).await?;
        let commands: Vec<_> = calls.iter().map(|call| call.request.command()).collect();
        let steps = store::read_steps(tx.conn(), &commands).await?;
        let (mut attempts, mut answers, mut taken) = (Vec::new(), Vec::new(), Vec::new());
        for ((call, step), command) in calls.into_iter().zip(steps).zip(commands) {
            let Some(caller) = self
                .callers
                .iter()
                .find(|caller| caller.key == call.handler)
            else {
                continue;
            };
            let span = tracing::info_span!("handler", name = caller.named.name, tercet.saga.id = %command.saga_id, tercet.saga.step = command.step);
            let span = in_trace(span, call.traceparent.as_deref());
            match Plan::of(&call.request, &step) {
                Plan::Call => {
                    let Some(permit) = caller.permit() else {
                        continue;
                    };
                    if !self.pace.take_turn(tx.conn()).await? {
                        continue;
                    }
                    attempts.push(Attempt::new(self, caller, call, &span, &step, permit));
                }
                plan => {
                    order.alternating = ALTERNATING_COMMITS;
                    if let Plan::Reply(reply) = plan {
                        answers.push(Answer::outside(
                            &Job {
                                item: call.request,
                                span,
                            },
                            reply,
                        ));
                    }
                }
            }
            taken.push(command);
        }
        if !attempts.is_empty() {
            order.calls_begun();
        }
        if !taken.is_empty() {
            queue::remove(tx.last_statement(), &taken);
        }
        Attempt::begin_all(tx, attempts);
        self.host.reply(tx, answers).await?;
        Ok(!taken.is_empty())
    }
}
