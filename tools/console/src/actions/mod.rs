//! What changes something: `/actions/{name}?id=…&value=…`. GET shows the plan and asks for a reason. POST makes the
//! plan again from the current state, and runs it if that state is what the operator has seen.

mod bulk_jobs;
mod messages;
mod orders;
mod payments;
pub(crate) mod sagas;
mod stock;

use std::str::FromStr;

use axum::{
    extract::Path,
    response::{IntoResponse as _, Redirect, Response},
};
use futures::{FutureExt as _, future::BoxFuture};
use serde_json::json;
use tercet_operator::failure::{Exit, Failure};

use crate::{
    command::Command,
    page::{Answer, Page},
    visit::Visit,
};

/// Without authentication: the name from the last form.
pub(crate) const ACTOR_COOKIE: &str = "tercet_actor";
/// A saga's timer may raise its version between the plan and the call.
const ATTEMPTS_MAX: u32 = 3;

/// An action as the operator sees it, and its call.
struct Plan<'a> {
    /// Also the text of its button.
    title: &'static str,
    effect: String,
    facts: Vec<(&'static str, String)>,
    warning: Option<String>,
    /// Why the service would refuse it.
    refusal: Option<&'static str>,
    /// The state that the decision rests on. Empty if the call is safe whatever has changed.
    seen: String,
    /// What the operator must type, for an action that cannot be undone.
    confirmation: Option<String>,
    command: Command,
    /// The page that shows the result.
    back: String,
    /// Does nothing until it is awaited.
    call: BoxFuture<'a, Result<(), Failure>>,
}

impl<'a> Plan<'a> {
    fn new<T>(
        title: &'static str,
        command: Command,
        back: String,
        call: impl Future<Output = Result<T, Failure>> + Send + 'a,
    ) -> Self {
        Self {
            title,
            effect: String::new(),
            facts: Vec::new(),
            warning: None,
            refusal: None,
            seen: String::new(),
            confirmation: None,
            command,
            back,
            call: call.map(|answer| answer.map(drop)).boxed(),
        }
    }

    fn page(&self, name: &str) -> Page {
        let data = json!({
            "action": name, "title": self.title, "effect": self.effect, "facts": self.facts,
            "warning": self.warning, "refusal": self.refusal, "seen": self.seen,
            "confirmation": self.confirmation, "back": self.back,
        });
        Page::new("action.html", data).command(&self.command.clone().option("reason", "WHY"))
    }

    fn check(&self, form: &Form<'_>) -> Result<(), Failure> {
        let typed = form.visit.get("confirmation").trim();
        if form.reason.is_empty() {
            Err(Failure::usage("nothing was done: enter a reason"))
        } else if form.actor.is_empty() {
            Err(Failure::usage("nothing was done: enter your name"))
        } else if self.confirmation.as_ref().is_some_and(|it| it != typed) {
            Err(Failure::usage(
                "nothing was done: the confirmation does not match",
            ))
        } else if self.seen != form.visit.get("seen") {
            let what = "it has changed since you looked, so this request did nothing: check the state below";
            Err(Failure::new(Exit::Refused, what))
        } else {
            Ok(())
        }
    }
}

/// The fields that all actions share.
struct Form<'a> {
    visit: &'a Visit,
    id: &'a str,
    /// An amount, a count or a choice, if the action has one.
    value: &'a str,
    actor: String,
    reason: String,
    /// The same for each submission of one form, so that a repeated one has no second effect.
    request_id: String,
}

impl<'a> Form<'a> {
    fn of(visit: &'a Visit) -> Self {
        let field = |name| visit.get(name).trim();
        Self {
            visit,
            id: field("id"),
            value: field("value"),
            // With a token the services take the name from it.
            actor: match field("actor") {
                "" if visit.has_token => "console".to_owned(),
                actor => actor.to_owned(),
            },
            reason: field("reason").to_owned(),
            request_id: field("request_id").to_owned(),
        }
    }

    async fn plan(&self, name: &str) -> Result<Plan<'_>, Failure> {
        match name {
            "retry-saga" => sagas::retry(self).await,
            "turn-back-saga" => sagas::turn_back(self).await,
            "close-saga" => sagas::close(self).await,
            "cancel-order" => orders::cancel(self).await,
            "rebuild-history" => Ok(orders::rebuild_history(self)),
            "redrive" => messages::redrive(self).await,
            "requeue" => messages::requeue(self).await,
            "discard" => messages::discard(self).await,
            "refund" => payments::refund(self).await,
            "record-repayment" => payments::record_repayment(self).await,
            "reopen-payment" => payments::reopen(self).await,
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

pub(crate) async fn perform(visit: Visit, Path(name): Path<String>) -> Answer<Response> {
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
            Err(failure) => {
                if failure.exit == Exit::Unreachable {
                    let warning =
                        "The action may have taken effect. Sending this form again is safe.";
                    plan.warning = Some(warning.to_owned());
                }
                return Ok(plan.page(&name).failed(failure).into_response());
            }
        }
    }
}

pub(crate) fn number<T: FromStr>(text: &str, what: &str) -> Result<T, Failure> {
    let parsed = text.trim().parse();
    parsed.map_err(|_| Failure::usage(format!("{what} must be a whole number, not {text:?}")))
}
