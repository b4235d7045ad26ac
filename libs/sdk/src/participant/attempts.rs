//! Runs the handlers that call another system.
//!
//! A rollback does not take back such a call, and an error does not prove that it had no effect. So each attempt has
//! three steps:
//!
//! 1. Commit the attempt, with a lease. After any crash from here on, the undo finds it, and runs.
//! 2. Call the handler, without a transaction or a connection. It is dropped before the lease ends, so an undo that
//!    waits for the lease never runs beside it.
//! 3. Commit the reply or the error, and end the lease. After a crash before that, the lease expires, and the next
//!    attempt repeats the call under the same key.
//!
//! After an error, the saga's repetition causes the next attempt. After a "not now", the call goes back to the queue.

use std::{
    future::poll_fn,
    pin::pin,
    sync::{Arc, atomic::Ordering::SeqCst},
    task::Poll,
    time::Duration,
};

use futures::FutureExt as _;
use tercet_batching::Job;
use tercet_crash_point::around;
use tercet_error_chain::redact;
use tercet_participant::{Direction, Transaction};
use tercet_saga::{CALL_QUEUED, TIME_IS_UP};
use tercet_work::{write_failed, wrote};
use tokio::{
    sync::OwnedSemaphorePermit,
    time::{Instant, sleep, sleep_until},
};
use tracing::{Instrument as _, Span};

use super::{
    ends::{End, Ending},
    handler::OutsideCall,
    host::{Answer, Route},
    queue::QueuedCall,
    request::{Failed, Request},
    rules::{Next, is_refusal_final},
    store::{self, Step},
    system::{Caller, System},
};
use crate::{
    command::Reply,
    error::{Error, Result},
};

const WORK: &str = "outside-call";
/// Of a lease beyond the timeout, for the clocks of process and database.
const LEASE_MARGIN: Duration = Duration::from_secs(2);
/// How long a shutdown lets calls run. It leaves the service time to save their ends.
const CALLS_AFTER_STOP: Duration = Duration::from_secs(12);
/// A shorter pause would repeat the call in a loop.
const PAUSE_MIN: Duration = Duration::from_millis(100);

/// What an open command needs.
pub(super) enum Plan {
    Call,
    Reply(Reply),
    Leave,
}

impl Plan {
    /// `step` must be locked.
    pub(super) fn of(request: &Request, step: &Step) -> Self {
        let mut state = step.state;
        if step.may_be_incomplete {
            // Unlike a handler's rows, its call was not taken back with the database.
            state.attempts = state.attempts.max(1);
        }
        let next = match request.direction {
            // An operator may have done its work by hand.
            _ if step.is_abandoned => Next::Leave,
            Direction::Forward => state.next_for_command(),
            Direction::Backward => state.next_for_undo(),
        };
        match next {
            Next::RunHandler if request.is_late() && state.attempts == 0 => {
                let why = format!(
                    "{}: the saga's deadline has passed before the call's turn",
                    request.key.step
                );
                Self::Reply(Reply::refused(TIME_IS_UP, why))
            }
            Next::RunHandler => Self::Call,
            Next::NothingToUndo => Self::Reply(Reply::done()),
            Next::Leave => Self::Leave,
        }
    }
}

/// One attempt of one command.
pub(super) struct Attempt {
    system: Arc<System>,
    caller: Arc<Caller>,
    call: QueuedCall,
    span: Span,
    context: OutsideCall,
    number: i32,
    /// Whether an earlier attempt has ended with an unknown result.
    may_have_effect: bool,
    deadline: Instant,
    permit: Option<OwnedSemaphorePermit>,
}

impl Attempt {
    /// Call it before the lease is written, so that the deadline is always the earlier of the two.
    pub(super) fn new(
        system: &Arc<System>,
        caller: &Arc<Caller>,
        call: QueuedCall,
        span: &Span,
        step: &Step,
        permit: OwnedSemaphorePermit,
    ) -> Self {
        Self {
            system: Arc::clone(system),
            caller: Arc::clone(caller),
            context: OutsideCall::new(&call.request, &caller.state, step.result.clone()),
            call,
            span: span.clone(),
            number: step.all_attempts.saturating_add(1),
            may_have_effect: step.state.attempts > 0,
            deadline: Instant::now() + caller.outside.timeout,
            permit: Some(permit),
        }
    }

    /// Adds step 1 to the transaction. The other two follow its commit, in the background.
    pub(super) fn begin_all(tx: &mut Transaction, attempts: Vec<Self>) {
        if attempts.is_empty() {
            return;
        }
        let row = |attempt: &Self| {
            let lease = attempt.caller.outside.timeout + LEASE_MARGIN;
            (attempt.call.request.command(), attempt.number, lease)
        };
        store::begin_attempts(
            tx.last_statement(),
            &attempts.iter().map(row).collect::<Vec<_>>(),
        );
        tx.after_commit(|| attempts.into_iter().for_each(Self::spawn));
    }

    fn spawn(self) {
        let (host, span) = (self.system.host.clone(), self.span.clone());
        let run = async move {
            if let Err(error) = self.run().await {
                tracing::warn!(%error, "attempt of an outside call not saved, will retry");
                write_failed(WORK, error.get_ref());
            } else {
                wrote(WORK);
            }
        };
        host.spawn(Box::pin(run.instrument(span)));
    }

    async fn run(mut self) -> Result {
        let reply = around("outside.call", self.call()).await;
        let System {
            host,
            pace,
            has_work,
            has_backlog,
            ..
        } = &*self.system;
        let pause = reply.as_ref().err().and_then(Error::pause);
        let pause_max = self.caller.outside.pace.pause_max;
        let pause = pause.map(|wanted| wanted.max(PAUSE_MIN).min(pause_max));
        // Before the permit is free, so that the next call sees the pause.
        if let Some(pause) = pause
            && let Err(error) = pace.pause(&host.pool, pause, self.call.put_offs > 0).await
        {
            tracing::warn!(%error, "cannot pause the calls to a system");
        }
        self.permit = None;
        if has_backlog.load(SeqCst) {
            has_work.notify_one();
        }

        let mut end = self.end(reply, pause);
        let mut ended = self.save(end.clone()).await;
        if let (Err(_), Ending::Answered(answer)) = (&ended, &mut end.ending) {
            // The saga's part of that commit may have failed. That must not repeat the call, so the reply is stored alone.
            answer.route = Route::separate(self.call.request.follows);
            ended = self.save(end).await;
        }
        if pause.is_some() {
            has_work.notify_one();
        }
        ended
    }

    async fn save(&self, end: End) -> Result {
        self.system
            .ends
            .submit(end)
            .await
            .map_err(|error| match error {
                tercet_batching::Error::Failed(error) => error,
                tercet_batching::Error::Aborted => "the saga's own code panicked".into(),
            })
    }

    /// The handler's reply, or an error if it fails, panics or takes too long.
    async fn call(&self) -> Result<Reply> {
        let Caller { named, outside, .. } = &*self.caller;
        let mut handler = pin!(named.call(None, self.context.clone(), &self.call.request.payload));
        // Not `timeout_at`, which polls its future once more after the deadline. A process that was paused beyond its
        // lease would then send its request after the undo.
        let in_time = poll_fn(|context| {
            if Instant::now() < self.deadline {
                handler.poll_unpin(context)
            } else {
                Poll::Pending
            }
        });
        let stopped = self
            .system
            .stop
            .cancelled()
            .then(|()| sleep(CALLS_AFTER_STOP));
        tokio::select! {
            reply = in_time => reply,
            () = sleep_until(self.deadline) => Err(format!("no answer within {:?}", outside.timeout).into()),
            () = stopped => Err("the service stopped during the call".into()),
        }
    }

    /// What step 3 saves.
    fn end(&self, reply: Result<Reply>, pause: Option<Duration>) -> End {
        let (attempt, may_have_effect) = (self.number, self.may_have_effect);
        let covers = self.caller.outside.refusals_cover_earlier_attempts || !may_have_effect;
        let job = Job {
            item: self.call.request.clone(),
            span: self.span.clone(),
        };
        let failed = |error: &str, refusal| Ending::Failed {
            failed: Failed {
                error: redact(error),
                refusal,
            },
            wake: (self.call.is_asleep)
                .then(|| Box::new(Answer::outside(&job, Reply::waiting(CALL_QUEUED)))),
        };
        let ending = match (reply, pause) {
            (Ok(Reply::Refused(failure)), _) if !is_refusal_final(attempt, covers) => {
                failed(&failure.message, Some(failure.reason))
            }
            (Ok(reply), _) => Ending::Answered(Box::new(Answer::outside(&job, reply))),
            (Err(error), Some(pause)) => {
                tracing::info!(%error, attempt, "outside call put off, calls to its system paused");
                let put_offs = self.call.put_offs.saturating_add(1);
                let call = Box::new(QueuedCall {
                    put_offs,
                    pause,
                    ..self.call.clone()
                });
                Ending::PutOff {
                    may_have_effect,
                    call,
                }
            }
            (Err(error), None) => {
                let error = redact(&error.to_string());
                tracing::warn!(error, attempt, "outside call failed, result unknown");
                failed(&error, None)
            }
        };
        End {
            command: job.item.command(),
            attempt,
            ending,
        }
    }
}
