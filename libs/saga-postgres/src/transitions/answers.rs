//! Saves the answers that carry no outcome: acks and failed sends. Those that arrive together share one transaction.
//!
//! An answer decides when the command is sent again, and whether an attempt has failed. It needs no inbox row, because
//! each send has one answer, and nothing redelivers it. If a crash loses it, the saga's timer sends the command again.

use std::{collections::HashMap, sync::Arc};

use sqlx::PgConnection;
use tercet_batching::{Batch, Batcher, Job, Limits};
use tercet_saga::{Input, Judgement};
use uuid::Uuid;

use super::{
    advance::Transitions,
    transaction::{Sharing, Tx},
};
use crate::{
    error::Error,
    participants::OutcomeEvent,
    registry::AfterCommit,
    store::{self, IfLocked, SendFault},
    tasks::Tasks,
};

struct Answer {
    saga_id: Uuid,
    /// Never an outcome. `None` leaves the saga as it is.
    input: Option<Input<&'static OutcomeEvent>>,
    /// The error of a failed send, for the timeline.
    fault: Option<SendFault>,
}

/// Takes the answers to commands that have no outcome.
pub(crate) struct Answers(Batcher<SaveAnswers>);

struct SaveAnswers {
    transitions: Arc<Transitions>,
    tasks: Tasks,
}

impl Answers {
    pub(crate) fn new(transitions: Arc<Transitions>, tasks: Tasks) -> Self {
        Self(Batcher::new(
            SaveAnswers { transitions, tasks },
            Limits::default(),
        ))
    }

    pub(crate) async fn submit(
        &self,
        saga_id: Uuid,
        input: Option<Input<&'static OutcomeEvent>>,
        fault: Option<SendFault>,
    ) -> Result<(), Error> {
        let answer = Answer {
            saga_id,
            input,
            fault,
        };
        let saved = self.0.submit(answer).await;
        saved.map_err(|error| match error {
            tercet_batching::Error::Failed(error) => error,
            tercet_batching::Error::Aborted => Error::Panicked { saga_id },
        })
    }

    /// Waits for those in progress.
    pub(crate) async fn finish(&self) {
        self.0.finish().await;
    }
}

impl Batch for SaveAnswers {
    type Item = Answer;
    type Key = Uuid;
    type Output = ();
    type Error = Error;

    fn key(&self, answer: &Answer) -> Uuid {
        answer.saga_id
    }

    async fn run(&self, answers: &[Job<Answer>]) -> Result<Vec<()>, Error> {
        let work = |mut tx: Tx| async move { (self.apply(&mut tx, answers).await, tx) };
        let run = |sharing| self.transitions.commit("saga.input", sharing, &work);
        let transaction = async {
            match run(Sharing::Batch(answers.len())).await {
                Err(error) if answers.len() == 1 && error.not_alone().is_some() => {
                    run(Sharing::Alone).await
                }
                advanced => advanced,
            }
        };
        for (_, after_commit) in self.tasks.liveness.watch(transaction).await? {
            self.transitions.follow_up(after_commit);
        }
        Ok(vec![(); answers.len()])
    }
}

impl SaveAnswers {
    async fn apply(
        &self,
        conn: &mut PgConnection,
        answers: &[Job<Answer>],
    ) -> Result<Vec<(Judgement, AfterCommit)>, Error> {
        let ids: Vec<Uuid> = answers.iter().map(|answer| answer.item.saga_id).collect();
        let rows = store::lock(conn, &ids, IfLocked::Wait).await?.into_iter();
        let mut rows: HashMap<Uuid, _> = rows.map(|row| (row.saga.saga_id, row)).collect();
        let faults: Vec<_> = answers
            .iter()
            .filter_map(|answer| answer.item.fault.as_ref())
            .collect();
        store::record_errors(conn, &faults).await?;
        let mut inputs = Vec::with_capacity(answers.len());
        for answer in answers {
            let saga_id = answer.item.saga_id;
            let row = rows.remove(&saga_id).ok_or(Error::Unknown { saga_id })?;
            if let Some(input) = answer.item.input.clone() {
                inputs.push((row, input, answer.span.clone()));
            }
        }
        self.transitions.advance_all(conn, inputs, None).await
    }
}
