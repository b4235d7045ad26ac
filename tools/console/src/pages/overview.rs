//! The pages over all services: overview, search by id, audit log.

use axum::response::{IntoResponse as _, Redirect, Response};
use futures::{StreamExt as _, stream::FuturesUnordered};
use serde_json::json;
use tercet_client::{
    admin::{AuditLog, end_of_full_page},
    call,
    failure::{Exit, Failure},
    id_forms::{self, Id},
    references,
    service::Service,
    view::money,
};
use tercet_contracts::{
    admin::v1::{FindIdRequest, ListAuditEntriesRequest},
    order::v1::{GetLastHourRequest, SearchOrdersRequest},
};

use super::{keep, kept_money};
use crate::{
    command::Command,
    page::{Answer, Page},
    pictures::charts,
    visit::{Visit, encode},
};

pub(crate) async fn show(visit: Visit) -> Page {
    let last_hour = call!(
        visit.remotes.order,
        order_report_service.get_last_hour,
        GetLastHourRequest::default()
    );
    let ((overviews, mut failures), last_hour, kept) = tokio::join!(
        visit.remotes.overview(),
        last_hour,
        kept_money::orders(&visit)
    );
    let kept = keep(kept, &mut failures);
    let last_hour = keep(last_hour, &mut failures);
    let last_hour = last_hour.map(|it| {
        let sales = it.last_day.iter().map(|it| {
            json!({ "total": money(it.total_minor, &it.currency), "orders": it.order_count, "is_cut": it.is_cut })
        });
        json!({ "charts": charts::of(&it.minutes), "is_cut": it.is_cut, "sales": sales.collect::<Vec<_>>() })
    });
    let services = Service::ALL.map(|service| {
        let overview = overviews.iter().find(|it| it.service == service);
        json!({ "name": service, "overview": overview })
    });
    let data = json!({ "services": services, "last_hour": last_hour, "kept": kept });
    Page::new("overview.html", data)
        .restore_banner(&overviews)
        .command(&Command::new("overview"))
        .failures(failures)
}

/// Redirects to what has the text as its id, or else to the orders that it names.
pub(crate) async fn search(visit: Visit) -> Answer<Response> {
    let id = match id_forms::parse(visit.get("q")) {
        (Id::Uuid(id, _) | Id::Command(id), _) if !is_trace_id(visit.get("q")) => id.to_string(),
        (Id::Gateway(path), _) => path.rsplit('/').next().unwrap_or_default().to_owned(),
        (_, "") => return Err(Failure::usage("enter something to search for").into()),
        (_, text) => text.to_owned(),
    };
    let (text, mut failures) = (visit.get("q").trim(), Vec::new());
    let mut path = path_of_id(&visit, id, &mut failures).await;
    if path.is_none() {
        path = keep(path_of_orders(&visit, text).await, &mut failures).flatten();
    }
    // SKUs are usually in capitals.
    let capitals = text.to_ascii_uppercase();
    if path.is_none() && failures.is_empty() && capitals != text {
        path = path_of_id(&visit, capitals, &mut failures).await;
    }
    if let Some(path) = path {
        return Ok(Redirect::to(&path).into_response());
    }
    let page = Page::new("search.html", json!({})).command(&Command::new("why").argument(text));
    let unknown = || Failure::new(Exit::NotFound, "no service has this id");
    let first = failures.pop().unwrap_or_else(unknown);
    Ok(page.failed(first).failures(failures).into_response())
}

/// The page of the first service's find.
async fn path_of_id(visit: &Visit, id: String, failures: &mut Vec<Failure>) -> Option<String> {
    let request = &FindIdRequest { id };
    let remotes = visit.remotes.iter().map(|(_, remote)| remote);
    let mut answers = FuturesUnordered::new();
    for remote in remotes.collect::<Vec<_>>() {
        answers.push(async move { call!(remote, admin.find_id, request.clone()).await });
    }
    while let Some(answer) = answers.next().await {
        let Ok(found) = answer.map_err(|failure| failures.push(failure)) else {
            continue;
        };
        let prefix = match found.kind.as_str() {
            "ORDER" if is_shared_reference(visit, &request.id).await => {
                return Some(format!("/orders?search={}", encode(&request.id)));
            }
            "ORDER" => "/orders/",
            "PAYMENT" => "/payments/",
            "SKU" => "/stock?sku=",
            "DEAD_LETTER" => "/dead-letters/",
            "BULK_JOB" => "/bulk-jobs/",
            "QUARANTINED_EVENT" => "/quarantined-events#",
            _ => continue,
        };
        return Some(format!("{prefix}{}", encode(&found.id)));
    }
    None
}

/// The page of the one order that `text` names, or a list. A customer always leads to a list.
async fn path_of_orders(visit: &Visit, text: &str) -> Result<Option<String>, Failure> {
    let request = SearchOrdersRequest {
        page_size: 2,
        query: text.to_owned(),
        ..Default::default()
    };
    let page = call!(
        visit.remotes.order,
        order_report_service.search_orders,
        request
    )
    .await?;
    Ok(match page.orders.as_slice() {
        [] => None,
        [order] if order.customer_id.to_lowercase() != text.to_lowercase() => {
            Some(format!("/orders/{}", order.order_id))
        }
        _ => Some(format!("/orders?search={}", encode(text))),
    })
}

async fn is_shared_reference(visit: &Visit, text: &str) -> bool {
    let id = references::order_id_or_itself(&visit.remotes.order, text);
    id.await.is_err_and(|failure| failure.exit == Exit::Usage)
}

/// It would also parse as a UUID without hyphens.
fn is_trace_id(text: &str) -> bool {
    text.trim().len() == 32
}

pub(crate) async fn audit_log(visit: Visit) -> Answer {
    let mut command = Command::new("audit-log");
    let request = ListAuditEntriesRequest::from(visit.options::<AuditLog>(&mut command)?);
    let (entries, failures) = visit.remotes.audit_log(&request).await;
    let last = end_of_full_page(&request, &entries);
    let data =
        json!({ "entries": entries, "next": visit.link_with("before", last.unwrap_or_default()) });
    Ok(Page::new("audit_log.html", data)
        .command(&command)
        .failures(failures))
}
