//! Orders and products: protobuf → app request, or all field violations.

use serde::{Serialize, de::DeserializeOwned};
use tercet_contracts::{IDEMPOTENCY_KEY, current::order::v1 as pb};
use tercet_grpc_status::FieldViolations;
use tercet_idempotency::Key;
use tercet_order_model::pause::LOST_SAGA_METADATA;
use tercet_service_kit::page_token;
use tonic::{Request, Status, metadata::MetadataMap};

use super::{ownership, status};
use crate::layers::{
    app::{CancelOrder, ListOrders, ListProducts},
    domain::{Adjustment, CustomerId, Draft, OrderId, SagaId, Violation},
    store::orders::Filter,
};

const PAGE_DEFAULT: u32 = 50;
const PAGE_MAX: u32 = 200;
pub(super) const PRODUCTS_FILTER: &str = "ListProducts";

/// Without a key, the draft is only validated. A request that cannot be placed has none either: its draft carries the
/// violation, so that it is reported together with all others.
pub(crate) fn place_order(request: Request<pb::PlaceOrderRequest>) -> (Draft, Option<Key>) {
    let key = idempotency_key(request.metadata());
    let request = request.into_inner();
    let lines = request.lines.into_iter();
    let mut draft = Draft {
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
        Ok(_) if tercet_money::card::check_no_secret(&draft.payment_method).is_err() => None,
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
    let reference = tercet_money::card::check_reference(&request.reference);
    take(&mut violations, "reference", reference);
    let filter = orders_filter(request);
    let page = page(
        &mut violations,
        &filter,
        request.page_size,
        &request.page_token,
    );
    match page {
        Some((page_size, after)) if violations.is_empty() => Ok(ListOrders {
            filter: match request.reference.as_str() {
                "" => Filter::None,
                reference if ownership::is_customer() => {
                    Filter::ShopsOrCustomersReference(reference.to_owned())
                }
                reference => Filter::Reference(reference.to_owned()),
            },
            customer_id,
            after,
            page_size,
        }),
        _ => Err(status::invalid(violations)),
    }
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

pub(super) fn orders_filter(request: &pb::ListOrdersRequest) -> String {
    match request.reference.as_str() {
        "" => format!("ListOrders/{}", request.customer_id),
        reference => format!("ListOrders/{}\n{reference}", request.customer_id),
    }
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
