//! Redrive or discard a dead letter; requeue or discard a quarantined event; send webhooks again.

use tercet_client::{
    call,
    failure::{Exit, Failure},
    remote::Remote,
    service::{self, Service},
    view::DeadLetterView,
};
use tercet_contracts::{
    admin::v1 as admin,
    inbox::v1::{DiscardDeadLetterRequest, RedriveDeadLetterRequest},
    order::v1::ResendDeliveriesRequest,
};

use super::{Form, Plan, plan::Target};
use crate::{command::Command, pages::messages};

pub(super) async fn redrive<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let letter = messages::fetch_dead_letter(form.visit, form.id)
        .await?
        .letter;
    let request = RedriveDeadLetterRequest {
        dead_letter_id: letter.dead_letter_id,
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call =
        async move { call!(form.visit.remotes.order, inbox.redrive_dead_letter, request).await };
    let effect = "Handles the message again. It keeps its id, so it takes effect at most once.";
    Ok(plan_for(
        form,
        letter,
        ("Redrive the dead letter", effect),
        "inbox redrive",
        call,
    ))
}

pub(super) async fn discard_letter<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let letter = messages::fetch_dead_letter(form.visit, form.id)
        .await?
        .letter;
    let request = DiscardDeadLetterRequest {
        dead_letter_id: letter.dead_letter_id,
        actor: form.actor.clone(),
        reason: form.reason.clone(),
    };
    let call =
        async move { call!(form.visit.remotes.order, inbox.discard_dead_letter, request).await };
    let effect =
        "Gives the message up, which ends its alert. It has no effect, and its content stays.";
    Ok(plan_for(
        form,
        letter,
        ("Discard the dead letter", effect),
        "inbox discard",
        call,
    ))
}

fn plan_for<'a, T>(
    form: &'a Form<'a>,
    letter: DeadLetterView,
    (title, effect): (&'static str, &str),
    command: &'static str,
    call: impl Future<Output = Result<T, Failure>> + Send + 'a,
) -> Plan<'a> {
    let id = letter.dead_letter_id.to_string();
    let place = (
        Target::Logged(&form.visit.remotes.order, id.clone()),
        format!("/dead-letters/{id}"),
    );
    Plan {
        effect: effect.to_owned(),
        refusal: letter
            .redrive_time
            .is_some()
            .then_some("It was redriven or discarded already."),
        facts: vec![
            ("Dead letter", id),
            ("Type", letter.message_type),
            ("Error", letter.error),
        ],
        ..Plan::new(title, Command::new(command).argument(form.id), place, call)
    }
}

pub(super) async fn requeue<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, facts, figures) = fetch(form).await?;
    let (event_id, actor, reason) = (form.id.to_owned(), form.actor.clone(), form.reason.clone());
    let request = admin::RequeueEventRequest {
        event_id,
        actor,
        reason,
    };
    let call = async move { call!(remote, admin.requeue_event, request).await };
    let command = Command::new("outbox requeue").argument(form.id);
    Ok(Plan {
        effect: "Publishes the event again, then the events that wait for it. Remove the cause of the error first.".into(),
        facts,
        figures,
        ..Plan::new("Requeue the event", command, (Target::Logged(remote, form.id.to_owned()), "/quarantined-events".into()), call)
    })
}

pub(super) async fn discard<'a>(form: &'a Form<'a>) -> Result<Plan<'a>, Failure> {
    let (remote, facts, figures) = fetch(form).await?;
    let (event_id, actor, reason) = (form.id.to_owned(), form.actor.clone(), form.reason.clone());
    let request = admin::DiscardEventRequest {
        event_id,
        actor,
        reason,
    };
    let call = async move { call!(remote, admin.discard_event, request).await };
    let command = Command::new("outbox discard").argument(form.id);
    Ok(Plan {
        effect: "Publishes EventDiscarded with your reason in its place, then the events that wait for it.".into(),
        facts,
        figures,
        warning: Some("Consumers never get this event. A saga still gets its outcome, from the participant.".into()),
        confirmation: Some("discard".into()),
        ..Plan::new("Discard the event", command, (Target::Logged(remote, form.id.to_owned()), "/quarantined-events".into()), call)
    })
}

type Facts = Vec<(&'static str, String)>;

/// The form's value is the service that has the event. Also returns its facts and its figures.
async fn fetch<'a>(form: &'a Form<'a>) -> Result<(&'a Remote, Facts, Facts), Failure> {
    let service = Service::named(form.value).ok_or_else(|| {
        Failure::usage(format!("the service must be one of {}", service::names()))
    })?;
    let remote = &form.visit.remotes[service];
    let event = messages::fetch_quarantined(remote)
        .await?
        .into_iter()
        .find(|it| it.event_id == form.id);
    let gone =
        "this event is not quarantined: the audit log shows whether it was requeued or discarded";
    let event = event.ok_or_else(|| Failure::new(Exit::NotFound, gone))?;
    let facts = vec![
        ("Event", event.event_id),
        ("Type", event.event_type),
        (
            "Outbox",
            format!("{service}-service, topic {}", event.topic),
        ),
        ("Error", event.last_error),
    ];
    Ok((
        remote,
        facts,
        vec![("Waiting events", event.waiting_count.to_string())],
    ))
}

pub(super) fn resend<'a>(form: &'a Form<'a>) -> Plan<'a> {
    let request = ResendDeliveriesRequest {
        endpoint: form.id.to_owned(),
        actor: form.actor.clone(),
        reason: form.reason.clone(),
        ..Default::default()
    };
    let call = async move {
        call!(
            form.visit.remotes.order,
            webhooks.resend_deliveries,
            request
        )
        .await
    };
    let command = Command::new("webhook resend").argument(form.id);
    Plan {
        effect:
            "Sends all failed deliveries of the endpoint now, and retries them for three more days."
                .into(),
        facts: vec![("Endpoint", form.id.to_owned())],
        ..Plan::new(
            "Send again",
            command,
            (
                Target::Logged(&form.visit.remotes.order, form.id.to_lowercase()),
                "/webhooks".into(),
            ),
            call,
        )
    }
}
