//! The stuck groups, the live versions, the sagas that a filter selects, and one saga without its order.

use axum::{extract::Path, response::Redirect};
use serde_json::{Value, json};
use tercet_client::{
    admin::SagaSearch,
    call,
    failure::Failure,
    id_forms::{self, Id},
    view::StuckGroupView,
};
use tercet_contracts::saga::v1 as pb;

use super::{saga_card, views};
use crate::{
    command::Command,
    page::{Answer, Page},
    refusals::{close_as_undone_refusal, has_order_reached_pivot},
    visit::Visit,
};

pub(crate) async fn list(visit: Visit) -> Page {
    match selection(&visit).await {
        Ok((data, command)) => Page::new("sagas.html", data).command(&command),
        // With its form, so that a mistake can be corrected.
        Err(failure) => Page::new("sagas.html", json!({})).failed(failure),
    }
}

async fn selection(visit: &Visit) -> Result<(Value, Command), Failure> {
    let mut command = Command::new("saga list");
    let search = visit.options::<SagaSearch>(&mut command)?;
    let filter = pb::SagaFilter::from(search.filter.clone());
    // Who has waited longest comes first.
    let oldest_first = filter.stuck_only || !filter.stuck_reason.is_empty();
    if oldest_first {
        command = command.flag("oldest-first");
    }
    let status = pb::saga::Status::try_from(filter.status).unwrap_or_default();
    let has_finished_only = status > pb::saga::Status::Compensating;
    let can_retry =
        filter != pb::SagaFilter::default() && !has_finished_only && search.fits_a_bulk_job();
    let is_backward =
        status == pb::saga::Status::Compensating || filter.direction() == pb::Direction::Backward;
    let remote = &visit.remotes.order;
    let ((sagas, next), stuck, versions) = tokio::try_join!(
        remote.search_sagas(&search, oldest_first, 0, visit.get("page").to_owned()),
        call!(
            remote,
            saga_admin_service.list_stuck_groups,
            pb::ListStuckGroupsRequest::default()
        ),
        remote.live_versions(),
    )?;
    // Bulk jobs are only for orders. Of the sagas on other pages, only the filter's step is known.
    let is_whole_list = next.is_empty() && visit.get("page").is_empty();
    let all_reached_pivot = has_order_reached_pivot(&filter.step)
        || is_whole_list && sagas.iter().all(|saga| has_order_reached_pivot(&saga.step));
    let data = json!({
        "groups": views::<StuckGroupView, _>(stuck.groups),
        "versions": versions,
        "sagas": sagas,
        "oldest_first": oldest_first,
        "can_retry": can_retry,
        "can_compensate": can_retry && !is_backward && !all_reached_pivot,
        "next": visit.link_with("page", &next),
    });
    Ok((data, command))
}

/// By its own id or its subject's.
pub(crate) async fn show(visit: Visit, Path(id): Path<String>) -> Answer {
    let whole = visit.remotes.order.saga(&id).await?;
    let data = json!({
        "entry": saga_card::of(&visit, &whole, None),
        "sentence": whole.sentence,
        "advice": whole.advice,
        "data": whole.data.as_ref().and_then(saga_card::indented),
        "is_live": whole.saga.is_live(),
        "is_running": whole.saga.is_live(),
        "undone_refusal": close_as_undone_refusal(&whole).filter(|_| !visit.is_order(&whole.saga)),
        "log": whole.log,
        "interventions": whole.interventions,
    });
    let command = Command::new("saga show").argument(&whole.saga.saga_id);
    Ok(Page::new("saga.html", data).command(&command))
}

pub(crate) async fn search(visit: Visit) -> Answer<Redirect> {
    match id_forms::parse(visit.get("q")).0 {
        Id::Uuid(id, _) | Id::Command(id) => Ok(Redirect::to(&format!("/sagas/{id}"))),
        Id::Gateway(_) | Id::Key => {
            Err(Failure::usage("enter the id of a saga, of its subject or of a command").into())
        }
    }
}
