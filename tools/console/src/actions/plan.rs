//! The parts of every action: its form, and the plan that the operator confirms.

use futures::{FutureExt as _, future::BoxFuture};
use serde_json::{Value, json};
use tercet_client::{
    call,
    failure::{Exit, Failure},
    remote::Remote,
    view::{AuditEntryView, action_name, clock},
};
use tercet_contracts::admin::v1::ListAuditEntriesRequest;
use tercet_service_kit::clock::{Clock as _, SystemClock};
use uuid::Uuid;

use super::{Outcome, correction};
use crate::{command::Command, page::Page, visit::Visit, wording};

/// An action as the operator sees it, and its call.
pub(super) struct Plan<'a> {
    /// Also the text of its button.
    pub title: &'static str,
    pub effect: String,
    /// The decision rests on them: if one changes before the confirmation, nothing is done.
    pub facts: Vec<(&'static str, String)>,
    /// Figures that change by themselves, and on which the effect does not depend.
    pub figures: Vec<(&'static str, String)>,
    /// Checked like the facts, and not shown.
    pub state: String,
    pub warning: Option<String>,
    /// After a call without an answer.
    pub doubt: Option<&'static str>,
    /// Why the service would refuse it.
    pub refusal: Option<&'static str>,
    /// The text that the operator must type, for an action that cannot be undone.
    pub confirmation: Option<String>,
    /// Packing and shipping are routine, and need no explanation.
    pub needs_reason: bool,
    /// The service has refused it because of a restore, so the form offers to override that.
    pub needs_override: bool,
    /// Of a cancel: the lines that can be named as unsellable.
    pub lines: Value,
    pub command: Command,
    /// The page that shows the result.
    pub back: String,
    pub target: Target<'a>,
    /// The latest entry of the target.
    pub latest: Option<AuditEntryView>,
    /// Does nothing until it is awaited.
    pub call: BoxFuture<'a, Result<Outcome, Failure>>,
}

/// What an action changes.
pub(super) enum Target<'a> {
    /// This service writes an entry with this id to its audit log, if the action changes anything.
    Logged(&'a Remote, String),
    /// A saga, whose orchestrator may have no audit log, and checks the saga's version instead.
    Versioned,
}

impl Target<'_> {
    pub(super) async fn latest_entry(&self) -> Result<Option<AuditEntryView>, Failure> {
        let Self::Logged(remote, id) = self else {
            return Ok(None);
        };
        let request = ListAuditEntriesRequest {
            page_size: 1,
            target: id.clone(),
            ..Default::default()
        };
        let entries = call!(remote, admin.list_audit_entries, request)
            .await?
            .entries;
        Ok(entries.into_iter().next().map(AuditEntryView::from))
    }
}

impl<'a> Plan<'a> {
    /// For an action that is done when its call returns.
    pub(super) fn new<T>(
        title: &'static str,
        command: Command,
        (target, back): (Target<'a>, String),
        call: impl Future<Output = Result<T, Failure>> + Send + 'a,
    ) -> Self {
        Self::followed(
            title,
            command,
            (target, back),
            call.map(|answer| answer.map(|_| Outcome::Done)),
        )
    }

    /// For an action that goes on after its call.
    pub(super) fn followed(
        title: &'static str,
        command: Command,
        (target, back): (Target<'a>, String),
        call: impl Future<Output = Result<Outcome, Failure>> + Send + 'a,
    ) -> Self {
        Self {
            title,
            effect: String::new(),
            facts: Vec::new(),
            figures: Vec::new(),
            state: String::new(),
            warning: None,
            doubt: None,
            refusal: None,
            confirmation: None,
            needs_reason: true,
            needs_override: false,
            lines: Value::Null,
            command,
            back,
            target,
            latest: None,
            call: call.boxed(),
        }
    }

    /// A digest of all that the preview shows, but its figures.
    pub(super) fn seen(&self) -> String {
        let latest = self.latest.as_ref().map(|entry| &entry.time);
        let shown = json!([
            self.title,
            self.effect,
            self.facts,
            self.state,
            self.warning,
            self.refusal,
            self.back,
            latest
        ]);
        Uuid::new_v5(&Uuid::nil(), shown.to_string().as_bytes()).to_string()
    }

    pub(super) fn page(&self, visit: &Visit, name: &str) -> Page {
        let latest = self.latest.iter().map(|entry| {
            let (action, time) = (
                wording::words(&action_name(&entry.action)),
                clock(entry.time.as_deref()),
            );
            (
                "Latest action",
                format!("{action}, by {}, {time}", entry.actor),
            )
        });
        let facts = self
            .facts
            .iter()
            .chain(&self.figures)
            .cloned()
            .chain(latest);
        let data = json!({
            "action": name, "title": self.title, "effect": self.effect, "facts": facts.collect::<Vec<_>>(),
            "warning": self.warning, "doubt": self.doubt, "refusal": self.refusal, "seen": self.seen(),
            "confirmation": self.confirmation, "back": self.back, "needs_reason": self.needs_reason,
            "needs_override": self.needs_override, "lines": self.lines, "typed": correction::fields(visit, name),
        });
        Page::new("action.html", data).command(&self.command.clone().option("reason", "WHY"))
    }

    /// Makes the call if the form is complete, and is of this plan.
    pub(super) async fn run(&mut self, form: &Form<'_>) -> Result<Outcome, Failure> {
        self.check(form)?;
        let outcome = (&mut self.call).await?;
        if matches!(self.target, Target::Versioned) {
            return Ok(outcome);
        }
        let time = |entry: Option<&AuditEntryView>| entry.and_then(|entry| entry.time.clone());
        Ok(match self.target.latest_entry().await {
            Ok(latest) if time(latest.as_ref()) == time(self.latest.as_ref()) => {
                Outcome::AlreadyDone
            }
            _ => outcome,
        })
    }

    fn check(&self, form: &Form<'_>) -> Result<(), Failure> {
        let typed = form.visit.get("confirmation").trim();
        if self.needs_reason && form.reason.is_empty() {
            Err(Failure::usage("nothing was done: enter a reason"))
        } else if form.actor.is_empty() {
            Err(Failure::usage("nothing was done: enter your name"))
        } else if self
            .confirmation
            .as_ref()
            .is_some_and(|expected| expected != typed)
        {
            Err(Failure::usage(
                "nothing was done: the confirmation does not match",
            ))
        } else if self.seen() != form.visit.get("seen") {
            let what = "it has changed since you looked, so this request did nothing: check below whether you or a colleague have done it already";
            Err(Failure::new(Exit::Refused, what))
        } else {
            Ok(())
        }
    }
}

/// The fields that all actions share.
pub(super) struct Form<'a> {
    pub visit: &'a Visit,
    pub id: &'a str,
    /// An amount, a count or a choice, if the action has one.
    pub value: &'a str,
    pub actor: String,
    pub reason: String,
    /// The idempotency key. Equal previews have the same, so two that are confirmed at once have one effect.
    pub key: String,
}

impl<'a> Form<'a> {
    pub(super) fn of(visit: &'a Visit) -> Self {
        let field = |name| visit.get(name).trim();
        // With the day, because a preview reads the same again once the audit log's entries are archived.
        let of_today = format!("{} {}", field("seen"), SystemClock.now().date());
        let digest = Uuid::new_v5(&Uuid::nil(), of_today.as_bytes());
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
            // payment-service takes an id of version 5 for that of a return.
            key: uuid::Builder::from_random_bytes(digest.into_bytes())
                .into_uuid()
                .to_string(),
        }
    }
}
