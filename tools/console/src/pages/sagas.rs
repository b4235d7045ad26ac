//! The stuck groups, the sagas that a filter selects, and one saga without its order.

use axum::{extract::Path, response::Redirect};
use serde_json::json;
use tercet_client::{
    admin::SagaFilter,
    call,
    remote::required,
    view::{InterventionView, SagaLogView, SagaView, StuckGroupView},
};
use tercet_contracts::saga::v1 as pb;

use super::views;
use crate::{
    command::Command,
    page::{Answer, Page},
    refusals::{close_refusal, compensate_refusal},
    visit::{Visit, encode},
};

pub(crate) async fn list(visit: Visit) -> Answer {
    let mut command = Command::new("saga list");
    let filter = match visit.options::<SagaFilter>(&mut command) {
        Ok(filter) => pb::SagaFilter::from(filter),
        // With its form, so that the mistake can be corrected.
        Err(failure) => return Ok(Page::new("sagas.html", json!({})).failed(failure)),
    };
    // Who has waited longest comes first.
    let oldest_first = filter.stuck_only || !filter.stuck_reason.is_empty();
    if oldest_first {
        command = command.flag("oldest-first");
    }
    let has_finished_only = filter.status() > pb::saga::Status::Compensating;
    let can_retry = filter != pb::SagaFilter::default() && !has_finished_only;
    let is_backward = filter.status() == pb::saga::Status::Compensating
        || filter.direction() == pb::Direction::Backward;
    let search = pb::SearchSagasRequest {
        page_size: 0,
        page_token: visit.get("page").to_owned(),
        filter: Some(filter),
        oldest_first,
    };
    let remote = &visit.remotes.order;
    let (page, stuck) = tokio::try_join!(
        call!(remote, sagas.search_sagas, search),
        call!(
            remote,
            sagas.list_stuck_groups,
            pb::ListStuckGroupsRequest {}
        ),
    )?;
    let data = json!({
        "groups": views::<StuckGroupView, _>(stuck.groups),
        "sagas": views::<SagaView, _>(page.sagas),
        "oldest_first": oldest_first,
        "can_retry": can_retry,
        "can_compensate": can_retry && !is_backward,
        "next": visit.link_with("page", &page.next_page_token),
    });
    Ok(Page::new("sagas.html", data).command(&command))
}

/// By its own id or its subject's.
pub(crate) async fn show(visit: Visit, Path(saga_id): Path<String>) -> Answer {
    let found = call!(
        visit.remotes.order,
        sagas.get_saga,
        pb::GetSagaRequest { saga_id }
    )
    .await?;
    let saga = SagaView::from(required(found.saga, "saga")?);
    let data = json!({
        "saga": saga,
        "is_live": saga.is_live(),
        "compensate_refusal": compensate_refusal(&saga),
        "close_refusal": close_refusal(&saga),
        "log": views::<SagaLogView, _>(found.log),
        "interventions": views::<InterventionView, _>(found.interventions),
    });
    Ok(Page::new("saga.html", data).command(&Command::new("saga show").argument(&saga.saga_id)))
}

pub(crate) async fn search(visit: Visit) -> Redirect {
    Redirect::to(&format!("/sagas/{}", encode(visit.get("q").trim())))
}
