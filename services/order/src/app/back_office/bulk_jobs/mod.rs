//! Prepare, start, cancel and read bulk jobs. [`run`] processes their items.

mod run;

use sqlx::PgConnection;
use tercet_admin::OperatorAction;
use tercet_crash_point::commit;
use tercet_saga::Direction;
use tercet_saga_postgres::admin::{self, SagaView, Selection, Sort};
use tercet_service_kit::page_token::TimePosition;
use uuid::Uuid;

use crate::{
    app::{App, split_page},
    domain::Refusal,
    error::{BulkJobError, Error},
    store::back_office::{
        bulk_items::{self, DeadLetterFilter, Item, Target},
        bulk_jobs::{self, Job, NewJob},
    },
};

const SAMPLE_SIZE: i64 = 10;

/// A job's action, and the filter of its items.
#[derive(Clone, Debug)]
pub(crate) enum BulkAction {
    Retry(Selection),
    TurnBack(Selection),
    Redrive(DeadLetterFilter),
}

#[derive(Clone, Debug)]
pub(crate) struct PrepareBulkJob {
    pub(crate) id: Uuid,
    pub(crate) action: BulkAction,
    /// The filter as text. Different filters have different texts.
    pub(crate) selection: String,
    pub(crate) limit: i32,
    pub(crate) validate_only: bool,
}

pub(crate) struct BulkJobPage {
    pub(crate) job: Job,
    /// Result, outcome and count.
    pub(crate) totals: Vec<(String, String, i64)>,
    pub(crate) items: Vec<Item>,
    /// Where the next page starts; `None` on the last page.
    pub(crate) next: Option<i32>,
}

impl App {
    /// Returns the job and its first items.
    pub(crate) async fn prepare_bulk_job(
        &self,
        request: PrepareBulkJob,
    ) -> Result<(Job, Vec<Item>), Error> {
        self.run_to_completion(|app| async move {
            let mut tx = app.pool.begin().await?;
            let prepared = prepare(&mut tx, &request).await;
            if request.validate_only {
                tx.rollback().await?;
                return prepared;
            }
            commit("bulk.prepare", tx, prepared).await
        })
        .await
    }

    pub(crate) async fn start_bulk_job(
        &self,
        id: Uuid,
        by: OperatorAction,
        items_per_second: i32,
        accepts_restored: bool,
    ) -> Result<Job, Error> {
        self.run_to_completion(|app| async move {
            let mut tx = app.pool.begin().await?;
            let started = start(&mut tx, id, &by, items_per_second, accepts_restored).await;
            commit("bulk.start", tx, started).await
        })
        .await
    }

    /// No item is processed after this has returned.
    pub(crate) async fn cancel_bulk_job(&self, id: Uuid, by: OperatorAction) -> Result<Job, Error> {
        self.run_to_completion(|app| async move {
            let mut tx = app.pool.begin().await?;
            let cancelled = cancel(&mut tx, id, &by).await;
            commit("bulk.cancel", tx, cancelled).await
        })
        .await
    }

    pub(crate) async fn get_bulk_job(
        &self,
        id: Uuid,
        result: Option<&'static str>,
        (page_size, after): (u32, Option<i32>),
    ) -> Result<BulkJobPage, Error> {
        self.run_to_completion(|app| async move {
            // One snapshot, so that progress, totals and items agree.
            let snapshot = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";
            let mut tx = app.pool.begin_with(snapshot).await?;
            let job = find(&mut tx, id).await?;
            let after = after.unwrap_or_default();
            let limit = i64::from(page_size) + 1;
            let items = bulk_items::list_items(&mut tx, &job, result, after, limit).await?;
            let totals = bulk_items::totals(&mut tx, &job).await?;
            tx.rollback().await?;
            let (items, has_more) = split_page(items, page_size);
            Ok(BulkJobPage {
                next: items.last().filter(|_| has_more).map(|item| item.position),
                job,
                totals,
                items,
            })
        })
        .await
    }

    /// Also returns where the next page starts.
    pub(crate) async fn list_bulk_jobs(
        &self,
        (page_size, after): (u32, Option<TimePosition>),
    ) -> Result<(Vec<Job>, Option<TimePosition>), Error> {
        self.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let jobs = bulk_jobs::list_jobs(&mut conn, after, i64::from(page_size) + 1).await?;
            let (jobs, has_more) = split_page(jobs, page_size);
            let next = jobs.last().filter(|_| has_more).map(|job| TimePosition {
                at: job.created_at,
                id: job.id,
            });
            Ok((jobs, next))
        })
        .await
    }
}

async fn prepare(
    conn: &mut PgConnection,
    request: &PrepareBulkJob,
) -> Result<(Job, Vec<Item>), Error> {
    let limit = i64::from(request.limit);
    let (action, (items, matched_count)) = match &request.action {
        BulkAction::Retry(sagas) => ("RETRY", select_sagas(conn, sagas, limit).await?),
        BulkAction::TurnBack(sagas) => ("TURN_BACK", select_sagas(conn, sagas, limit).await?),
        BulkAction::Redrive(letters) => {
            let selected = bulk_items::select_dead_letters(conn, letters, limit);
            ("REDRIVE", selected.await?)
        }
    };
    let new = NewJob {
        id: request.id,
        action,
        selection: &request.selection,
        item_limit: request.limit,
        matched_count,
        item_count: items.len().try_into().unwrap_or(i32::MAX),
    };
    if bulk_jobs::insert_job(conn, &new).await? {
        bulk_items::insert_items(conn, new.id, items).await?;
    }
    let job = find(conn, new.id).await?;
    if (&*job.action, &*job.selection, job.item_limit) != (action, new.selection, new.item_limit) {
        return Err(BulkJobError::IdReused(new.id).into());
    }
    let sample = bulk_items::list_items(conn, &job, None, 0, SAMPLE_SIZE).await?;
    Ok((job, sample))
}

/// The oldest `limit` with their summaries, and how many there are.
async fn select_sagas(
    conn: &mut PgConnection,
    selection: &Selection,
    limit: i64,
) -> Result<(Vec<(Target, String)>, i64), Error> {
    let sagas = admin::search(conn, selection, Sort::OldestFirst, None, limit).await?;
    let mut matched = sagas.len().try_into().unwrap_or(limit);
    if matched == limit {
        matched = admin::count(conn, selection).await?.max(limit);
    }
    let item = |saga: &SagaView| {
        let id = saga.saga_id;
        let order_id = saga.subject_id;
        (Target::Saga { id, order_id }, summary(saga))
    };
    Ok((sagas.iter().map(item).collect(), matched))
}

/// The state that an operator has seen. The saga's version would not do: it rises whenever a timer resends the
/// command. The epoch rises with each retry.
fn summary(saga: &SagaView) -> String {
    let is_undo = saga.direction == Direction::Backward.as_str();
    let undo = if is_undo { "undo of " } else { "" };
    let stuck = saga
        .stuck_reason
        .as_ref()
        .map(|reason| format!(", stuck: {reason}"));
    let status = &saga.status;
    let step = &saga.step;
    let epoch = saga.epoch;
    format!(
        "{status} at {undo}{step}, epoch {epoch}{}",
        stuck.unwrap_or_default()
    )
}

async fn start(
    conn: &mut PgConnection,
    id: Uuid,
    by: &OperatorAction,
    items_per_second: i32,
    accepts_restored: bool,
) -> Result<Job, Error> {
    let job = lock(conn, id).await?;
    if job.started_at.is_some() {
        return Ok(job);
    }
    if job.state != "PREPARED" {
        return Err(BulkJobError::NotStartable(id).into());
    }
    if !accepts_restored && bulk_items::has_paused_order(conn, id).await? {
        return Err(Refusal::Restored { can_override: true }.into());
    }
    bulk_jobs::start_job(conn, id, by, items_per_second).await?;
    let detail = format!(
        "{} of {} items: {}",
        job.action, job.item_count, job.selection
    );
    by.record(conn, "START_BULK_JOB", &id.to_string(), &detail)
        .await?;
    find(conn, id).await
}

async fn cancel(conn: &mut PgConnection, id: Uuid, by: &OperatorAction) -> Result<Job, Error> {
    let job = lock(conn, id).await?;
    if job.ended_at.is_some() {
        return Ok(job);
    }
    bulk_jobs::cancel_job(conn, id).await?;
    let detail = format!("after {} of {} items", job.done_count, job.item_count);
    by.record(conn, "CANCEL_BULK_JOB", &id.to_string(), &detail)
        .await?;
    find(conn, id).await
}

async fn lock(conn: &mut PgConnection, id: Uuid) -> Result<Job, Error> {
    let job = bulk_jobs::lock_job(conn, id).await?;
    Ok(job.ok_or(BulkJobError::NotFound(id))?)
}

async fn find(conn: &mut PgConnection, id: Uuid) -> Result<Job, Error> {
    let job = bulk_jobs::find_job(conn, id).await?;
    Ok(job.ok_or(BulkJobError::NotFound(id))?)
}
