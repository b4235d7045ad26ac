//! Runs the handlers that call another system.
//!
//! A rollback does not take back such a call, and an error does not prove that it had no effect. So each attempt has
//! three steps:
//!
//! 1. Commit the attempt, with a lease. After any crash from here on, the undo finds it, and runs. If a permit is
//!    free, the first attempt shares this commit with the guard.
//! 2. Call the handler, without a transaction or a connection. It is dropped before the lease ends, so an undo that
//!    waits for the lease never runs beside it.
//! 3. Commit the reply or the error, and end the lease. After a crash before that, the lease expires, and the next
//!    attempt repeats the call under the same key.
//!
//! Nothing here has a timer. The saga repeats its command until it has an outcome, and each repetition starts an
//! attempt if none is running. Only after a "not now" does the next attempt follow without one.

use std::{
    collections::HashSet,
    future::poll_fn,
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::Poll,
    time::Duration,
};

use futures::FutureExt as _;
use serde_json::Value;
use tercet_batching::{Batcher, Job, Limits};
use tercet_crash_point::around;
use tercet_error_chain::redact;
use tercet_participant::{Direction, Transaction, lock_step};
use tercet_work::{write_failed, wrote};
use tokio::{
    sync::OwnedSemaphorePermit,
    time::{Instant, sleep, sleep_until},
};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument as _, Span};

use super::{
    ends::{End, Ending, SaveEnds},
    handler::{Named, OutsideCall, State},
    host::{Answer, Host, Route},
    outside::Outside,
    pace::Lane,
    request::{Failed, Follows, Request},
    rules::{Next, is_refusal_final},
    store,
};
use crate::{
    abandoned,
    command::Reply,
    error::{Error, Result},
};

const WORK: &str = "outside-call";
/// Of a lease beyond the timeout, for the clocks of process and database.
const LEASE_MARGIN: Duration = Duration::from_secs(2);
/// How long a shutdown lets calls run. It leaves the service time to save their ends.
const CALLS_AFTER_STOP: Duration = Duration::from_secs(12);

/// The attempts of one process. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Attempts {
    host: Host,
    stop: CancellationToken,
    state: State,
    ends: Batcher<SaveEnds>,
    /// The ids of the commands that wait for a permit or run.
    commands: Arc<Mutex<HashSet<String>>>,
}

/// One attempt of one command. While it exists, this process begins no other.
pub(super) struct Attempt {
    all: Attempts,
    named: Named,
    outside: Outside,
    job: Job<Request>,
}

impl Attempts {
    /// After `stop`, no attempt begins.
    pub(crate) fn new(host: Host, state: State, stop: CancellationToken) -> Self {
        let ends = Batcher::new(SaveEnds(host.clone()), Limits::default());
        Self {
            host,
            stop,
            state,
            ends,
            commands: Arc::default(),
        }
    }

    /// The command's next attempt, which has yet to be [started](Attempt::start). `None` if the handler makes no outside
    /// call, or this process has an attempt for the command already.
    pub(super) fn reserve(&self, named: &Named, request: &Request) -> Option<Attempt> {
        let outside = named.outside.clone()?;
        let is_new = self.commands().insert(request.key.command_id.clone());
        is_new.then(|| Attempt {
            all: self.clone(),
            named: named.clone(),
            outside,
            job: Job {
                item: request.clone(),
                span: Span::current(),
            },
        })
    }

    /// Starts the commands whose guards `tx` has inserted, after its commit.
    pub(super) fn start_first<'a>(
        &self,
        tx: &mut Transaction,
        named: &Named,
        fresh: impl Iterator<Item = &'a Job<Request>>,
    ) {
        let Some(outside) = &named.outside else {
            return;
        };
        // An undo must first read what has become of its step.
        let may_begin = named.direction == Direction::Forward && !self.stop.is_cancelled();
        let mut commands = Vec::new();
        for attempt in fresh.filter_map(|job| job.span.in_scope(|| self.reserve(named, &job.item)))
        {
            let permit = Arc::clone(&outside.permits)
                .try_acquire_owned()
                .ok()
                .filter(|_| may_begin && outside.pace.is_open());
            let begun = permit.map(|permit| attempt.begun(NextCall::default(), permit));
            commands.extend(begun.is_some().then(|| attempt.job.item.command()));
            tx.after_commit(|| attempt.spawn(begun));
        }
        if !commands.is_empty() {
            store::begin_attempts(
                tx.last_statement(),
                &commands,
                1,
                outside.timeout + LEASE_MARGIN,
            );
        }
    }

    fn commands(&self) -> MutexGuard<'_, HashSet<String>> {
        self.commands.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn run(&self, attempt: &Attempt, mut first: Option<Begun>) -> Result {
        loop {
            let begun = match first.take() {
                Some(begun) => Some(begun),
                None => self.begin_in_turn(attempt).await?,
            };
            let Some(Begun {
                number,
                may_have_effect,
                call,
                deadline,
                permit,
            }) = begun
            else {
                return Ok(());
            };

            let reply = around("outside.call", self.call(attempt, call, deadline)).await;
            // Before the permit is free, so that the next call sees the pause.
            let pause = reply.as_ref().err().and_then(Error::pause);
            let pause = pause.map(|wanted| attempt.outside.pace.pause(wanted));
            drop(permit);

            self.save_end(attempt, attempt.end(number, may_have_effect, reply))
                .await?;
            if pause.is_none_or(|pause| pause.is_zero()) {
                return Ok(());
            }
        }
    }

    /// Waits for the limits of the other system, and commits step 1. `None` if there is nothing to call.
    async fn begin_in_turn(&self, attempt: &Attempt) -> Result<Option<Begun>> {
        let Outside { permits, pace, .. } = &attempt.outside;
        let lane = pace.lane();
        // An undo that needs no call must not wait, because the undos of all earlier steps would wait with it.
        if attempt.job.item.direction == Direction::Backward && attempt.outside.is_busy() {
            let mut tx = self.host.participant.begin(1).await?;
            let next = attempt.next_call(&mut tx, &lane).await;
            if tx.commit("outside.begin", next).await?.is_none() {
                return Ok(None);
            }
        }
        let wait = async {
            let _first_of_lane = lane.lock().await;
            (Arc::clone(permits).acquire_owned().await, pace.turn().await)
        };
        let Some((Ok(permit), turn)) = self.stop.run_until_cancelled(wait).await else {
            return Ok(None);
        };
        let mut tx = self.host.participant.begin(1).await?;
        let result = attempt.begin(&mut tx, &lane, permit).await;
        let begun = tx.commit("outside.begin", result).await?;
        if begun.is_some() {
            turn.use_up();
        }
        Ok(begun)
    }

    async fn save_end(&self, attempt: &Attempt, mut end: End) -> Result {
        let ended = self.save(end.clone()).await;
        let (Err(_), Ending::Answered(answer)) = (&ended, &mut end.ending) else {
            return ended;
        };
        // The saga's part of that commit may have failed. That must not repeat the call, so the reply is stored alone.
        answer.route = attempt.separate_route();
        self.save(end).await
    }

    async fn save(&self, end: End) -> Result {
        self.ends.submit(end).await.map_err(|error| match error {
            tercet_batching::Error::Failed(error) => error,
            tercet_batching::Error::Aborted => "the saga's own code panicked".into(),
        })
    }

    /// The handler's reply, or an error if it fails, panics or takes too long.
    async fn call(&self, attempt: &Attempt, call: OutsideCall, deadline: Instant) -> Result<Reply> {
        let mut handler = pin!(attempt.named.call(None, call, &attempt.job.item.payload));
        // Not `timeout_at`, which polls its future once more after the deadline. A process that was paused beyond its
        // lease would then send its request after the undo.
        let in_time = poll_fn(|context| {
            if Instant::now() < deadline {
                handler.poll_unpin(context)
            } else {
                Poll::Pending
            }
        });
        let stopped = self.stop.cancelled().then(|()| sleep(CALLS_AFTER_STOP));
        tokio::select! {
            reply = in_time => reply,
            () = sleep_until(deadline) => Err(format!("no answer within {:?}", attempt.outside.timeout).into()),
            () = stopped => Err("the service stopped during the call".into()),
        }
    }
}

/// The next call of a command. The default is its first one.
#[derive(Default)]
struct NextCall {
    earlier_attempts: i32,
    /// Whether one of those has ended with an unknown result.
    may_have_effect: bool,
    /// For an undo, the result of its step.
    result: Option<Value>,
}

/// An attempt that is about to be committed.
struct Begun {
    number: i32,
    may_have_effect: bool,
    call: OutsideCall,
    deadline: Instant,
    permit: OwnedSemaphorePermit,
}

impl Drop for Attempt {
    fn drop(&mut self) {
        self.all.commands().remove(&self.job.item.key.command_id);
    }
}

impl Attempt {
    /// Runs it in the background.
    pub(super) fn start(self) {
        self.spawn(None);
    }

    fn spawn(self, begun: Option<Begun>) {
        let (host, span) = (self.all.host.clone(), self.job.span.clone());
        let run = async move {
            if let Err(error) = self.all.run(&self, begun).await {
                tracing::warn!(%error, "attempt of an outside call not saved, will retry");
                write_failed(WORK, error.get_ref());
            } else {
                wrote(WORK);
            }
        };
        host.spawn(Box::pin(run.instrument(span)));
    }

    /// A local step gets a transaction of its own, so that its wait or its failure cannot repeat the call.
    fn answer(&self, reply: Reply) -> Answer {
        let mut answer = Answer::to(&self.job, reply);
        if answer.may_cause_local_step {
            answer.route = self.separate_route();
        }
        answer
    }

    fn separate_route(&self) -> Route {
        match self.job.item.follows {
            Follows::Unknown => Route::Event,
            Follows::NoLocalStep | Follows::PerhapsLocalStep => Route::AfterCommit,
        }
    }

    /// Call it before the lease is written, so that the deadline is always the earlier of the two.
    fn begun(&self, next: NextCall, permit: OwnedSemaphorePermit) -> Begun {
        let call = OutsideCall::new(&self.job.item, &self.all.state, next.result);
        Begun {
            number: next.earlier_attempts.saturating_add(1),
            may_have_effect: next.may_have_effect,
            call,
            deadline: Instant::now() + self.outside.timeout,
            permit,
        }
    }

    /// Step 1. `None` if there is nothing to call.
    async fn begin(
        &self,
        tx: &mut Transaction,
        lane: &Lane,
        permit: OwnedSemaphorePermit,
    ) -> Result<Option<Begun>> {
        let Some(next) = self.next_call(tx, lane).await? else {
            return Ok(None);
        };
        let (begun, command) = (self.begun(next, permit), self.job.item.command());
        let lease = self.outside.timeout + LEASE_MARGIN;
        store::begin_attempts(tx.last_statement(), &[command], begun.number, lease);
        Ok(Some(begun))
    }

    /// Locks the step, and returns the call that it needs. An undo that has nothing to undo gets its reply here. A
    /// step that its saga has abandoned needs no call, because an operator may have done its work by hand.
    async fn next_call(&self, tx: &mut Transaction, lane: &Lane) -> Result<Option<NextCall>> {
        let command = self.job.item.command();
        lock_step(tx.conn(), command.saga_id, &command.step).await?;
        if abandoned::exists(tx.conn(), command.saga_id, &command.step).await? {
            return Ok(None);
        }
        let (mut step, result) = store::read_step(tx.conn(), &command).await?;
        let earlier_attempts = step.attempts;
        // Attempts that were put off have had no effect, so the rules do not count them.
        if step.attempts > 0 && store::was_only_put_off(tx.conn(), &command).await? {
            step.attempts = 0;
        }
        if command.direction == Direction::Forward && step.is_undone {
            self.outside.pace.close(lane);
        }
        let next = match command.direction {
            Direction::Forward => step.next_for_command(),
            Direction::Backward => step.next_for_undo(),
        };
        if next == Next::NothingToUndo {
            let done = self.answer(Reply::done());
            self.all.host.reply(tx, vec![done]).await?;
        }
        Ok((next == Next::RunHandler).then_some(NextCall {
            earlier_attempts,
            may_have_effect: step.attempts > 0,
            result,
        }))
    }

    /// What step 3 saves.
    fn end(&self, number: i32, may_have_effect: bool, reply: Result<Reply>) -> End {
        let covers = self.outside.refusals_cover_earlier_attempts || !may_have_effect;
        let ending = match reply {
            Ok(Reply::Refused(failure)) if !is_refusal_final(number, covers) => {
                Ending::Failed(Failed {
                    error: redact(&failure.message),
                    refusal: Some(failure.reason),
                })
            }
            Ok(reply) => Ending::Answered(Box::new(self.answer(reply))),
            Err(error) if error.pause().is_some() => {
                tracing::info!(%error, attempt = number, "outside call put off, calls to its system paused");
                Ending::PutOff { may_have_effect }
            }
            Err(error) => {
                let error = redact(&error.to_string());
                tracing::warn!(
                    error,
                    attempt = number,
                    "outside call failed, result unknown"
                );
                Ending::Failed(Failed {
                    error,
                    refusal: None,
                })
            }
        };
        End {
            command: self.job.item.command(),
            attempt: number,
            ending,
        }
    }
}
