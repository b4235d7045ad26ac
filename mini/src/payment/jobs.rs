//! Charges and refunds that are acknowledged, and have no outcome yet.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use sqlx::{PgPool, query, query_as, types::Json};
use tracing::{Instrument, info_span, warn};
use uuid::Uuid;

use super::charge::{Charge, charge};
use super::processor::Processor;
use super::refund::{Refund, refund};
use crate::polling::{Pass, backoff};
use crate::step::{Outcome, Reason, Reply, Step};
use crate::{crash::crash_point, trace};

/// The lease only saves calls. Two workers with one job still move the money once.
const LEASE: Duration = Duration::from_secs(30);

#[derive(Serialize, Deserialize)]
pub enum Job {
    Charge { card: String, cents: i64 },
    Refund,
}

impl Job {
    fn step(&self) -> Step {
        match self {
            Self::Charge { .. } => Step::Charge,
            Self::Refund => Step::Refund,
        }
    }
}

enum Attempt {
    Decided(Outcome),
    Undecided,
    /// The saga has given the step up, and waits for no reply.
    Obsolete,
}

/// Saves a job for the workers, unless the same one is already waiting.
pub async fn save(db: &PgPool, saga: Uuid, job: Job) -> Result<()> {
    let sql = "INSERT INTO jobs (saga, step, job, traceparent)
               VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
    query(sql)
        .bind(saga)
        .bind(job.step().to_string())
        .bind(Json(job))
        .bind(trace::current())
        .execute(db)
        .await?;
    crash_point("job.saved");
    Ok(())
}

/// Makes one attempt at one job.
pub async fn pass(db: &PgPool, processor: &Processor) -> Result<Pass> {
    let sql = "UPDATE jobs SET due_at = now() + $1, attempts = attempts + 1
                WHERE (saga, step) = (
                      SELECT saga, step FROM jobs WHERE due_at <= now()
                       ORDER BY due_at LIMIT 1 FOR UPDATE SKIP LOCKED)
               RETURNING saga, job, attempts, traceparent";
    let row: Option<(Uuid, Json<Job>, i32, String)> =
        query_as(sql).bind(LEASE).fetch_optional(db).await?;
    let Some((saga, Json(job), attempts, traceparent)) = row else {
        return Ok(Pass::Idle);
    };
    crash_point("job.taken");

    let step = job.step();
    let work = async {
        match attempt(db, processor, saga, job).await {
            Ok(Attempt::Decided(outcome)) => {
                finish(db, saga, step, Some(outcome)).await
            }
            Ok(Attempt::Obsolete) => finish(db, saga, step, None).await,
            Ok(Attempt::Undecided) => postpone(db, saga, step, attempts).await,
            Err(error) => {
                warn!("job failed, will retry: {error:#}");
                postpone(db, saga, step, attempts).await
            }
        }
    };
    let span = trace::resume(&traceparent, info_span!("job", %saga, %step));
    work.instrument(span).await?;
    Ok(Pass::Worked)
}

async fn attempt(
    db: &PgPool,
    processor: &Processor,
    id: Uuid,
    job: Job,
) -> Result<Attempt> {
    Ok(match job {
        Job::Charge { card, cents } => {
            match charge(db, processor, id, &card, cents).await? {
                Charge::Paid => Attempt::Decided(Outcome::Succeeded),
                Charge::Declined => {
                    Attempt::Decided(Outcome::Refused(Reason::CardDeclined))
                }
                Charge::Open => Attempt::Undecided,
                Charge::Undone => Attempt::Obsolete,
            }
        }
        Job::Refund => match refund(db, processor, id).await? {
            Refund::Complete => Attempt::Decided(Outcome::Succeeded),
            Refund::Pending => Attempt::Undecided,
        },
    })
}

async fn finish(
    db: &PgPool,
    saga: Uuid,
    step: Step,
    outcome: Option<Outcome>,
) -> Result<()> {
    let mut tx = db.begin().await?;
    let sql = "DELETE FROM jobs WHERE (saga, step) = ($1, $2)";
    query(sql).bind(saga).bind(step.to_string()).execute(&mut *tx).await?;

    match outcome {
        Some(outcome) => Reply { saga, step, outcome }.commit(tx).await,
        None => Ok(tx.commit().await?),
    }
}

async fn postpone(
    db: &PgPool,
    saga: Uuid,
    step: Step,
    attempts: i32,
) -> Result<()> {
    let pause = backoff(attempts);
    let sql = "UPDATE jobs SET due_at = now() + $3 WHERE (saga, step) = ($1, $2)";
    query(sql).bind(saga).bind(step.to_string()).bind(pause).execute(db).await?;
    Ok(())
}
