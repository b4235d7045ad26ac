//! `BulkJobService`: operators apply one action to many sagas or dead letters.

use tercet_admin::{OperatorAction, accepts_restored, reason_with_override};
use tercet_contracts::bulk::v1::{
    self as pb, bulk_item,
    bulk_job::{Action, State},
    bulk_job_service_server::BulkJobService,
};
use tercet_grpc_status::FieldViolations;
use tercet_saga::Status as SagaStatus;
use tercet_saga_postgres::protocol::admin::FilterParser;
use tonic::{Request, Response, Status};
use uuid::Uuid;

use crate::{
    app::{
        App,
        back_office::bulk_jobs::{BulkAction, PrepareBulkJob},
    },
    grpc::{convert, status},
    store::back_office::{
        bulk_items::{DeadLetterFilter, Item, Target},
        bulk_jobs::Job,
    },
};

const LIMIT_DEFAULT: i32 = 500;
const LIMIT_MAX: i32 = 20_000;
const RATE_DEFAULT: i32 = 50;
const RATE_MAX: i32 = 1_000;

#[derive(Clone, Debug)]
pub(crate) struct BulkJobs(pub(crate) App);

#[tonic::async_trait]
impl BulkJobService for BulkJobs {
    async fn prepare_bulk_job(
        &self,
        request: Request<pb::PrepareBulkJobRequest>,
    ) -> Result<Response<pb::PrepareBulkJobResponse>, Status> {
        let (prepared, sample) = self
            .0
            .prepare_bulk_job(prepare(request.into_inner())?)
            .await?;
        Ok(Response::new(pb::PrepareBulkJobResponse {
            job: Some(job(prepared)),
            sample: sample.into_iter().map(item).collect(),
        }))
    }

    async fn start_bulk_job(
        &self,
        request: Request<pb::StartBulkJobRequest>,
    ) -> Result<Response<pb::StartBulkJobResponse>, Status> {
        let accepts_restored = accepts_restored(request.metadata());
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let id = job_id(&mut violations, &request.job_id);
        let mut by = OperatorAction::parse(&mut violations, &request.actor, &request.reason);
        if accepts_restored {
            by.reason = reason_with_override(&by.reason);
        }
        let rate = bounded(request.items_per_second, RATE_DEFAULT, RATE_MAX);
        let rate = violations.take("items_per_second", rate);
        let (id, rate) = status::complete(id.zip(rate), violations)?;
        let started = self.0.start_bulk_job(id, by, rate, accepts_restored);
        let job = Some(job(started.await?));
        Ok(Response::new(pb::StartBulkJobResponse { job }))
    }

    async fn cancel_bulk_job(
        &self,
        request: Request<pb::CancelBulkJobRequest>,
    ) -> Result<Response<pb::CancelBulkJobResponse>, Status> {
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let id = job_id(&mut violations, &request.job_id);
        let by = OperatorAction::parse(&mut violations, &request.actor, &request.reason);
        let id = status::complete(id, violations)?;
        let job = Some(job(self.0.cancel_bulk_job(id, by).await?));
        Ok(Response::new(pb::CancelBulkJobResponse { job }))
    }

    async fn get_bulk_job(
        &self,
        request: Request<pb::GetBulkJobRequest>,
    ) -> Result<Response<pb::GetBulkJobResponse>, Status> {
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let filter = format!("GetBulkJob/{}/{}", request.job_id, request.result);
        let id = job_id(&mut violations, &request.job_id);
        let page = convert::page_of(
            &mut violations,
            &filter,
            request.page_size,
            &request.page_token,
        );
        let wanted = violations.take("result", bulk_item::Result::try_from(request.result));
        let wanted = wanted.filter(|result| *result != bulk_item::Result::Unspecified);
        let wanted = wanted.and_then(|result| result.as_str_name().strip_prefix("RESULT_"));
        let (id, page) = status::complete(id.zip(page), violations)?;
        let page = self.0.get_bulk_job(id, wanted, page).await?;
        let total = |(name, outcome, count): (String, _, _)| pb::BulkTotal {
            result: result(&name),
            outcome,
            count,
        };
        Ok(Response::new(pb::GetBulkJobResponse {
            job: Some(job(page.job)),
            totals: page.totals.into_iter().map(total).collect(),
            items: page.items.into_iter().map(item).collect(),
            next_page_token: convert::next_page_token(&filter, page.next.as_ref()),
        }))
    }

    async fn list_bulk_jobs(
        &self,
        request: Request<pb::ListBulkJobsRequest>,
    ) -> Result<Response<pb::ListBulkJobsResponse>, Status> {
        let request = request.into_inner();
        let mut violations = FieldViolations::default();
        let filter = "ListBulkJobs";
        let page = convert::page_of(
            &mut violations,
            filter,
            request.page_size,
            &request.page_token,
        );
        let (jobs, next) = self
            .0
            .list_bulk_jobs(status::complete(page, violations)?)
            .await?;
        Ok(Response::new(pb::ListBulkJobsResponse {
            jobs: jobs.into_iter().map(job).collect(),
            next_page_token: convert::next_page_token(filter, next.as_ref()),
        }))
    }
}

fn prepare(request: pb::PrepareBulkJobRequest) -> Result<PrepareBulkJob, Status> {
    let mut violations = FieldViolations::default();
    let id = job_id(&mut violations, &request.job_id);
    let action = request.action();
    let (mut sagas, saga_text) =
        FilterParser::new(&mut violations, "sagas").sagas(&request.sagas.unwrap_or_default());
    let filter = request.dead_letters.unwrap_or_default();
    let mut parser = FilterParser::new(&mut violations, "dead_letters");
    let letters = DeadLetterFilter {
        message_type: parser.text("message_type", &filter.message_type),
        error_contains: parser.text("error_contains", &filter.error_contains),
        older_than: parser.age("older_than", filter.older_than),
    };
    let letter_text = parser.into_text();
    sagas.live_only = true;
    let action = match action {
        Action::Unspecified => Err(("action", "must be RETRY, TURN_BACK or REDRIVE")),
        Action::Redrive if !saga_text.is_empty() => Err(("sagas", "must be empty for REDRIVE")),
        Action::Redrive if letter_text.is_empty() => {
            Ok((BulkAction::Redrive(letters), "all dead letters".to_owned()))
        }
        Action::Redrive => Ok((BulkAction::Redrive(letters), letter_text)),
        _ if !letter_text.is_empty() => Err(("dead_letters", "must be empty except for REDRIVE")),
        // An invalid field has no text, and is reported already.
        _ if saga_text.is_empty() && violations.is_empty() => Err((
            "sagas",
            "must have a condition: without one, healthy orders are selected too",
        )),
        Action::Retry => Ok((BulkAction::Retry(sagas), saga_text)),
        Action::TurnBack
            if *sagas.status.get_or_insert(SagaStatus::Running) != SagaStatus::Running =>
        {
            Err(("sagas.status", "must be RUNNING for TURN_BACK"))
        }
        Action::TurnBack => Ok((BulkAction::TurnBack(sagas), saga_text)),
    };
    let action = action
        .map_err(|(field, rule)| violations.add(field, rule))
        .ok();
    let limit = violations.take("limit", bounded(request.limit, LIMIT_DEFAULT, LIMIT_MAX));
    let ((id, (action, selection)), limit) =
        status::complete(id.zip(action).zip(limit), violations)?;
    Ok(PrepareBulkJob {
        id,
        action,
        selection,
        limit,
        validate_only: request.validate_only,
    })
}

fn job_id(violations: &mut FieldViolations, text: &str) -> Option<Uuid> {
    violations.take(
        "job_id",
        Uuid::try_parse(text).map_err(|_| "must be a UUID"),
    )
}

fn bounded(value: i32, default: i32, max: i32) -> Result<i32, String> {
    match value {
        0 => Ok(default),
        1.. if value <= max => Ok(value),
        _ => Err(format!("must be from 1 to {max}")),
    }
}

fn job(job: Job) -> pb::BulkJob {
    let action = Action::from_str_name(&format!("ACTION_{}", job.action));
    let state = State::from_str_name(&format!("STATE_{}", job.state));
    pb::BulkJob {
        job_id: job.id.to_string(),
        action: action.unwrap_or_default().into(),
        state: state.unwrap_or_default().into(),
        selection: job.selection,
        matched_count: job.matched_count,
        item_count: job.item_count,
        done_count: job.done_count,
        actor: job.actor,
        reason: job.reason,
        items_per_second: job.items_per_second,
        create_time: Some(job.created_at.into()),
        start_time: job.started_at.map(Into::into),
        end_time: job.ended_at.map(Into::into),
    }
}

fn item(item: Item) -> pb::BulkItem {
    let (target, order_id) = match item.target {
        Target::Saga { id, order_id } => (id.to_string(), order_id.to_string()),
        Target::DeadLetter(id) => (id.to_string(), String::new()),
    };
    pb::BulkItem {
        target,
        order_id,
        summary: item.summary,
        result: result(&item.result),
        detail: item.detail,
        outcome: item.outcome,
    }
}

fn result(stored: &str) -> i32 {
    let result = bulk_item::Result::from_str_name(&format!("RESULT_{stored}"));
    result.unwrap_or_default().into()
}
