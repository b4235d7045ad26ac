//! Actions: `/actions/{name}?id=…&value=…`. GET shows the plan and asks for a reason. POST makes the
//! plan again from the current state, and runs it if that state is what the operator has seen.

mod after_sale;
mod bulk_jobs;
mod messages;
mod orders;
mod payments;
mod plan;
mod products;
mod sagas;
mod stock;

use axum::{
    extract::Path,
    response::{IntoResponse as _, Redirect, Response},
};
use plan::{Form, Plan};
use tercet_client::{
    admin::Remotes,
    failure::{Exit, Failure},
};

use crate::{
    page::Answer,
    visit::{ACTOR_COOKIE, Visit},
};

/// A saga's timer may raise its version between the plan and the call.
const ATTEMPTS_MAX: u32 = 3;

impl Form<'_> {
    async fn plan(&self, name: &str) -> Result<Plan<'_>, Failure> {
        match name {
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
            "shard-stock" => stock::shard(self).await,
            "start-job" => bulk_jobs::start(self).await,
            "cancel-job" => bulk_jobs::cancel(self).await,
            _ => Err(Failure::new(
                Exit::NotFound,
                "the console has no such action",
            )),
        }
    }
}

pub(crate) async fn preview(visit: Visit, Path(name): Path<String>) -> Answer {
    Ok(Form::of(&visit).plan(&name).await?.page(&name))
}

pub(crate) async fn perform(mut visit: Visit, Path(name): Path<String>) -> Answer<Response> {
    let accepts_restored = visit.get("accept-restored") == "yes";
    if accepts_restored {
        visit.remotes = Remotes::from_fn(|service| visit.remotes[service].accepting_restored());
    }
    let (form, mut attempt) = (Form::of(&visit), 1);
    loop {
        let mut plan = form.plan(&name).await?;
        let done = match plan.check(&form) {
            Ok(()) => (&mut plan.call).await,
            refused => refused,
        };
        match done {
            Ok(()) => {
                let separator = if plan.back.contains('?') { '&' } else { '?' };
                let back = Redirect::to(&format!("{}{separator}done=1", plan.back));
                return Ok(
                    (visit.set_cookie(ACTOR_COOKIE, visit.get("actor")), back).into_response()
                );
            }
            Err(failure) if failure.has_reason("SAGA_CHANGED") && attempt < ATTEMPTS_MAX => {
                attempt += 1;
            }
            Err(mut failure) => {
                // Its exit code may ask a script to retry, but the service is not down.
                if failure.has_reason("RECOVERY_PENDING") {
                    failure.exit = Exit::Refused;
                }
                if failure.is_outcome_unknown() {
                    let warning =
                        "The action may have taken effect. Sending this form again is safe.";
                    plan.warning = Some(warning.to_owned());
                }
                plan.needs_override = accepts_restored || failure.has_reason("RECOVERY_PENDING");
                return Ok(plan.page(&name).failed(failure).into_response());
            }
        }
    }
}
