//! Saves how outside attempts have ended. Those that end together share a transaction, which runs no code of the author.

use tercet_batching::{Batch, Job};
use tercet_participant::{OpenCommand, Transaction};
use uuid::Uuid;

use super::{
    host::{Answer, Host},
    request::Failed,
    store,
};
use crate::error::{Error, Result};

#[derive(Clone)]
pub(super) struct End {
    pub(super) command: OpenCommand,
    pub(super) attempt: i32,
    pub(super) ending: Ending,
}

#[derive(Clone)]
pub(super) enum Ending {
    Answered(Box<Answer>),
    Failed(Failed),
    /// The other system has answered "not now".
    PutOff {
        /// Whether an earlier attempt has ended with an unknown result.
        may_have_effect: bool,
    },
}

pub(super) struct SaveEnds(pub(super) Host);

impl Batch for SaveEnds {
    type Item = End;
    type Key = Uuid;
    type Output = ();
    type Error = Error;

    fn key(&self, end: &End) -> Uuid {
        end.command.saga_id
    }

    async fn run(&self, ends: &[Job<End>]) -> Result<Vec<()>> {
        let mut tx = self.0.participant.begin(ends.len()).await?;
        let saved = self.save(&mut tx, ends).await;
        tx.commit("outside.end", saved).await?;
        Ok(vec![(); ends.len()])
    }
}

impl SaveEnds {
    async fn save(&self, tx: &mut Transaction, ends: &[Job<End>]) -> Result {
        let latest = store::end_attempts(tx.conn(), ends.iter().map(|job| &job.item)).await?;
        let answer = |job: &Job<End>| match &job.item.ending {
            Ending::Answered(answer) => Some(Answer::clone(answer)),
            Ending::Failed(_) | Ending::PutOff { .. } => None,
        };
        let mut answers: Vec<Answer> = ends.iter().filter_map(answer).collect();
        answers.retain(|it| latest.contains(&it.command.saga_id));
        self.0.reply(tx, answers).await
    }
}
