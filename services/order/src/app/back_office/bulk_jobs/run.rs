//! Process the items of bulk jobs. Every instance does this.
//!
//! One transaction locks the job, changes one saga and saves the item's result. So each saga is changed once, whatever
//! crashes. A redrive has transactions of its own and may be repeated; its message takes effect once.

use std::time::Duration;

use sqlx::{Connection as _, PgConnection};
use tercet_crash_point::commit;
use tercet_error_chain::chain;
use tercet_inbox::dead_letters;
use tercet_saga_postgres::{Action, Error as EngineError, FollowUp, Intervention, admin};
use tercet_service_kit::work::{Queue, Rounds, repeat};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::summary;
use crate::{
    app::{App, back_office::sagas::intervene},
    domain::Refusal,
    error::Error,
    store::back_office::{
        bulk_items::{self, Target},
        bulk_jobs::{self, Job},
    },
};

/// A new job is noticed within this time. Also the pause after an error.
const POLL_EVERY: Duration = Duration::from_secs(1);
/// While another instance processes the item that is due.
const PAUSE_WHEN_LOCKED: Duration = Duration::from_millis(100);
const PURGE_EVERY: Duration = Duration::from_mins(10);

enum ItemResult {
    Accepted(Option<Box<FollowUp>>),
    Changed(String),
    Refused(String),
    Failed(String),
}

impl App {
    /// Also deletes the jobs that are older than `keep`.
    pub(crate) async fn run_bulk_jobs(self, keep: Duration, shutdown: CancellationToken) {
        let process = async {
            let mut rounds = Rounds::new("bulk-jobs", POLL_EVERY);
            loop {
                rounds.due().await;
                let next =
                    self.run_to_completion(|app| async move { app.process_due_item().await });
                if let Some(pause) = rounds.run(next).await {
                    rounds.next_in(pause);
                }
            }
        };
        let purge = repeat("bulk-purge", PURGE_EVERY, || {
            bulk_jobs::purge_jobs(&self.pool, keep)
        });
        let due = Queue::new("bulk_jobs", bulk_jobs::OLDEST_DUE).watch(&self.pool);
        shutdown
            .run_until_cancelled(async { tokio::join!(process, purge, due) })
            .await;
    }

    /// Returns how long to wait before the next call.
    async fn process_due_item(&self) -> Result<Duration, Error> {
        match bulk_jobs::next_due(&self.pool).await? {
            Some(Duration::ZERO) => {}
            due => return Ok(due.unwrap_or(POLL_EVERY).min(POLL_EVERY)),
        }
        let mut tx = self.pool.begin().await?;
        let Some(job) = bulk_jobs::lock_due_job(&mut tx).await? else {
            tx.rollback().await?;
            return Ok(PAUSE_WHEN_LOCKED);
        };
        let processed = self.process_item(&mut tx, &job).await;
        if let ItemResult::Accepted(Some(follow_up)) = commit("bulk.item", tx, processed).await? {
            self.engine.follow_up(*follow_up);
        }
        if job.done_count + 1 == job.item_count {
            tracing::info!(tercet.bulk_job.id = %job.id, items = job.item_count, "bulk job finished");
        }
        Ok(Duration::ZERO)
    }

    async fn process_item(&self, conn: &mut PgConnection, job: &Job) -> Result<ItemResult, Error> {
        let item = bulk_items::list_items(conn, job, None, job.done_count, 1).await?;
        let item = item.first().ok_or(sqlx::Error::RowNotFound)?;
        let reason = format!("{} (bulk job {})", job.reason, job.id);
        // An item that fails is rolled back to here, so that it does not block the others.
        let mut savepoint = conn.begin().await?;
        let result = match item.target {
            Target::Saga { id, .. } => {
                self.change_saga(&mut savepoint, job, id, &item.summary, reason)
                    .await
            }
            Target::DeadLetter(id) => self.redrive_item(&mut savepoint, job, id, &reason).await,
        };
        let result = result.unwrap_or_else(|error| {
            let error = chain(&error);
            tracing::warn!(tercet.bulk_job.id = %job.id, item.position, error, "bulk job item failed");
            ItemResult::Failed(error)
        });
        let (name, detail) = match &result {
            ItemResult::Accepted(_) => ("ACCEPTED", ""),
            ItemResult::Changed(detail) => ("CHANGED", detail.as_str()),
            ItemResult::Refused(detail) => ("REFUSED", detail.as_str()),
            ItemResult::Failed(detail) => ("FAILED", detail.as_str()),
        };
        match result {
            ItemResult::Accepted(_) => savepoint.commit().await?,
            _ => savepoint.rollback().await?,
        }
        bulk_jobs::save_result(conn, job.id, name, detail).await?;
        Ok(result)
    }

    async fn change_saga(
        &self,
        conn: &mut PgConnection,
        job: &Job,
        saga_id: Uuid,
        seen: &str,
        reason: String,
    ) -> Result<ItemResult, Error> {
        let Some(saga) = admin::lock(conn, saga_id).await? else {
            return Ok(ItemResult::Changed("it was archived".to_owned()));
        };
        let current = summary(&saga);
        if current != seen {
            return Ok(ItemResult::Changed(format!("it was {current} by then")));
        }
        // A backup may have a running job. Its operator has not accepted that restore.
        if bulk_items::was_paused_after_start(conn, job.id, saga.subject_id).await? {
            return Ok(ItemResult::Refused(
                Refusal::Restored { can_override: true }.to_string(),
            ));
        }
        let intervention = Intervention {
            saga_id,
            expected_version: saga.version,
            actor: job.actor.clone(),
            reason,
            action: match job.action.as_str() {
                "TURN_BACK" => Action::TurnBack(intervene::failure()),
                _ => Action::Retry,
            },
        };
        match self.engine.intervene_in(conn, intervention).await {
            Ok(follow_up) => Ok(ItemResult::Accepted(Some(Box::new(follow_up)))),
            Err(EngineError::Refused { refusal, .. }) => {
                Ok(ItemResult::Refused(refusal.to_string()))
            }
            Err(error) if error.is_about_the_row() => Ok(ItemResult::Refused(chain(&error))),
            Err(error) => Err(error.into()),
        }
    }

    async fn redrive_item(
        &self,
        conn: &mut PgConnection,
        job: &Job,
        id: i64,
        reason: &str,
    ) -> Result<ItemResult, Error> {
        let letter = dead_letters::find(conn, id).await?;
        if letter.is_none_or(|letter| letter.redriven_at.is_some()) {
            // By this job, if a crash came between the redrive and the saving of its result.
            let log = dead_letters::log(conn, id, i64::MAX).await?;
            return Ok(if log.iter().any(|entry| entry.detail == reason) {
                ItemResult::Accepted(None)
            } else {
                ItemResult::Changed("it was redriven by then".to_owned())
            });
        }
        match self.redrive(id, &job.actor, reason).await {
            Ok(()) => Ok(ItemResult::Accepted(None)),
            Err(Error::DeadLetter(refusal)) => Ok(ItemResult::Refused(refusal.to_string())),
            Err(error) => Err(error),
        }
    }
}
