//! Sends commands, and saves what the participants' answers mean for the saga.

use std::{collections::HashMap, sync::Arc};

use sqlx::Row as _;
use tercet_batching::{Batch, Job};
use tercet_crash_point::{around, commit};
use tercet_error_chain::chain;
use tercet_saga::{Input, SendFailure};
use tokio::time::{Instant, timeout};
use tracing::Instrument as _;
use uuid::Uuid;

use crate::{
    error::Error,
    participants::{Ack, OutcomeEvent, SendError},
    shared::{LOCK_TIMEOUT, Queued, Shared},
    store,
};

impl Shared {
    /// Sends one command and saves its answer, if that is worth a commit. If anything fails, the saga's
    /// timer sends again.
    pub(crate) async fn send(self: &Arc<Self>, queued: Queued) {
        let Queued {
            kind,
            saga,
            command,
        } = queued;
        let (step, direction, again) = (command.step, command.direction, command.again);
        let command_id = command.id.clone();
        // A participant that never answers must not keep its place, nor delay a shutdown.
        let limit = self.options.send_timeout;
        // The limit starts with the send, not at the crash point before it.
        let send = async { timeout(limit, command.into_call()).await };
        let answer = around("saga.send", send)
            .await
            .unwrap_or_else(|_| Err(SendError::NoAck(format!("no answer within {limit:?}"))));
        self.metrics.sent(step, direction, result_label(&answer));
        let was_connected = !matches!(answer, Err(SendError::CannotConnect(_)));
        (self.unreachable()).record(Instant::now(), step, was_connected);
        if !was_connected {
            self.window().leave(saga.saga_id);
        } else if again && matches!(answer, Ok(Ack::Decided(_))) {
            self.window().rescued(Instant::now());
        }
        // The timer is set as if it had been acked: a first ack is not worth a commit.
        if matches!(answer, Ok(Ack::Accepted | Ack::InProgress)) && !again {
            return;
        }
        let span = kind.span(&saga, "answer");
        let save = self.save_answer(saga.saga_id, command_id, answer);
        save.instrument(span).await;
    }

    async fn save_answer(
        self: &Arc<Self>,
        saga_id: Uuid,
        command_id: String,
        answer: Result<Ack, SendError>,
    ) {
        if let Err(error) = &answer {
            tracing::info!(tercet.command.id = command_id, %error, "command not acknowledged");
        }
        let command = command_id.clone();
        let saved = match answer {
            Ok(Ack::Decided(outcome)) => self.outcome(outcome).await.map(drop),
            Ok(Ack::Accepted | Ack::InProgress) => {
                self.apply_input(saga_id, Input::Acked { command_id }).await
            }
            Err(error) => self.apply_input(saga_id, input_of(command_id, error)).await,
        };
        if let Err(error) = saved {
            tracing::warn!(
                tercet.command.id = command,
                error = %chain(&error),
                "command outcome not saved, will retry"
            );
        }
    }

    async fn apply_input(
        self: &Arc<Self>,
        saga_id: Uuid,
        input: Input<&'static OutcomeEvent>,
    ) -> Result<(), Error> {
        let answer = Answer {
            engine: Arc::clone(self),
            saga_id,
            input,
        };
        self.answers
            .submit(answer)
            .await
            .map_err(|error| match error {
                tercet_batching::Error::Failed(error) => error,
                tercet_batching::Error::Aborted => Error::Panicked { saga_id },
            })
    }

    /// One transaction for the answers of different sagas.
    async fn apply_inputs(&self, jobs: &[Job<Answer>]) -> Result<(), Error> {
        let mut tx = self.batches.begin(jobs.len(), LOCK_TIMEOUT).await?;
        let advanced = async {
            let ids: Vec<Uuid> = jobs.iter().map(|job| job.item.saga_id).collect();
            let mut rows = HashMap::<Uuid, _>::new();
            for row in store::lock_all(&mut tx, &ids).await? {
                rows.insert(row.try_get("id")?, row);
            }
            let mut inputs = Vec::with_capacity(jobs.len());
            for Job { item, span } in jobs {
                let saga_id = item.saga_id;
                let row = rows.get(&saga_id).ok_or(Error::Unknown { saga_id })?;
                inputs.push((row, item.input.clone(), span.clone()));
            }
            self.advance_all(&mut tx, inputs, None).await
        }
        .await;
        for (_, after_commit) in commit("saga.input", tx, advanced).await? {
            self.follow_up(after_commit);
        }
        Ok(())
    }
}

/// Saves the answers that arrive together in one transaction.
pub(crate) struct Answers;

/// An ack or a failed send, on its way to its saga.
pub(crate) struct Answer {
    engine: Arc<Shared>,
    saga_id: Uuid,
    input: Input<&'static OutcomeEvent>,
}

impl Batch for Answers {
    type Item = Answer;
    type Key = Uuid;
    type Output = ();
    type Error = Error;

    fn key(&self, answer: &Answer) -> Uuid {
        answer.saga_id
    }

    async fn run(&self, jobs: &[Job<Answer>]) -> Result<Vec<()>, Error> {
        if let Some(Job { item: first, .. }) = jobs.first() {
            let apply = first.engine.apply_inputs(jobs);
            first.engine.tasks.liveness.watch(apply).await?;
        }
        Ok(vec![(); jobs.len()])
    }
}

/// The saga's input for a send without an ack.
fn input_of(command_id: String, error: SendError) -> Input<&'static OutcomeEvent> {
    let kind = match error {
        SendError::StaleEpoch { highest } => {
            return Input::StaleEpoch {
                command_id,
                highest,
            };
        }
        SendError::AlreadyUndone => return Input::AlreadyUndone { command_id },
        SendError::NoAck(_) => SendFailure::NoAck,
        SendError::CannotConnect(_) => SendFailure::CannotConnect,
        SendError::Rejected(why) => SendFailure::Rejected(why),
    };
    Input::SendFailed { command_id, kind }
}

/// The metric's `result`.
fn result_label(answer: &Result<Ack, SendError>) -> &'static str {
    match answer {
        Ok(Ack::Accepted) => "accepted",
        Ok(Ack::InProgress) => "in_progress",
        Ok(Ack::Decided(_)) => "decided",
        Err(SendError::NoAck(_)) => "no_ack",
        Err(SendError::CannotConnect(_)) => "cannot_connect",
        Err(SendError::Rejected(_)) => "rejected",
        Err(SendError::StaleEpoch { .. }) => "stale_epoch",
        Err(SendError::AlreadyUndone) => "already_undone",
    }
}
