//! Messages that wait for an operator: dead letters, quarantined events and failed webhooks.

use axum::extract::Path;
use serde_json::json;
use tercet_client::{
    call,
    failure::{Exit, Failure},
    remote::Remote,
    view::{DeadLetterView, DeliveryView, WholeDeadLetterView, timestamp},
};
use tercet_contracts::{
    admin::v1 as admin, inbox::v1 as pb, order::v1::ListFailedDeliveriesRequest,
};

use super::views;
use crate::{
    command::Command,
    page::{Answer, Page},
    visit::Visit,
};

pub(crate) async fn dead_letters(visit: Visit) -> Answer {
    let include_redriven = !visit.get("all").is_empty();
    let request = pb::ListDeadLettersRequest {
        page_size: 0,
        page_token: visit.get("page").to_owned(),
        include_redriven,
    };
    let page = call!(visit.remotes.order, inbox.list_dead_letters, request).await?;
    let data = json!({
        "letters": views::<DeadLetterView, _>(page.dead_letters),
        "next": visit.link_with("page", &page.next_page_token),
    });
    let command = Command::new(if include_redriven {
        "inbox list --all"
    } else {
        "inbox list"
    });
    Ok(Page::new("dead_letters.html", data).command(&command))
}

pub(crate) async fn dead_letter(visit: Visit, Path(id): Path<String>) -> Answer {
    let data = json!({ "letter": fetch_dead_letter(&visit, &id).await? });
    Ok(Page::new("dead_letter.html", data).command(&Command::new("inbox show").argument(&id)))
}

pub(crate) async fn fetch_dead_letter(
    visit: &Visit,
    id: &str,
) -> Result<WholeDeadLetterView, Failure> {
    let number = id
        .parse()
        .map_err(|_| Failure::usage("the id of a dead letter is a number"))?;
    let request = pb::GetDeadLetterRequest {
        dead_letter_id: number,
    };
    let answer = call!(visit.remotes.order, inbox.get_dead_letter, request).await?;
    answer
        .try_into()
        .map_err(|why| Failure::new(Exit::Failed, why))
}

pub(crate) async fn quarantined_events(visit: Visit) -> Page {
    let (events, failures) = visit
        .remotes
        .ask_all(|service, remote| async move {
            let view = |it: admin::QuarantinedEvent| {
                json!({
                    "service": service, "event_id": it.event_id, "event_type": it.event_type,
                    "aggregate_id": it.aggregate_id, "last_error": it.last_error,
                    "waiting": it.waiting_count, "quarantine_time": timestamp(it.quarantine_time),
                })
            };
            Ok(fetch_quarantined(remote)
                .await?
                .into_iter()
                .map(view)
                .collect())
        })
        .await;
    let page = Page::new("quarantined_events.html", json!({ "events": events }));
    page.command(&Command::new("outbox list"))
        .failures(failures)
}

pub(crate) async fn fetch_quarantined(
    remote: &Remote,
) -> Result<Vec<admin::QuarantinedEvent>, Failure> {
    let request = admin::ListQuarantinedEventsRequest {};
    Ok(call!(remote, admin.list_quarantined_events, request)
        .await?
        .events)
}

pub(crate) async fn webhooks(visit: Visit) -> Answer {
    let page_token = visit.get("page").to_owned();
    let request = ListFailedDeliveriesRequest {
        page_token,
        ..Default::default()
    };
    let page = call!(
        visit.remotes.order,
        webhooks.list_failed_deliveries,
        request
    )
    .await?;
    let data = json!({
        "deliveries": views::<DeliveryView, _>(page.deliveries),
        "next": visit.link_with("page", &page.next_page_token),
    });
    Ok(Page::new("webhooks.html", data).command(&Command::new("webhook list")))
}
