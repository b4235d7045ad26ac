//! The orders, and one order with its sagas, money and stock.

use std::collections::BTreeMap;

use axum::extract::Path;
use futures::future::join_all;
use serde_json::{Value, json};
use tercet_client::{
    admin::OrderFilter,
    after_sale::WaitingFilter,
    call,
    failure::{Exit, Failure},
    remote::{PAGE_SIZE_MAX, Remote},
    stuck,
    timeline::history_cut,
    view::{OrderView, PaymentDetails, ReturnView, SagaView, state},
};
use tercet_contracts::{
    admin::v1::{AuditEntry, ListAuditEntriesRequest},
    inventory::v1::{GetReservationRequest, reservation},
    order::v1 as pb,
    payment::v1::{GetPaymentRequest, GetPaymentResponse},
};
use tercet_payment_model::SHOWN_CALLS_MAX;
use tercet_saga::Direction;
use tercet_service_kit::clock::{Clock as _, SystemClock};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{
    keep, optional,
    order_timeline::{Records, fetch_headers},
    saga_card,
};
use crate::{
    command::Command,
    page::{Answer, Page},
    visit::Visit,
    wording,
};

pub(crate) async fn list(visit: Visit) -> Answer {
    let mut command = Command::new("order list");
    let filter = visit.options::<OrderFilter>(&mut command)?;
    let (orders, next) = filter
        .list(&visit.remotes.order, 0, visit.get("page").to_owned())
        .await?;
    let data = json!({
        "states": OrderFilter::STATES,
        "orders": shown(orders),
        "next": visit.link_with("page", &next),
    });
    Ok(Page::new("orders.html", data).command(&command))
}

pub(crate) async fn waiting(visit: Visit) -> Answer {
    let mut command = Command::new("order waiting");
    let filter = visit.options::<WaitingFilter>(&mut command)?;
    let (orders, next) = filter
        .list(&visit.remotes.order, 0, visit.get("page").to_owned())
        .await?;
    let data = json!({
        "orders": shown(orders),
        "next": visit.link_with("page", &next),
    });
    Ok(Page::new("shipping.html", data).command(&command))
}

/// Shows what can be read, also if a participant is down.
pub(crate) async fn show(visit: Visit, Path(id): Path<String>) -> Answer {
    let order = OrderView::fetch(&visit.remotes.order, id.clone()).await?;
    let remotes = &visit.remotes;

    let get_saga = |id: String| async move { optional(remotes.order.saga(&id).await) };
    let (payment_id, mut failures) = (order.payment_id.clone(), Vec::new());
    let history = async {
        let request = pb::GetOrderHistoryRequest { order_id: id };
        let history = call!(
            remotes.order,
            order_history_service.get_order_history,
            request
        )
        .await;
        let events = keep(history, &mut failures).unwrap_or_default().events;
        (fetch_headers(&visit, &events, &mut failures).await, events)
    };
    let (sagas, (headers, events), payment, reservation, on_order, on_payment) = tokio::join!(
        join_all(saga_ids(&order).into_iter().map(get_saga)),
        history,
        call!(
            remotes.payment,
            payment_service.get_payment,
            GetPaymentRequest { payment_id }
        ),
        reservation_state(&visit, &order),
        audit_entries(&remotes.order, &order.order_id),
        audit_entries(&remotes.payment, &order.payment_id),
    );
    let sagas: Vec<_> = sagas
        .into_iter()
        .filter_map(|it| keep(it, &mut failures)?)
        .collect();
    failures.extend(history_cut(events.len()).map(|it| Failure::new(Exit::Failed, it)));
    let actions = [on_order, on_payment].map(|it| keep(it, &mut failures).unwrap_or_default());
    let payment = keep(optional(payment), &mut failures);
    let related = by_id(&visit, related_ids(&order), &mut failures).await;
    let records = Records {
        sagas: &sagas,
        events: &events,
        headers: &headers,
        calls: payment
            .iter()
            .flatten()
            .next()
            .map_or(&[], |it| &it.gateway_calls),
        actions: &actions.concat(),
    };
    let is_captured = payment.iter().all(|it| it.iter().any(has_captured));
    let is_running = is_running(&order, &related);
    let payment = payment.clone().map(|it| it.map(PaymentDetails::from));
    let data = json!({
        "notices": payment.iter().flatten().flat_map(|details| details.payment.notices()).collect::<Vec<_>>(),
        "order": wording::shown(&order),
        "orders": related,
        "is_live": is_changing(&order) || is_running,
        "is_running": is_running,
        "because": order.cancel_reason.as_ref().map(wording::because),
        "sagas": sagas.iter().rev().map(|whole| saga_card::of(&visit, whole, Some(records.calls))).collect::<Vec<_>>(),
        "remedies": sagas.iter().rev().filter_map(|whole| remedy(&whole.saga, is_captured)).collect::<Vec<_>>(),
        "timeline": records.rows(),
        "shown_calls": (records.calls.len() >= SHOWN_CALLS_MAX.into()).then_some(SHOWN_CALLS_MAX),
        "payment": payment.map(|it| json!({ "found": it })),
        "reservation": keep(reservation, &mut failures).map(|it| json!({ "found": it.map(reservation_name) })),
    });
    let command = Command::new("why").argument(&order.order_id);
    Ok(Page::new("order.html", data)
        .command(&command)
        .failures(failures))
}

/// The orders that a page refers to, read in one call. One that is archived or cannot be read is missing.
pub(super) async fn by_id(
    visit: &Visit,
    mut order_ids: Vec<String>,
    failures: &mut Vec<Failure>,
) -> BTreeMap<String, Value> {
    order_ids.retain(|id| !id.is_empty());
    order_ids.truncate(PAGE_SIZE_MAX.into());
    if order_ids.is_empty() {
        return BTreeMap::new();
    }
    let request = pb::SearchOrdersRequest {
        page_size: PAGE_SIZE_MAX.into(),
        order_ids,
        ..Default::default()
    };
    let page = call!(
        visit.remotes.order,
        order_report_service.search_orders,
        request
    )
    .await;
    let orders = keep(page, failures).unwrap_or_default().orders;
    let orders = orders.into_iter().map(OrderView::from);
    orders
        .map(|it| (it.order_id.clone(), wording::shown(&it)))
        .collect()
}

fn related_ids(order: &OrderView) -> Vec<String> {
    let replacements = order.replacement_order_ids.iter();
    replacements
        .chain([&order.replaces_order_id])
        .cloned()
        .collect()
}

fn saga_ids(order: &OrderView) -> Vec<String> {
    let returns = order.returns.iter().map(|taken| &taken.return_id);
    let all = [&order.saga_id]
        .into_iter()
        .chain(returns)
        .chain([&order.cancel_saga_id]);
    all.filter(|it| !it.is_empty()).cloned().collect()
}

fn has_captured(answer: &GetPaymentResponse) -> bool {
    answer.payment.iter().any(|it| it.captured_minor > 0)
}

/// Its last events reach the history after it has finished.
fn is_changing(order: &OrderView) -> bool {
    let changed = order
        .update_time
        .as_deref()
        .and_then(|it| OffsetDateTime::parse(it, &Rfc3339).ok());
    !order.has_ended() || changed.is_some_and(|it| SystemClock.now() - it < time::Duration::MINUTE)
}

/// Whether its saga, a return or a replacement has not ended.
fn is_running(order: &OrderView, related: &BTreeMap<String, Value>) -> bool {
    !order.has_ended()
        || order.returns.iter().any(ReturnView::is_pending)
        || related.values().any(|other| other["has_ended"] == false)
}

fn shown(orders: Vec<pb::Order>) -> Vec<Value> {
    let shown = |order| wording::shown(&OrderView::from(order));
    orders.into_iter().map(shown).collect()
}

/// `None` unless the saga is stuck.
fn remedy(saga: &SagaView, is_captured: bool) -> Option<Value> {
    let (id, reason) = (&saga.saga_id, &saga.stuck_reason);
    let step = (
        saga.step.as_str(),
        saga.direction == Direction::Backward.as_str(),
    );
    let remedy = || stuck::remedy_of_order(id, reason, step, is_captured);
    (!reason.is_empty()).then(|| json!({ "saga": saga, "remedy": remedy() }))
}

pub(crate) async fn fetch(visit: &Visit, id: &str) -> Result<OrderView, Failure> {
    OrderView::fetch(&visit.remotes.order, id.to_owned()).await
}

/// `None` if the order has no reservation.
pub(crate) async fn reservation_state(
    visit: &Visit,
    order: &OrderView,
) -> Result<Option<reservation::State>, Failure> {
    let request = GetReservationRequest {
        reservation_id: order.reservation_id.clone(),
    };
    let answer = optional(call!(visit.remotes.inventory, stock.get_reservation, request).await)?;
    Ok(answer.and_then(|it| Some(it.reservation?.state())))
}

pub(crate) fn reservation_name(reservation: reservation::State) -> String {
    state(reservation.as_str_name(), "STATE_")
}

async fn audit_entries(remote: &Remote, target: &str) -> Result<Vec<AuditEntry>, Failure> {
    let mut entries = Vec::<AuditEntry>::new();
    loop {
        let request = ListAuditEntriesRequest {
            target: target.to_owned(),
            page_size: PAGE_SIZE_MAX.into(),
            before_time: entries.last().and_then(|it| it.time),
            ..Default::default()
        };
        let page = call!(remote, admin.list_audit_entries, request).await?;
        let is_last = page.entries.len() < PAGE_SIZE_MAX.into();
        entries.extend(page.entries);
        if is_last {
            return Ok(entries);
        }
    }
}
