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
    pub(super) result: std::result::Result<Answer, Failed>,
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
        let rows = ends
            .iter()
            .map(|Job { item, .. }| (&item.command, item.attempt, item.result.as_ref().err()))
            .collect();
        let latest = store::end_attempts(tx.conn(), rows).await?;
        let mut answers: Vec<Answer> = ends
            .iter()
            .filter_map(|it| it.item.result.clone().ok())
            .collect();
        answers.retain(|it| latest.contains(&it.command.saga_id));
        self.0.reply(tx, answers).await
    }
}
