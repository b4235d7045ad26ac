//! Payment intents: create, retrieve, list, search, cancel.

use axum::{
    extract::{Path, State},
    http::HeaderMap,
};
use serde_json::json;
use uuid::Uuid;

use super::{
    account,
    app::{self, App},
    disputes,
    request::{Params, PostRequest, QueryParams},
    response::{ApiResponse, HandlerResult},
};
use crate::{
    cards,
    model::{Charge, Event, Intent, IntentStatus},
    store::Tables,
};

pub(crate) async fn create(
    State(app): State<App>,
    headers: HeaderMap,
    mut request: PostRequest,
) -> HandlerResult {
    let intent = parse_create(&headers, std::mem::take(&mut request.params))?;
    app.run(request, |app, request, _key_lock| async move {
        let created = app.store.write(move |tables| {
            let now = app::now_seconds();
            if let Some(response) = request.stored_response(tables, now)? {
                return Ok(response);
            }
            let response = if create_fails(tables, &intent)? {
                ApiResponse::server_error()
            } else {
                ApiResponse::ok(intent.render())
            };
            tables.put_intent(&intent)?;
            request.store_response(tables, response, now)
        });
        Ok(created.await?)
    })
    .await
}

fn create_fails(tables: &Tables<'_>, intent: &Intent) -> Result<bool, redb::Error> {
    let card = intent.card.as_deref().and_then(cards::find);
    let failing = card.map_or(0, |card| card.failing_creates);
    let payment = intent.metadata.get("payment_id").filter(|_| failing > 0);
    payment.map_or(Ok(false), |payment| {
        Ok(tables.intents_of_payment(payment)?.len() < failing)
    })
}

fn parse_create(headers: &HeaderMap, mut params: Params) -> Result<Intent, ApiResponse> {
    let amount = params.take_amount()?;
    let amount = amount.ok_or_else(|| ApiResponse::missing("amount"))?;
    let currency = params.require("currency")?.to_ascii_lowercase();
    account::check_charge(headers, amount, &currency)?;
    let payment_method = params.take("payment_method");
    let customer = params.take("customer");
    if let Some(id) = customer.as_ref().filter(|id| !id.starts_with("cus_")) {
        let message = format!("No such customer: '{id}'");
        return Err(ApiResponse::invalid(
            "resource_missing",
            "customer",
            &message,
        ));
    }
    if let Some(token) = &payment_method {
        check_card(token, customer.as_deref())?;
    }
    if params.take("off_session").is_some() {
        let message = "A create accepts off_session only with confirm=true.";
        return Err(ApiResponse::refused("off_session", message));
    }
    let is_manual = match params.take("capture_method").as_deref() {
        None | Some("automatic") => false,
        Some("manual") => true,
        Some(_) => {
            let message = "This simulator supports only automatic and manual.";
            return Err(ApiResponse::invalid(
                "parameter_invalid",
                "capture_method",
                message,
            ));
        }
    };
    let metadata = params.take_metadata();
    reject_unsupported_values(&mut params)?;
    params.finish()?;
    Ok(Intent {
        id: format!("pi_{}", Uuid::now_v7().simple()),
        amount,
        currency,
        status: if payment_method.is_some() {
            IntentStatus::RequiresConfirmation
        } else {
            IntentStatus::RequiresPaymentMethod
        },
        card: payment_method.clone(),
        payment_method,
        customer,
        off_session: false,
        allowed_type: None,
        metadata,
        charge: None,
        last_decline: None,
        created: app::now_seconds(),
        canceled_at: None,
        confirm_calls: 0,
        refund_calls: 0,
        released: false,
        is_manual,
        capture_calls: 0,
        redirect: None,
    })
}

/// Parameters of Stripe for which the simulator supports only one value.
fn reject_unsupported_values(params: &mut Params) -> Result<(), ApiResponse> {
    for (name, supported) in [
        ("confirm", "false"),
        ("payment_method_types[]", "card"),
        // The form that Stripe's own libraries use.
        ("payment_method_types[0]", "card"),
    ] {
        if params.take(name).is_some_and(|value| value != supported) {
            let message = format!("This simulator supports only {name}={supported}.");
            return Err(ApiResponse::invalid("parameter_invalid", name, &message));
        }
    }
    params.take("description");
    Ok(())
}

/// The card must exist, and a saved one is only for an intent of its customer.
pub(super) fn check_card(token: &str, customer: Option<&str>) -> Result<(), ApiResponse> {
    if cards::find(token).is_none() {
        let message = format!("No such PaymentMethod: '{token}'");
        return Err(ApiResponse::invalid(
            "resource_missing",
            "payment_method",
            &message,
        ));
    }
    let message = match (cards::owner(token), customer) {
        (Some(owner), None) => {
            format!(
                "The PaymentMethod {token} belongs to the Customer {owner}. Send it as `customer`."
            )
        }
        (Some(owner), Some(customer)) if owner != customer => {
            format!("The PaymentMethod {token} does not belong to the Customer {customer}.")
        }
        _ => return Ok(()),
    };
    Err(ApiResponse::refused("payment_method", &message))
}

pub(crate) async fn retrieve(
    State(app): State<App>,
    Path(id): Path<String>,
    _: QueryParams,
) -> HandlerResult {
    let intent = app.store.read()?.intent(&id)?;
    let intent = intent.ok_or_else(|| ApiResponse::not_found("payment_intent", &id))?;
    Ok(ApiResponse::ok(intent.render()))
}

pub(crate) async fn list(
    State(app): State<App>,
    QueryParams(mut params): QueryParams,
) -> HandlerResult {
    let (limit, created) = (params.take_limit()?, params.take_created()?);
    let after = params.take("starting_after");
    params.finish()?;
    let records = app.store.read()?;
    let is_wanted = |intent: &Intent| created.contains(&intent.created);
    let intents = records.intents(after.as_deref(), limit.saturating_add(1), is_wanted)?;
    let intents = intents.iter().map(Intent::render);
    Ok(ApiResponse::list("/v1/payment_intents", intents, limit))
}

/// Supports one query of Stripe's search language: `metadata['payment_id']:'…'`. Unlike Stripe's, this
/// index is always up to date.
pub(crate) async fn search(
    State(app): State<App>,
    QueryParams(mut params): QueryParams,
) -> HandlerResult {
    let query = params.require("query")?;
    params.take_limit()?;
    params.finish()?;
    let payment = searched_payment(&query).ok_or_else(|| {
        let message = "This simulator searches only by metadata['payment_id']:'…'.";
        ApiResponse::invalid("parameter_invalid", "query", message)
    })?;
    let intents = app.store.read()?.intents_of_payment(payment)?;
    Ok(ApiResponse::ok(json!({
        "object": "search_result",
        "url": "/v1/payment_intents/search",
        "has_more": false,
        "next_page": null,
        "data": intents.iter().map(Intent::render).collect::<Vec<_>>(),
    })))
}

fn searched_payment(query: &str) -> Option<&str> {
    ['\'', '"'].into_iter().find_map(|quote| {
        let rest = query
            .trim()
            .strip_prefix(&*format!("metadata[{quote}payment_id{quote}]:"))?;
        rest.strip_prefix(quote)?
            .strip_suffix(quote)
            .filter(|id| !id.contains(quote))
    })
}

pub(crate) async fn cancel(
    State(app): State<App>,
    Path(id): Path<String>,
    mut request: PostRequest,
) -> HandlerResult {
    request.params.take("cancellation_reason");
    std::mem::take(&mut request.params).finish()?;
    app.run(request, |app, request, _key_lock| async move {
        let cancelled = app.store.write(move |tables| {
            let now = app::now_seconds();
            if let Some(response) = request.stored_response(tables, now)? {
                return Ok(response);
            }
            let Some(mut intent) = tables.intent(&id)? else {
                return Ok(ApiResponse::not_found("payment_intent", &id));
            };
            let before = intent.status;
            let response = match intent.cancel(now) {
                Ok(()) => ApiResponse::ok(intent.render()),
                Err(_) => ApiResponse::unexpected_state("cancel", &intent),
            };
            let card = intent.card.as_deref().and_then(cards::find);
            if card.is_none_or(|card| card.keeps_cancel) {
                announce(tables, before, &intent, request.key.as_deref())?;
                tables.put_intent(&intent)?;
            }
            request.store_response(tables, response, now)
        });
        let response = cancelled.await;
        app.changes.send_replace(());
        Ok(response?)
    })
    .await
}

pub(super) fn new_charge(key: Option<&str>) -> Charge {
    Charge {
        id: format!("ch_{}", Uuid::now_v7().simple()),
        idempotency_key: key.map(str::to_owned),
        created: app::now_seconds(),
    }
}

/// Stores what follows from a change of the intent's status: its event, and the dispute of a card that has one.
pub(super) fn announce(
    tables: &mut Tables<'_>,
    before: IntentStatus,
    intent: &Intent,
    key: Option<&str>,
) -> Result<(), redb::Error> {
    let event = |kind| Event::new(kind, intent.render(), app::now_ms()).of_request(key);
    match intent.status {
        status if status == before => Ok(()),
        IntentStatus::Succeeded => {
            tables.list_event(&event("payment_intent.succeeded"))?;
            let card = intent.card.as_deref().and_then(cards::find);
            if card.is_some_and(|it| it.on_confirm == cards::OnConfirm::CaptureThenDispute) {
                disputes::save(tables, intent, disputes::Change::OPEN)?;
            }
            Ok(())
        }
        _ if !intent.is_manual => Ok(()),
        IntentStatus::RequiresCapture => {
            tables.put_event(&event("payment_intent.amount_capturable_updated"))
        }
        IntentStatus::RequiresPaymentMethod => {
            tables.put_event(&event("payment_intent.payment_failed"))
        }
        IntentStatus::Canceled => tables.put_event(&event("payment_intent.canceled")),
        IntentStatus::RequiresConfirmation | IntentStatus::RequiresAction => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_accepts_both_quotes_and_rejects_other_queries() {
        assert_eq!(
            searched_payment("metadata['payment_id']:'a-1'"),
            Some("a-1")
        );
        assert_eq!(
            searched_payment(r#"metadata["payment_id"]:"a-1""#),
            Some("a-1")
        );
        assert_eq!(
            searched_payment("metadata['payment_id']:'a' OR status:'x'"),
            None
        );
        assert_eq!(searched_payment("status:'succeeded'"), None);
    }
}
