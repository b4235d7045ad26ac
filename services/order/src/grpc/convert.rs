//! Orders and products: protobuf → app request, or all field violations.

use std::time::Duration;

use serde::{Serialize, de::DeserializeOwned};
use tercet_contracts::{IDEMPOTENCY_KEY, order::v1 as pb};
use tercet_grpc_status::FieldViolations;
use tercet_idempotency::Key;
use tercet_money::card::{check_no_secret, check_reference};
use tercet_order_model::pause::LOST_SAGA_METADATA;
use tercet_service_kit::{page_token, server::deadline};
use time::OffsetDateTime;
use tokio::time::Instant;
use tonic::{Request, Status, metadata::MetadataMap};

use super::{ownership, status};
use crate::{
    app::{CancelOrder, ListOrders, ListProducts},
    domain::{
        Adjustment, CustomerId, Draft, OrderId, OrderState, SagaId, Violation, customers_reference,
    },
    store::orders::Filter,
};

const PAGE_DEFAULT: u32 = 50;
const PAGE_MAX: u32 = 200;
/// The server ends a call after ten seconds, and so do many clients.
const WAIT_MAX: Duration = Duration::from_secs(8);
/// A wait ends so long before the call's deadline, because a timeout would hide that the order was placed.
const WAIT_MARGIN: Duration = Duration::from_millis(500);
pub(super) const PRODUCTS_FILTER: &str = "ListProducts";

/// Without a key, the draft is only validated. A request that cannot be placed has none either: its draft carries the
/// violation, so that it is reported together with all others.
pub(crate) fn place_order(request: Request<pb::PlaceOrderRequest>) -> (Draft, Option<Key>) {
    let key = idempotency_key(request.metadata());
    let request = request.into_inner();
    let lines = request.lines.into_iter();
    let mut draft = Draft {
        original: None,
        customer_id: request.customer_id,
        currency: request.currency,
        payment_method: request.payment_method,
        lines: lines.map(|line| (line.sku, line.quantity)).collect(),
        adjustments: request.adjustments.into_iter().map(adjustment).collect(),
        reference: request.reference,
        customer_present: request.customer_present,
        return_url: request.return_url,
        expected_total_minor: request.expected_total_minor,
        replaces_order_id: None,
        is_quote: request.validate_only,
        is_by_customer: ownership::is_customer(),
        rejected: Vec::new(),
    };
    if !request.replaces_order_id.is_empty() {
        let id = OrderId::parse(&request.replaces_order_id);
        draft.replaces_order_id = take(&mut draft.rejected, "replaces_order_id", id);
    }
    add_payment_customer(&mut draft, &request.payment_customer);
    let key = match key {
        _ if draft.is_quote => None,
        Ok(_) if !draft.rejected.is_empty() => None,
        // The key's row would have a hash of it, from which a card number is soon found.
        Ok(_) if check_no_secret(&draft.payment_method).is_err() => None,
        Ok(key) => Some(key),
        Err(violation) => {
            draft.rejected.push(violation);
            None
        }
    };
    (draft, key)
}

/// As `cus_…:pm_…`, so that both spellings are the same request.
fn add_payment_customer(draft: &mut Draft, customer: &str) {
    let rule = match &draft.payment_method {
        _ if customer.is_empty() => return,
        _ if !customer.starts_with("cus_") => "must be the card processor's id, cus_…",
        card if card.contains(':') => "must be empty if payment_method has a customer",
        card if card.is_empty() => return,
        card => return draft.payment_method = format!("{customer}:{card}"),
    };
    (draft.rejected).push(violation("payment_customer", rule.to_owned()));
}

fn adjustment(adjustment: pb::Adjustment) -> Adjustment {
    Adjustment {
        kind: adjustment.kind().as_str_name().replace("KIND_", ""),
        name: adjustment.name,
        amount_minor: adjustment.amount_minor,
        sku: adjustment.sku,
    }
}

pub(crate) fn cancel_order(
    request: Request<pb::CancelOrderRequest>,
) -> Result<CancelOrder, Status> {
    let key = idempotency_key(request.metadata());
    let order_id = parse_id(&request.into_inner().order_id);
    match (order_id, key) {
        (Ok(order_id), Ok(key)) => Ok(CancelOrder { order_id, key }),
        (order_id, key) => Err(status::invalid(
            key.err().into_iter().chain(order_id.err()).collect(),
        )),
    }
}

pub(super) fn lost_saga(metadata: &MetadataMap) -> Option<SagaId> {
    let text = metadata.get(LOST_SAGA_METADATA)?.to_str().ok()?;
    SagaId::parse(text).ok()
}

pub(crate) fn order_id(text: &str) -> Result<OrderId, Status> {
    parse_id(text).map_err(|violation| status::invalid(vec![violation]))
}

pub(crate) fn list_orders(request: &pb::ListOrdersRequest) -> Result<ListOrders, Status> {
    let mut violations = Vec::new();
    let customer_id = match request.customer_id.as_str() {
        "" => None,
        text => take(&mut violations, "customer_id", CustomerId::parse(text)),
    };
    let filter = filter(request, &mut violations);
    let page = page(
        &mut violations,
        &orders_filter(request),
        request.page_size,
        &request.page_token,
    );
    match page {
        Some((page_size, after)) if violations.is_empty() => Ok(ListOrders {
            filter,
            customer_id,
            after,
            page_size,
        }),
        _ => Err(status::invalid(violations)),
    }
}

fn filter(request: &pb::ListOrdersRequest, violations: &mut Vec<Violation>) -> Filter {
    let reference = request.reference.clone();
    take(violations, "reference", check_reference(&reference));
    let references = match reference.as_str() {
        "" => Vec::new(),
        // Also the orders that the customer has placed, whose reference has got a prefix.
        _ if ownership::is_customer() => vec![customers_reference(&reference), reference],
        _ => vec![reference],
    };
    let state = state(request.state);
    if state.is_none() && request.state != 0 {
        violations.push(violation("state", "must be a state of an order".to_owned()));
    }
    let times = [
        ("start_time", request.start_time),
        ("end_time", request.end_time),
    ];
    let [start, end] = times.map(|(field, time)| {
        let time = OffsetDateTime::try_from(time?).ok();
        let time = time.filter(|time| time.year() >= 1);
        take(
            violations,
            field,
            time.ok_or("must be in the years 1 to 9999"),
        )
    });
    if start.zip(end).is_some_and(|(start, end)| end < start) {
        let rule = "must not be before start_time";
        violations.push(violation("end_time", rule.to_owned()));
    }
    Filter {
        references,
        state,
        start,
        end,
        ..Filter::default()
    }
}

pub(crate) fn state(number: i32) -> Option<OrderState> {
    match pb::order::State::try_from(number).ok()? {
        pb::order::State::Pending => Some(OrderState::Pending),
        pb::order::State::Confirmed => Some(OrderState::Confirmed),
        pb::order::State::Cancelling => Some(OrderState::Cancelling),
        pb::order::State::Cancelled => Some(OrderState::Cancelled),
        pb::order::State::Unspecified => None,
    }
}

/// Until when the call waits for its order. `None` if it does not.
pub(super) fn wait<T>(call: &Request<T>, seconds: i32) -> Result<Option<Instant>, Status> {
    let negative = |_| {
        let rule = "must not be negative".to_owned();
        status::invalid(vec![violation("wait_seconds", rule)])
    };
    let wanted = Duration::from_secs(seconds.try_into().map_err(negative)?);
    let left = deadline::of(call).map_or(WAIT_MAX, |deadline| {
        deadline.remaining().saturating_sub(WAIT_MARGIN)
    });
    let wait = wanted.min(left).min(WAIT_MAX);
    Ok((!wait.is_zero()).then(|| Instant::now() + wait))
}

pub(crate) fn list_products(request: &pb::ListProductsRequest) -> Result<ListProducts, Status> {
    let mut violations = Vec::new();
    let page = page(
        &mut violations,
        PRODUCTS_FILTER,
        request.page_size,
        &request.page_token,
    );
    let (page_size, after) = page.ok_or_else(|| status::invalid(violations))?;
    Ok(ListProducts { after, page_size })
}

/// The size of the page and where it starts; `None` if either is invalid.
pub(crate) fn page<P: DeserializeOwned>(
    violations: &mut Vec<Violation>,
    filter: &str,
    size: i32,
    token: &str,
) -> Option<(u32, Option<P>)> {
    let size = take(
        violations,
        "page_size",
        page_token::size(size, PAGE_DEFAULT, PAGE_MAX),
    );
    let after = take(violations, "page_token", page_token::decode(filter, token));
    Some((size?, after?))
}

/// [`page`] for [`FieldViolations`].
pub(crate) fn page_of<P: DeserializeOwned>(
    violations: &mut FieldViolations,
    filter: &str,
    size: i32,
    token: &str,
) -> Option<(u32, Option<P>)> {
    let size = violations.take("page_size", page_token::size(size, PAGE_DEFAULT, PAGE_MAX));
    size.zip(violations.take("page_token", page_token::decode(filter, token)))
}

/// Empty on the last page.
pub(crate) fn next_page_token<P: Serialize>(filter: &str, next: Option<&P>) -> String {
    next.map(|position| page_token::encode(filter, position))
        .unwrap_or_default()
}

pub(crate) fn take<T, E: ToString>(
    violations: &mut Vec<Violation>,
    field: &str,
    parsed: Result<T, E>,
) -> Option<T> {
    parsed
        .map_err(|error| violations.push(violation(field, error.to_string())))
        .ok()
}

/// What a page token is bound to. Fields that are not set add nothing, so the tokens of earlier releases stay valid.
pub(super) fn orders_filter(request: &pb::ListOrdersRequest) -> String {
    let mut parts = vec![format!("ListOrders/{}", request.customer_id)];
    parts.extend(Some(request.reference.clone()).filter(|reference| !reference.is_empty()));
    let times = [request.start_time, request.end_time];
    let times = times.map(|time| time.map(|time| (time.seconds, time.nanos)));
    if request.state != 0 || times != [None; 2] {
        parts.push(format!("\n{} {times:?}", request.state));
    }
    parts.join("\n")
}

fn parse_id(text: &str) -> Result<OrderId, Violation> {
    OrderId::parse(text).map_err(|error| violation("order_id", error.to_string()))
}

pub(super) fn idempotency_key(metadata: &MetadataMap) -> Result<Key, Violation> {
    let invalid = |description: String| violation(IDEMPOTENCY_KEY, description);
    let mut values = metadata.get_all(IDEMPOTENCY_KEY).iter();
    let (Some(value), None) = (values.next(), values.next()) else {
        return Err(invalid(
            "must be set once in the call's metadata".to_owned(),
        ));
    };
    // Invalid UTF-8 becomes U+FFFD, which `parse` rejects because it is not ASCII.
    let text = String::from_utf8_lossy(value.as_bytes());
    Key::parse(&text).map_err(|error| invalid(error.to_string()))
}

fn violation(field: &str, description: String) -> Violation {
    Violation {
        field: field.to_owned(),
        description,
    }
}
