//! Sends the queued commands, and passes the participants' answers on to the sagas.
//!
//! A call can fail before or after the participant has executed it, and the caller cannot tell which. So the sender
//! never retries a failed call. It reports what it saw, and the saga decides:
//!
//! 1. Take a command from the queue. It was committed with its saga's timer, so after a crash at any point below, that
//!    timer sends it again. The participant's guard recognises the repeat by its saga and step.
//! 2. Call the participant, with a time limit and outside any transaction.
//! 3. Pass the answer on. An ack with an outcome is delivered like an outcome from Kafka. An error is saved, and the
//!    saga sets its next wait. The plain ack of a first send is not saved, which spares most steps a commit.
//!
//! After a plain ack the saga waits for the outcome's event, and asks again only when its timer fires. While events are
//! known to be late, that wait would be lost time at every step. So the sender then asks again by itself.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tercet_crash_point::around;
use tercet_error_chain::{chain, redact};
use tercet_saga::{Input, SendFailure};
use tercet_work::{write_failed, wrote};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Instant, sleep, timeout, timeout_at},
};
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;
use uuid::Uuid;

use crate::{
    admission::Gate,
    error::Error,
    metrics::Metrics,
    options::EngineOptions,
    parking::Unreachable,
    participants::{Ack, OutcomeEvent, SendError},
    queue::Queue,
    registry::Command,
    store::SendFault,
    tasks::Tasks,
    transitions::{Answers, Outcomes, Queued, Transitions},
};

/// Queued commands are still sent for this long after the shutdown. By then their timers are due, by default.
const SEND_AFTER_SHUTDOWN: Duration = Duration::from_secs(2);

/// The sender pauses for these milliseconds before each time that it asks for an outcome. Together they are shorter
/// than the default wait for the outcome's event.
const ASK_AFTER_MS: [u64; 7] = [0, 20, 40, 80, 160, 320, 640];
/// The sender stops asking after this time. A participant's acks may be slow, and a shutdown waits for them.
const ASK_FOR_MAX: Duration = Duration::from_secs(2);

/// The sender is the part of the engine that calls participants.
pub(crate) struct Sender {
    queue: Arc<Queue<Queued>>,
    /// Each send in progress holds one permit.
    permits: Arc<Semaphore>,
    send_timeout: Duration,
    unreachable: Mutex<Unreachable>,
    outcomes: Outcomes,
    answers: Answers,
    gate: Arc<Gate>,
    tasks: Tasks,
    metrics: Metrics,
}

impl Sender {
    pub(crate) fn new(
        transitions: &Arc<Transitions>,
        outcomes: Outcomes,
        tasks: Tasks,
        metrics: Metrics,
        options: &EngineOptions,
    ) -> Self {
        Self {
            queue: Arc::clone(&transitions.queue),
            permits: Arc::new(Semaphore::new(options.sends_max.max(1))),
            send_timeout: options.send_timeout,
            unreachable: Mutex::default(),
            outcomes,
            answers: Answers::new(Arc::clone(transitions), tasks.clone()),
            gate: Arc::clone(&transitions.gate),
            tasks,
            metrics,
        }
    }

    /// Returns the steps whose participants could not be connected to.
    pub(crate) fn unreachable(&self) -> MutexGuard<'_, Unreachable> {
        self.unreachable
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends commands as they are queued, until `shutdown`.
    pub(crate) async fn run(self: &Arc<Self>, shutdown: &CancellationToken) {
        loop {
            let next = async {
                let permit = Arc::clone(&self.permits).acquire_owned().await.ok()?;
                Some((permit, self.queue.next().await))
            };
            let next = tokio::select! {
                biased;
                () = shutdown.cancelled() => return,
                next = next => next,
            };
            let Some((permit, command)) = next else {
                return;
            };
            self.spawn_send(command, permit);
        }
    }

    /// Waits for all that is in progress, and sends the commands that are queued or that it causes. Otherwise their
    /// sagas would wait for their timers.
    pub(crate) async fn finish(self: &Arc<Self>) {
        let deadline = Instant::now() + SEND_AFTER_SHUTDOWN;
        loop {
            while Instant::now() < deadline
                && let Some(command) = self.queue.pop()
                && let Ok(Ok(permit)) =
                    timeout_at(deadline, Arc::clone(&self.permits).acquire_owned()).await
            {
                self.spawn_send(command, permit);
            }
            self.tasks.finish().await;
            self.answers.finish().await;
            self.outcomes.finish().await;
            if self.queue.is_empty() || Instant::now() >= deadline {
                return;
            }
        }
    }

    /// Sends the queued commands one by one, until none is left. [`Engine::drain`](crate::Engine::drain) calls this.
    pub(crate) async fn drain(self: &Arc<Self>) {
        while let Some(command) = self.queue.pop() {
            let sender = Arc::clone(self);
            // A task of its own: a dropped caller must not cancel a transaction.
            let send = async move {
                sender.send(command).await;
                Ok(())
            };
            let _ = self.tasks.run(send).await;
        }
    }

    fn spawn_send(self: &Arc<Self>, command: Queued, permit: OwnedSemaphorePermit) {
        let sender = Arc::clone(self);
        self.tasks.spawn(async move {
            sender.send(command).await;
            drop(permit);
            sender.gate.room.notify_waiters();
        });
    }

    /// Sends one command and saves its answer, if that is worth a commit. If anything fails, the saga's
    /// timer sends again.
    async fn send(&self, queued: Queued) {
        let Queued {
            kind,
            saga,
            command,
        } = queued;
        let (step, again) = (command.step, command.again);
        let mut answer = self.call(&command).await;
        let was_connected = !matches!(answer, Err(SendError::CannotConnect(_)));
        self.unreachable()
            .record(Instant::now(), step, was_connected);
        if !was_connected {
            self.gate.window().leave(saga.saga_id);
        } else if again && matches!(answer, Ok(Ack::Decided(_))) && !is_progress(&answer) {
            self.gate.window().rescued(Instant::now());
        }
        // The timer is set as if it had been acked: a first ack is not worth a commit.
        if is_only_an_ack(&answer) && !again {
            let Some(later) = self.ask_while_events_are_late(&command).await else {
                return;
            };
            answer = later;
        }
        let span = kind.span(&saga, "answer");
        // A resumed saga may need an ack before it gives up: see `Rules::SDK`.
        if command.epoch > 1 && matches!(answer, Err(SendError::HandlerFailed(_))) {
            let ack = self.save_answer(saga.saga_id, command.id.clone(), Ok(Ack::InProgress));
            ack.instrument(span.clone()).await;
        }
        let save = self.save_answer(saga.saga_id, command.id, answer);
        save.instrument(span).await;
    }

    async fn call(&self, command: &Command) -> Result<Ack, SendError> {
        // A participant that never answers must not keep its permit, nor delay a shutdown.
        let limit = self.send_timeout;
        // The limit starts with the send, not at the crash point before it.
        let send = async { timeout(limit, command.call()).await };
        let answer = around("saga.send", send)
            .await
            .unwrap_or_else(|_| Err(SendError::NoAck(format!("no answer within {limit:?}"))));
        let result = result_label(&answer);
        self.metrics.sent(command.step, command.direction, result);
        answer
    }

    /// Repeats an acknowledged command until the answer is an outcome or an error. The saga gets that like any other
    /// answer, because a participant may report an error only once. The acks in between are not saved, and count as no
    /// attempts. When other commands need the permit, the saga's timer asks instead.
    async fn ask_while_events_are_late(&self, command: &Command) -> Option<Result<Ack, SendError>> {
        let until = Instant::now() + ASK_FOR_MAX;
        for pause in ASK_AFTER_MS.map(Duration::from_millis) {
            let are_late = self.gate.window().events_are_late(Instant::now());
            if !are_late || self.permits.available_permits() == 0 || Instant::now() > until {
                break;
            }
            sleep(pause).await;
            let answer = self.call(command).await;
            if !is_only_an_ack(&answer) {
                return Some(answer);
            }
        }
        None
    }

    async fn save_answer(&self, saga_id: Uuid, command_id: String, answer: Result<Ack, SendError>) {
        if let Err(error) = &answer {
            tracing::info!(tercet.command.id = command_id, %error, "command not acknowledged");
        }
        let (command, is_open) = (command_id.clone(), is_progress(&answer));
        // Not an outage: that is no error of this step, and would add a line to every saga.
        let mut error_text = match &answer {
            Err(
                SendError::NoAck(text) | SendError::HandlerFailed(text) | SendError::Rejected(text),
            ) => Some(redact(text)),
            _ => None,
        };
        let input = match answer {
            Ok(Ack::Accepted | Ack::InProgress) => Some(Input::Acked { command_id }),
            Err(error) => Some(input_of(command_id, error)),
            Ok(Ack::Decided(outcome)) => {
                match reported("saga-outcome", self.outcomes.submit(outcome).await) {
                    Ok(_) if is_open => Some(Input::Acked { command_id }),
                    Ok(_) => return,
                    // An invalid ack counts as none.
                    Err(error @ Error::Unreadable { .. }) => {
                        not_saved(&command, &error);
                        error_text = Some(redact(&chain(&error)));
                        let kind = SendFailure::NoAck;
                        Some(Input::SendFailed { command_id, kind })
                    }
                    // The participant has answered, so it is no failed attempt. But the saga must show why it stays.
                    Err(error @ Error::Local { .. }) => {
                        not_saved(&command, &error);
                        error_text = Some(redact(&chain(&error)));
                        None
                    }
                    Err(error) => return not_saved(&command, &error),
                }
            }
        };
        let fault = error_text.map(|text| SendFault {
            saga_id,
            command_id: command.clone(),
            text,
        });
        let saved = self.answers.submit(saga_id, input, fault).await;
        if let Err(error) = reported("saga-answer", saved) {
            not_saved(&command, &error);
        }
    }
}

fn reported<T>(name: &str, saved: Result<T, Error>) -> Result<T, Error> {
    match &saved {
        Ok(_) => wrote(name),
        Err(error) => write_failed(name, error),
    }
    saved
}

fn not_saved(command_id: &str, error: &Error) {
    tracing::warn!(
        tercet.command.id = command_id,
        error = %chain(error),
        "command outcome not saved, will retry"
    );
}

/// Returns the saga's input for a send that ended without an ack.
fn input_of(command_id: String, error: SendError) -> Input<&'static OutcomeEvent> {
    let kind = match error {
        SendError::StaleEpoch { highest } => {
            return Input::StaleEpoch {
                command_id,
                highest,
            };
        }
        SendError::AlreadyUndone => return Input::AlreadyUndone { command_id },
        SendError::NoAck(_) | SendError::HandlerFailed(_) => SendFailure::NoAck,
        SendError::CannotConnect(_) => SendFailure::CannotConnect,
        SendError::Rejected(why) => SendFailure::Rejected(redact(&why)),
    };
    Input::SendFailed { command_id, kind }
}

/// Returns whether the answer says only that the participant has the command, and no outcome yet.
fn is_only_an_ack(answer: &Result<Ack, SendError>) -> bool {
    matches!(answer, Ok(Ack::Accepted | Ack::InProgress))
}

/// Returns whether the ack carries a progress event, which says why the command is still open. The ack of every repeat
/// carries it, so it is no sign of a missed event.
fn is_progress(answer: &Result<Ack, SendError>) -> bool {
    matches!(answer, Ok(Ack::Decided(event)) if event.headers.get("ce_outcome").is_some_and(|kind| kind == "info"))
}

/// Returns the value of the label `result` in the metric of sent commands.
fn result_label(answer: &Result<Ack, SendError>) -> &'static str {
    match answer {
        Ok(Ack::Accepted) => "accepted",
        Ok(Ack::Decided(_)) if !is_progress(answer) => "decided",
        Ok(Ack::InProgress | Ack::Decided(_)) => "in_progress",
        Err(SendError::NoAck(_) | SendError::HandlerFailed(_)) => "no_ack",
        Err(SendError::CannotConnect(_)) => "cannot_connect",
        Err(SendError::Rejected(_)) => "rejected",
        Err(SendError::StaleEpoch { .. }) => "stale_epoch",
        Err(SendError::AlreadyUndone) => "already_undone",
    }
}
