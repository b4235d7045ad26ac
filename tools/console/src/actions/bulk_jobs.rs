//! Start or cancel a bulk job.

use tercet_client::{call, failure::Failure, remote::required, view::BulkJobView};
use tercet_contracts::bulk::v1::{self as pb, bulk_item};

use super::{Form, Outcome, Plan, plan::Target};
use crate::{command::Command, pages::bulk_jobs, visit::number};

/// The form's value is the rate.
pub(super) async fn start<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let request = pb::StartBulkJobRequest {
        job_id: form.id.to_owned(),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
        items_per_second: number(form.value, "the rate")?,
    };
    let call = async move {
        call!(form.visit.remotes.order, bulk_jobs.start_bulk_job, request)
            .await
            .map(|_| Outcome::Running)
    };
    let (command, job) = (
        Command::new("bulk start").option("rate", form.value),
        fetch(form).await?,
    );
    Ok(Plan {
        effect: "Applies the action to each item that has not changed since the job was prepared."
            .into(),
        refusal: (job.state() != pb::bulk_job::State::Prepared)
            .then_some("Only a PREPARED job can be started."),
        ..plan(form, job, "Start the job", command, call)
    })
}

pub(super) async fn cancel<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let request = pb::CancelBulkJobRequest {
        job_id: form.id.to_owned(),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call = async move {
        call!(form.visit.remotes.order, bulk_jobs.cancel_bulk_job, request)
            .await
            .map(|_| Outcome::Done)
    };
    let job = fetch(form).await?;
    Ok(Plan {
        effect: "Skips the remaining items. What was done stays done.".into(),
        refusal: job.end_time.is_some().then_some("The job has ended."),
        ..plan(
            form,
            job,
            "Cancel the job",
            Command::new("bulk cancel"),
            call,
        )
    })
}

async fn fetch(form: &Form<'_>) -> Result<BulkJobView, Failure> {
    let page = bulk_jobs::fetch(form.visit, form.id, bulk_item::Result::Unspecified, "").await?;
    Ok(required(page.job, "job")?.into())
}

fn plan<'a>(
    form: &'a Form<'a>,
    job: BulkJobView,
    title: &'static str,
    command: Command,
    call: impl Future<Output = Result<Outcome, Failure>> + Send + 'a,
) -> Plan<'a> {
    Plan {
        facts: vec![("Action", job.action), ("Selection", job.selection)],
        figures: vec![(
            "Items",
            format!("{} of {} processed", job.done_count, job.item_count),
        )],
        ..Plan::followed(
            title,
            command.argument(&job.job_id),
            (
                Target::Logged(&form.visit.remotes.order, job.job_id.clone()),
                format!("/bulk-jobs/{}", job.job_id),
            ),
            call,
        )
    }
}
