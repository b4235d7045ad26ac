//! Acks and failed sends. Those that arrive together are saved in one transaction.

use std::{collections::HashMap, sync::Arc};

use sqlx::PgConnection;
use tercet_batching::{Batch, Batcher, Job, Limits};
use tercet_crash_point::commit;
use tercet_saga::{Input, Judgement};
use uuid::Uuid;

use super::advance::Transitions;
use crate::{
    error::Error,
    participants::OutcomeEvent,
    registry::AfterCommit,
    store::{self, Rival, SendFault},
    tasks::Tasks,
};

/// A saga's id, an input that is no outcome, and the error that caused it.
type Answer = (Uuid, Input<&'static OutcomeEvent>, Option<SendFault>);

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
        input: Input<&'static OutcomeEvent>,
        fault: Option<SendFault>,
    ) -> Result<(), Error> {
        let saved = self.0.submit((saga_id, input, fault)).await;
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

    fn key(&self, (saga_id, ..): &Answer) -> Uuid {
        *saga_id
    }

    async fn run(&self, answers: &[Job<Answer>]) -> Result<Vec<()>, Error> {
        let transaction = async {
            let mut tx = self.transitions.begin(answers.len()).await?;
            let advanced = self.apply(&mut tx, answers).await;
            commit("saga.input", tx, advanced).await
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
        let ids: Vec<Uuid> = answers.iter().map(|it| it.item.0).collect();
        let rows = store::lock(conn, &ids, Rival::Wait).await?.into_iter();
        let mut rows: HashMap<Uuid, _> = rows.map(|row| (row.saga.saga_id, row)).collect();
        let faults: Vec<_> = answers.iter().filter_map(|it| it.item.2.as_ref()).collect();
        store::record_errors(conn, &faults).await?;
        let mut inputs = Vec::with_capacity(answers.len());
        for answer in answers {
            let (saga_id, input, _) = answer.item.clone();
            let row = rows.remove(&saga_id).ok_or(Error::Unknown { saga_id })?;
            inputs.push((row, input, answer.span.clone()));
        }
        self.transitions.advance_all(conn, inputs, None).await
    }
}
