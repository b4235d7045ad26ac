//! Bulk jobs. The page of a prepared job is the preview of its start.

use axum::{extract::Path, response::Redirect};
use serde_json::json;
use tercet_client::{
    admin::{DeadLetterFilter, SagaSearch},
    call,
    failure::Failure,
    ids,
    view::{BulkJobView, WholeBulkJobView},
};
use tercet_contracts::bulk::v1::{self as pb, bulk_item, bulk_job::Action};

use super::views;
use crate::{
    actions,
    command::Command,
    page::{Answer, Page},
    visit::{Visit, number},
};

pub(crate) async fn list(visit: Visit) -> Answer {
    let request = pb::ListBulkJobsRequest {
        page_size: 0,
        page_token: visit.get("page").to_owned(),
    };
    let page = call!(visit.remotes.order, bulk_jobs.list_bulk_jobs, request).await?;
    let data = json!({
        "jobs": views::<BulkJobView, _>(page.jobs),
        "next": visit.link_with("page", &page.next_page_token),
    });
    Ok(Page::new("bulk_jobs.html", data).command(&Command::new("bulk list")))
}

/// Stores the list. No saga or dead letter is changed.
pub(crate) async fn prepare(visit: Visit) -> Answer<Redirect> {
    let (id, unused) = (ids::fresh(), &mut Command::default());
    let action = Action::from_str_name(visit.get("action")).unwrap_or_default();
    let mut request = pb::PrepareBulkJobRequest {
        job_id: id.to_string(),
        action: action.into(),
        limit: number(visit.get("limit"), "the number of items")?,
        ..Default::default()
    };
    if action == Action::Redrive {
        request.dead_letters = Some(visit.options::<DeadLetterFilter>(unused)?.into());
    } else {
        let search = visit.options::<SagaSearch>(unused)?;
        if !search.fits_a_bulk_job() {
            return Err(Failure::usage("a bulk job cannot select by order or version").into());
        }
        request.sagas = Some(search.filter.into());
    }
    call!(visit.remotes.order, bulk_jobs.prepare_bulk_job, request).await?;
    Ok(Redirect::to(&format!("/bulk-jobs/{id}")))
}

pub(crate) async fn show(visit: Visit, Path(id): Path<String>) -> Answer {
    let result = visit.get("result");
    let wanted = bulk_item::Result::from_str_name(&format!("RESULT_{}", result.to_uppercase()));
    let page = fetch(&visit, &id, wanted.unwrap_or_default(), visit.get("page")).await?;
    let next = visit.link_with("page", &page.next_page_token);
    let job = WholeBulkJobView::from(page);
    let command = match job.job.state() {
        pb::bulk_job::State::Prepared => Command::new("bulk start").option("reason", "WHY"),
        pb::bulk_job::State::Running => Command::new("bulk watch"),
        _ => Command::new("bulk show").option("result", result),
    };
    let seen = match job.job.state() {
        pb::bulk_job::State::Prepared => actions::seen_of_job(&visit, &id).await?,
        _ => String::new(),
    };
    let data =
        json!({ "job": job, "seen": seen, "unfinished": job.unfinished_count(), "next": next });
    Ok(Page::new("bulk_job.html", data).command(&command.argument(&id)))
}

pub(crate) async fn fetch(
    visit: &Visit,
    id: &str,
    result: bulk_item::Result,
    page_token: &str,
) -> Result<pb::GetBulkJobResponse, Failure> {
    let request = pb::GetBulkJobRequest {
        job_id: id.to_owned(),
        page_size: 20,
        page_token: page_token.to_owned(),
        result: result.into(),
    };
    call!(visit.remotes.order, bulk_jobs.get_bulk_job, request).await
}
