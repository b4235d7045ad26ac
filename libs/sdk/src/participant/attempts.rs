//! Runs the handlers that call another system.
//!
//! A rollback does not take back such a call, and an error does not prove that it had no effect. So the command's own
//! transaction only stores its guard, and each attempt has three steps:
//!
//! 1. Commit the attempt, with a lease. After any crash from here on, the undo finds it, and runs.
//! 2. Call the handler, without a transaction or a connection. It is dropped before the lease ends, so an undo that
//!    waits for the lease never runs beside it.
//! 3. Commit the reply or the error, and end the lease. After a crash before that, the lease expires, and the next
//!    attempt repeats the call under the same key.
//!
//! Nothing here has a timer. The saga repeats its command until it has an outcome, and each repetition starts an
//! attempt if none is running.

use std::{
    collections::HashSet,
    future::poll_fn,
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::Poll,
    time::Duration,
};

use futures::FutureExt as _;
use tercet_crash_point::around;
use tercet_error_chain::redact;
use tercet_participant::{Direction, OpenCommand, Transaction, lock_step};
use tercet_work::{write_failed, wrote};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tracing::Instrument as _;

use super::{
    execute::{Arguments, Named},
    handler::OutsideCall,
    host::{Answer, Host},
    outside::Outside,
    rules::{Next, is_refusal_final},
    store::{self, Failed},
};
use crate::{command::Reply, error::Result};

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
    tasks: TaskTracker,
    /// The ids of the commands that wait for a place or run.
    commands: Arc<Mutex<HashSet<String>>>,
}

/// One attempt of one command. While it exists, this process begins no other.
pub(super) struct Attempt {
    all: Attempts,
    named: Named,
    outside: Outside,
    command: OpenCommand,
    arguments: Arguments,
}

impl Attempts {
    /// After `stop`, no attempt begins.
    pub(crate) fn new(host: Host, stop: CancellationToken) -> Self {
        Self {
            host,
            stop,
            tasks: TaskTracker::new(),
            commands: Arc::default(),
        }
    }

    /// The command's next attempt, which has yet to be [started](Attempt::start). `None` if the handler makes no outside
    /// call, or this process has an attempt for the command already.
    pub(super) fn reserve(
        &self,
        named: &Named,
        command: &OpenCommand,
        arguments: Arguments,
    ) -> Option<Attempt> {
        let outside = named.outside.clone()?;
        let is_new = self.commands().insert(command.command_id.clone());
        is_new.then(|| Attempt {
            all: self.clone(),
            named: named.clone(),
            outside,
            command: command.clone(),
            arguments,
        })
    }

    /// Waits until no attempt is left.
    pub(crate) async fn finish(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }

    fn commands(&self) -> MutexGuard<'_, HashSet<String>> {
        self.commands.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn run(&self, attempt: &Attempt) -> Result {
        let place = attempt.outside.places.acquire();
        let Some(_place) = self.stop.run_until_cancelled(place).await else {
            return Ok(());
        };
        let mut tx = self.host.participant.begin(1).await?;
        let begun = attempt.begin(&mut tx).await;
        let Some(begun) = tx.commit("outside.begin", begun).await? else {
            return Ok(());
        };

        let call = self.call(attempt, begun.call, begun.deadline);
        let reply = around("outside.call", call).await;

        let known = reply.as_ref().ok().cloned();
        let ended = attempt.end(&self.host, begun.number, reply).await;
        let (Err(_), Some(reply)) = (&ended, known) else {
            return ended;
        };
        // The saga's part of that commit may have failed, for example at a local step. That must not repeat the call.
        // So the reply is stored alone, and the saga gets it when it repeats its command.
        let without_saga = Host {
            engine: None,
            ..self.host.clone()
        };
        attempt.end(&without_saga, begun.number, Ok(reply)).await
    }

    /// The handler's reply, or an error if it fails, panics or takes too long.
    async fn call(&self, attempt: &Attempt, call: OutsideCall, deadline: Instant) -> Result<Reply> {
        let mut handler = pin!(attempt.named.call(None, call, &attempt.arguments.payload));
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

/// An attempt that is about to be committed.
struct Begun {
    number: i32,
    call: OutsideCall,
    deadline: Instant,
}

impl Drop for Attempt {
    fn drop(&mut self) {
        self.all.commands().remove(&self.command.command_id);
    }
}

impl Attempt {
    /// Runs it in the background.
    pub(super) fn start(self) {
        let tasks = self.all.tasks.clone();
        let board = self.all.host.board.clone();
        let run = async move {
            if let Err(error) = self.all.run(&self).await {
                tracing::warn!(%error, "attempt of an outside call not saved, will retry");
                write_failed(WORK, error.get_ref());
            } else {
                wrote(WORK);
            }
        };
        tasks.spawn(board.scope(run).in_current_span());
    }

    async fn reply(&self, host: &Host, tx: &mut Transaction, reply: Reply) -> Result {
        let answer = Answer::first(self.command.clone(), reply);
        host.reply(tx, vec![answer]).await
    }

    /// Step 1. `None` if there is nothing to call.
    async fn begin(&self, tx: &mut Transaction) -> Result<Option<Begun>> {
        let command = &self.command;
        lock_step(tx.conn(), command.saga_id, &command.step).await?;
        let (step, result) = store::read_step(tx.conn(), command).await?;
        let next = match command.direction {
            Direction::Forward => step.next_for_command(),
            Direction::Backward => step.next_for_undo(),
        };
        match next {
            Next::RunHandler => {}
            Next::Leave => return Ok(None),
            Next::NothingToUndo => {
                self.reply(&self.all.host, tx, Reply::done()).await?;
                return Ok(None);
            }
        }
        let begun = Begun {
            number: step.attempts.saturating_add(1),
            call: self.arguments.call(command, result),
            // Before the lease is written, so that it is always the earlier of the two.
            deadline: Instant::now() + self.outside.timeout,
        };
        let lease = self.outside.timeout + LEASE_MARGIN;
        store::begin_attempt(tx.conn(), command, begun.number, lease).await?;
        Ok(Some(begun))
    }

    /// Step 3.
    async fn end(&self, host: &Host, number: i32, reply: Result<Reply>) -> Result {
        let mut tx = host.participant.begin(1).await?;
        let ended = self.save_end(host, &mut tx, number, reply).await;
        tx.commit("outside.end", ended).await
    }

    async fn save_end(
        &self,
        host: &Host,
        tx: &mut Transaction,
        number: i32,
        reply: Result<Reply>,
    ) -> Result {
        let is_final = is_refusal_final(number, self.outside.refusals_cover_earlier_attempts);
        let reply = match reply {
            Ok(Reply::Refused(failure)) if !is_final => Err(Failed {
                error: redact(&failure.message),
                refusal: Some(failure.reason),
            }),
            Ok(reply) => Ok(reply),
            Err(error) => {
                let error = redact(&error.to_string());
                tracing::warn!(
                    error,
                    attempt = number,
                    "outside call failed, result unknown"
                );
                Err(Failed {
                    error,
                    refusal: None,
                })
            }
        };
        let command = &self.command;
        lock_step(tx.conn(), command.saga_id, &command.step).await?;
        let is_latest = store::end_attempt(tx.conn(), command, number, reply.as_ref().err());
        match (is_latest.await?, reply) {
            (true, Ok(reply)) => self.reply(host, tx, reply).await,
            _ => Ok(()),
        }
    }
}
