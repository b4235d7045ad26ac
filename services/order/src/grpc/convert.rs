//! Orders and products: protobuf → app request, or all field violations; app response → protobuf.

use serde::{Serialize, de::DeserializeOwned};
use tercet_contracts::{IDEMPOTENCY_KEY, order::v1 as pb};
use tercet_grpc_status::FieldViolations;
use tercet_idempotency::Key;
use tercet_service_kit::page_token;
use tonic::{Request, Status, metadata::MetadataMap};

use super::status;
use crate::{
    app::{
        CancelOrder, ListOrders, ListProducts, OrderPage, PlaceOrder, Placed, ProductPage, Snapshot,
    },
    domain::{
        CancelReason, CustomerId, Draft, NewOrder, OrderId, OrderState, PricedLine, Product,
        Violation,
    },
};

const PAGE_DEFAULT: u32 = 50;
const PAGE_MAX: u32 = 200;
const PRODUCTS_FILTER: &str = "ListProducts";

pub(crate) fn place_order(request: Request<pb::PlaceOrderRequest>) -> PlaceOrder {
    let key = idempotency_key(request.metadata());
    let request = request.into_inner();
    let mut draft = Draft {
        customer_id: request.customer_id,
        currency: request.currency,
        payment_method: request.payment_method,
        lines: request
            .lines
            .into_iter()
            .map(|line| (line.sku, line.quantity))
            .collect(),
        rejected: Vec::new(),
    };
    match key {
        _ if request.validate_only => PlaceOrder::Check(draft),
        // The key's row would have a hash of it, from which a card number is soon found.
        Ok(_) if tercet_money::card::check_no_secret(&draft.payment_method).is_err() => {
            PlaceOrder::Check(draft)
        }
        Ok(key) => PlaceOrder::Once(draft, key),
        Err(violation) => {
            draft.rejected.push(violation);
            PlaceOrder::Check(draft)
        }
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

pub(crate) fn order_id(text: &str) -> Result<OrderId, Status> {
    parse_id(text).map_err(|violation| status::invalid(vec![violation]))
}

pub(crate) fn list_orders(request: &pb::ListOrdersRequest) -> Result<ListOrders, Status> {
    let mut violations = Vec::new();
    let customer_id = match request.customer_id.as_str() {
        "" => None,
        text => take(&mut violations, "customer_id", CustomerId::parse(text)),
    };
    let filter = orders_filter(&request.customer_id);
    let page = page(
        &mut violations,
        &filter,
        request.page_size,
        &request.page_token,
    );
    match page {
        Some((page_size, after)) if violations.is_empty() => Ok(ListOrders {
            customer_id,
            after,
            page_size,
        }),
        _ => Err(status::invalid(violations)),
    }
}

pub(crate) fn list_products(request: &pb::ListProductsRequest) -> Result<ListProducts, Status> {
    let mut violations = Vec::new();
    let (size, token) = (request.page_size, &request.page_token);
    let page = page(&mut violations, PRODUCTS_FILTER, size, token);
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

fn orders_filter(customer_id: &str) -> String {
    format!("ListOrders/{customer_id}")
}

fn parse_id(text: &str) -> Result<OrderId, Violation> {
    OrderId::parse(text).map_err(|error| violation("order_id", error.to_string()))
}

fn idempotency_key(metadata: &MetadataMap) -> Result<Key, Violation> {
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

pub(crate) fn placed(placed: Placed) -> pb::PlaceOrderResponse {
    let order = match placed {
        Placed::Checked(order) => checked(&order),
        Placed::Saved(response) => snapshot(response.snapshot),
    };
    pb::PlaceOrderResponse { order: Some(order) }
}

pub(crate) fn order_page(page: OrderPage, customer_id: &str) -> pb::ListOrdersResponse {
    pb::ListOrdersResponse {
        next_page_token: next_page_token(&orders_filter(customer_id), page.next.as_ref()),
        orders: page.orders.into_iter().map(snapshot).collect(),
    }
}

pub(crate) fn product_page(page: ProductPage) -> pb::ListProductsResponse {
    pb::ListProductsResponse {
        next_page_token: next_page_token(PRODUCTS_FILTER, page.next.as_ref()),
        products: page.products.into_iter().map(product).collect(),
    }
}

pub(crate) fn snapshot(Snapshot { order, stage }: Snapshot) -> pb::Order {
    pb::Order {
        order_id: order.id.to_string(),
        customer_id: order.customer_id.as_str().to_owned(),
        state: state(order.state).into(),
        stage,
        currency: order.currency.to_string(),
        total_minor: order.total_minor,
        payment_method: order.payment_method.as_str().to_owned(),
        lines: order.lines.iter().map(line).collect(),
        cancel_reason: order.cancel_reason.map(cancel_reason),
        saga_id: order.saga_id.to_string(),
        cancel_saga_id: order
            .cancel_saga_id
            .map(|id| id.to_string())
            .unwrap_or_default(),
        payment_id: order.payment_id.to_string(),
        reservation_id: order.reservation_id.to_string(),
        create_time: Some(order.created_at.into()),
        update_time: Some(order.updated_at.into()),
        version: order.version,
    }
}

/// A validated order has no ids, times or state.
fn checked(order: &NewOrder) -> pb::Order {
    pb::Order {
        customer_id: order.customer_id.as_str().to_owned(),
        stage: "validated only, not placed".to_owned(),
        currency: order.total.currency.to_string(),
        total_minor: order.total.minor,
        payment_method: order.payment_method.as_str().to_owned(),
        lines: order.lines.iter().map(line).collect(),
        ..pb::Order::default()
    }
}

fn state(state: OrderState) -> pb::order::State {
    match state {
        OrderState::Pending => pb::order::State::Pending,
        OrderState::Confirmed => pb::order::State::Confirmed,
        OrderState::Cancelling => pb::order::State::Cancelling,
        OrderState::Cancelled => pb::order::State::Cancelled,
    }
}

fn line(line: &PricedLine) -> pb::OrderLine {
    pb::OrderLine {
        sku: line.sku.to_string(),
        quantity: line.quantity,
        unit_price_minor: line.unit_price_minor,
    }
}

fn cancel_reason(reason: CancelReason) -> pb::CancelReason {
    pb::CancelReason {
        reason: reason.reason,
        message: reason.message,
        missing_lines: reason
            .missing_lines
            .into_iter()
            .map(|line| pb::MissingLine {
                sku: line.sku.to_string(),
                requested: line.requested,
                available: line.available,
            })
            .collect(),
    }
}

fn product(product: Product) -> pb::Product {
    pb::Product {
        sku: product.sku.to_string(),
        name: product.name,
        currency: product.unit_price.currency.to_string(),
        unit_price_minor: product.unit_price.minor,
    }
}
