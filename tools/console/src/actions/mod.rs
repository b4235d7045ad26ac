//! Actions: `/actions/{name}?id=…&value=…`. GET shows the plan and asks for a reason. POST makes the plan again from
//! the current state, and runs it only if it reads as it did. A plan has its target's latest entry of the audit log, so
//! any action in between changes it.

mod after_sale;
mod bulk_jobs;
mod correction;
mod messages;
mod orders;
mod outcome;
mod payments;
mod plan;
mod products;
mod sagas;
mod stock;

use axum::{
    extract::Path,
    response::{IntoResponse as _, Redirect, Response},
};
pub(crate) use outcome::Confirmed;
use outcome::Outcome;
use plan::{Form, Plan};
use tercet_client::{
    admin::Remotes,
    failure::{Exit, Failure},
};

use crate::{
    page::{Answer, Page},
    visit::{ACTOR_COOKIE, Visit},
};

/// A saga's timer may raise its version between the plan and the call.
const ATTEMPTS_MAX: u32 = 3;

impl Form<'_> {
    async fn plan(&self, name: &str) -> Result<Plan<'_>, Failure> {
        let mut plan = match name {
            "retry-saga" => sagas::retry(self).await,
            "compensate-saga" => sagas::compensate(self).await,
            "skip-step" => sagas::skip(self).await,
            "close-saga" => sagas::close(self).await,
            "cancel-order" => orders::cancel(self).await,
            "claim-order" => after_sale::claim(self).await,
            "release-claim" => after_sale::release(self).await,
            "ship-order" => after_sale::ship(self).await,
            "return-lines" => after_sale::take_back(self).await,
            "replace-order" => after_sale::replace(self).await,
            "resend-webhooks" => Ok(messages::resend(self)),
            "rebuild-history" => Ok(orders::rebuild_history(self)),
            "redrive" => messages::redrive(self).await,
            "discard-dead-letter" => messages::discard_letter(self).await,
            "requeue" => messages::requeue(self).await,
            "discard" => messages::discard(self).await,
            "refund" => payments::refund(self).await,
            "record-repayment" => payments::record_repayment(self).await,
            "reopen-payment" => payments::reopen(self).await,
            "create-product" => products::create(self).await,
            "rename-product" => products::rename(self).await,
            "reprice-product" => products::reprice(self).await,
            "retire-product" => products::retire(self).await,
            "restore-product" => products::restore(self).await,
            "adjust-stock" => stock::adjust(self).await,
            "count-stock" => stock::count(self).await,
            "shard-stock" => stock::shard(self).await,
            "start-job" => bulk_jobs::start(self).await,
            "cancel-job" => bulk_jobs::cancel(self).await,
            _ => Err(Failure::new(
                Exit::NotFound,
                "the console has no such action",
            )),
        }?;
        plan.latest = plan.target.latest_entry().await?;
        Ok(plan)
    }
}

pub(crate) async fn preview(visit: Visit, Path(name): Path<String>) -> Page {
    match Form::of(&visit).plan(&name).await {
        Ok(plan) => plan.page(&visit, &name),
        Err(failure) => correction::page(&visit, &name, failure),
    }
}

/// What the form that starts this job must send as `seen`. The job's own page is its preview.
pub(crate) async fn seen_of_job(visit: &Visit, id: &str) -> Answer<String> {
    let form = Form {
        id,
        value: "1",
        ..Form::of(visit)
    };
    Ok(form.plan("start-job").await?.seen())
}

pub(crate) async fn perform(mut visit: Visit, Path(name): Path<String>) -> Response {
    let accepts_restored = visit.get("accept-restored") == "yes";
    if accepts_restored {
        visit.remotes = Remotes::from_fn(|service| visit.remotes[service].accepting_restored());
    }
    let (confirmed, form_id) = (&visit.console.confirmed, visit.get("request_id"));
    if let Some(back) = confirmed.find(form_id) {
        return show(&visit, &back, Outcome::AlreadyDone);
    }
    let (form, mut attempt) = (Form::of(&visit), 1);
    loop {
        let mut plan = match form.plan(&name).await {
            Ok(plan) => plan,
            Err(failure) => return correction::page(&visit, &name, failure).into_response(),
        };
        match plan.run(&form).await {
            Ok(outcome) => {
                confirmed.add(form_id, &plan.back);
                return show(&visit, &plan.back, outcome);
            }
            Err(failure) if failure.has_reason("SAGA_CHANGED") && attempt < ATTEMPTS_MAX => {
                attempt += 1;
            }
            // A second click, while the first is still at work.
            Err(failure) if failure.has_reason("IDEMPOTENCY_KEY_IN_FLIGHT") => {
                return show(&visit, &plan.back, Outcome::Running);
            }
            Err(mut failure) => {
                // Its exit code may ask a script to retry, but the service is not down.
                if failure.has_reason("RECOVERY_PENDING") {
                    failure.exit = Exit::Refused;
                }
                if failure.is_outcome_unknown() {
                    let warning =
                        "The action may have taken effect. Sending this form again is safe.";
                    plan.doubt = Some(warning);
                }
                plan.needs_override = accepts_restored || failure.has_reason("RECOVERY_PENDING");
                return plan.page(&visit, &name).failed(failure).into_response();
            }
        }
    }
}

fn show(visit: &Visit, page: &str, outcome: Outcome) -> Response {
    let separator = if page.contains('?') { '&' } else { '?' };
    let redirect = Redirect::to(&format!("{page}{separator}done={}", outcome.as_str()));
    (visit.set_cookie(ACTOR_COOKIE, visit.get("actor")), redirect).into_response()
}
