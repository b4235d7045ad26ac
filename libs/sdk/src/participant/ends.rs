//! Saves how outside attempts have ended. Those that end together share a transaction, which runs no code of the author.

use sqlx::PgConnection;
use tercet_batching::{Batch, Job};
use tercet_participant::{OpenCommand, Transaction};
use uuid::Uuid;

use super::{
    host::{Answer, Host},
    queue::{self, QueuedCall},
    request::Failed,
    store::{ONLY_PUT_OFF, PUT_OFF},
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
    Failed {
        failed: Failed,
        /// For a saga that sleeps, the notice that makes it ask.
        wake: Option<Box<Answer>>,
    },
    /// The other system has answered "not now".
    PutOff {
        /// Whether an earlier attempt has ended with an unknown result.
        may_have_effect: bool,
        call: Box<QueuedCall>,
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
        let latest = end_attempts(tx.conn(), ends.iter().map(|job| &job.item)).await?;
        let (mut answers, mut wakes, mut calls) = (Vec::new(), Vec::new(), Vec::new());
        for Job { item, .. } in ends {
            match item.ending.clone() {
                _ if !latest.contains(&item.command.saga_id) => {}
                Ending::Answered(answer) => answers.push(*answer),
                Ending::Failed { wake, .. } => wakes.extend(wake.map(|answer| *answer)),
                Ending::PutOff { call, .. } => calls.push(*call),
            }
        }
        if !calls.is_empty() {
            queue::add(tx.last_statement(), &calls);
        }
        self.0.wake(tx, wakes).await?;
        self.0.reply(tx, answers).await
    }
}

/// Locks the guards, and ends these attempts. Returns their sagas, except where the lease has expired, and another
/// attempt has begun.
async fn end_attempts(
    conn: &mut PgConnection,
    ends: impl Iterator<Item = &End>,
) -> sqlx::Result<Vec<Uuid>> {
    let columns = ends.map(|end| {
        let (error, refusal) = match &end.ending {
            Ending::Failed { failed, .. } => (Some(&*failed.error), failed.refusal.as_deref()),
            Ending::PutOff {
                may_have_effect, ..
            } if *may_have_effect => (None, Some(PUT_OFF)),
            Ending::PutOff { .. } => (None, Some(ONLY_PUT_OFF)),
            Ending::Answered(_) => (None, None),
        };
        let OpenCommand { saga_id, step, .. } = &end.command;
        (*saga_id, &**step, end.attempt, error, refusal)
    });
    let (sagas, steps, attempts, errors, refusals): (Vec<_>, Vec<_>, Vec<_>, Vec<_>, Vec<_>) =
        columns.collect();
    // With the LIMIT, the planner expects one row, and looks each call up by its key.
    let update = sqlx::query_scalar(
        "WITH locked AS MATERIALIZED (
             SELECT *, ARRAY(SELECT direction FROM command_guards WHERE (saga_id, step) = (it.saga_id, it.step)
                              ORDER BY direction DESC FOR UPDATE)
               FROM (SELECT * FROM unnest($1::uuid[], $2::text[], $3::int[], $4::text[], $5::text[])
                      ORDER BY 1 LIMIT cardinality($1)) AS it (saga_id, step, attempt, error, refusal))
         UPDATE outside_calls AS call SET running_until = NULL, error = locked.error, refusal = locked.refusal FROM locked
          WHERE (call.saga_id, call.step, call.attempt) = (locked.saga_id, locked.step, locked.attempt)
         RETURNING call.saga_id",
    );
    update
        .bind(sagas)
        .bind(steps)
        .bind(attempts)
        .bind(errors)
        .bind(refusals)
        .fetch_all(conn)
        .await
}
