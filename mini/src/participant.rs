//! Answers a command whose work is in the participant's own database. The guard,
//! the work and the reply commit together.

use anyhow::Result;
use sqlx::{PgPool, PgTransaction};
use tonic::Response;
use uuid::Uuid;

use crate::grpc::{Answer, unavailable};
use crate::step::{Outcome, Reply, Step};
use crate::{guard, proto::Ack};

/// Executes `step` once, and replies with its outcome.
pub async fn execute(
    db: &PgPool,
    saga: Uuid,
    step: Step,
    work: impl AsyncFnOnce(&mut PgTransaction<'_>) -> Result<Outcome>,
) -> Answer<Ack> {
    let mut tx = db.begin().await.map_err(unavailable)?;
    let outcome =
        guard::run(&mut tx, saga, step, work).await.map_err(unavailable)?;
    acknowledge(tx, Reply { saga, step, outcome }).await
}

/// Executes `step`, which is the undo of the step `undone`.
pub async fn undo(
    db: &PgPool,
    saga: Uuid,
    step: Step,
    undone: Step,
    reverse: impl AsyncFnOnce(&mut PgTransaction<'_>) -> Result<()>,
) -> Answer<Ack> {
    let mut tx = db.begin().await.map_err(unavailable)?;
    guard::undo(&mut tx, saga, undone, reverse).await.map_err(unavailable)?;
    acknowledge(tx, Reply { saga, step, outcome: Outcome::Succeeded }).await
}

async fn acknowledge(tx: PgTransaction<'_>, reply: Reply) -> Answer<Ack> {
    reply.commit(tx).await.map_err(unavailable)?;
    Ok(Response::new(Ack {}))
}
