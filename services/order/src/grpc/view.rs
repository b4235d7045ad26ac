//! Orders and products: app response → protobuf.

use prost::Message as _;
use tercet_contracts::order::v1 as pb;
use tercet_service_kit::{page_token::TimePosition, server::MESSAGE_BYTES_MAX};

use super::convert::{PRODUCTS_FILTER, next_page_token};
use crate::{
    app::{Available, OrderPage, ProductPage},
    domain::{Adjustment, CancelReason, Line, MissingLine, NO_CARD, Order, OrderState, Product},
};

/// The rest of a message is for its framing and its token.
const PAGE_BYTES_MAX: usize = MESSAGE_BYTES_MAX - 4096;

pub(crate) fn order(order: Order) -> pb::Order {
    let mut view = requested(&order);
    view.order_id = order.id.to_string();
    view.state = state(order.state).into();
    view.challenge_required = order.waits_for_customer();
    view.challenge_expire_time = order.challenge_until().map(Into::into);
    view.stage.clone_from(&order.stage);
    super::after_sale::add_to(&mut view, &order);
    view.cancel_reason = order.cancel_reason.map(cancel_reason);
    view.saga_id = order.saga_id.to_string();
    view.cancel_saga_id = order
        .cancel_saga_id
        .map(|id| id.to_string())
        .unwrap_or_default();
    view.payment_id = order.payment_id.to_string();
    view.reservation_id = order.reservation_id.to_string();
    view.create_time = Some(order.created_at.into());
    view.update_time = Some(order.updated_at.into());
    view.version = order.version;
    view
}

/// An order that was only validated has no ids, times or state.
pub(crate) fn quote(order: &Order) -> pb::Order {
    let mut view = requested(order);
    "validated only, not placed".clone_into(&mut view.stage);
    view
}

/// The orders and the next page's token. A page of large orders ends where a message is full.
pub(crate) fn page(page: OrderPage, filter: &str) -> (Vec<pb::Order>, String) {
    let mut orders = Vec::new();
    let mut bytes = 0;
    let mut last = None;
    for next in page.orders {
        let position = TimePosition {
            at: next.created_at,
            id: next.id.uuid(),
        };
        let next = order(next);
        bytes += next.encoded_len();
        if bytes > PAGE_BYTES_MAX {
            return (orders, next_page_token(filter, last.as_ref()));
        }
        orders.push(next);
        last = Some(position);
    }
    (orders, next_page_token(filter, page.next.as_ref()))
}

/// What the client has sent, with the prices.
fn requested(order: &Order) -> pb::Order {
    let payment_method = match order.payment_method.as_str() {
        NO_CARD => "",
        card => card,
    };
    let replaces_order_id = order.replaces_order_id.map(|id| id.to_string());
    pb::Order {
        customer_id: order.customer_id.as_str().to_owned(),
        currency: order.currency.to_string(),
        total_minor: order.total_minor,
        payment_method: payment_method.to_owned(),
        lines: order.lines.iter().map(line).collect(),
        adjustments: order.adjustments.iter().map(adjustment).collect(),
        reference: order.reference.clone(),
        customer_present: order.customer_present,
        replaces_order_id: replaces_order_id.unwrap_or_default(),
        ..Default::default()
    }
}

fn adjustment(adjustment: &Adjustment) -> pb::Adjustment {
    let kind = pb::adjustment::Kind::from_str_name(&format!("KIND_{}", adjustment.kind));
    pb::Adjustment {
        kind: kind.unwrap_or_default().into(),
        name: adjustment.name.clone(),
        amount_minor: adjustment.amount_minor,
        sku: adjustment.sku.clone(),
    }
}

pub(crate) fn product_page(
    page: ProductPage,
    available: Option<&Available>,
) -> pb::ListProductsResponse {
    let products = page.products.into_iter();
    pb::ListProductsResponse {
        next_page_token: next_page_token(PRODUCTS_FILTER, page.next.as_ref()),
        products: products.map(|listed| product(listed, available)).collect(),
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

fn line(line: &Line) -> pb::OrderLine {
    pb::OrderLine {
        sku: line.sku.to_string(),
        quantity: line.quantity,
        unit_price_minor: line.unit_price_minor,
        name: line.name.clone(),
        ..Default::default()
    }
}

fn cancel_reason(reason: CancelReason) -> pb::CancelReason {
    pb::CancelReason {
        reason: reason.reason,
        message: reason.message,
        missing_lines: missing_lines(reason.missing_lines),
    }
}

pub(super) fn missing_lines(lines: Vec<MissingLine>) -> Vec<pb::MissingLine> {
    let lines = lines.into_iter().map(|line| pb::MissingLine {
        sku: line.sku.to_string(),
        requested: line.requested,
        available: line.available,
    });
    lines.collect()
}

fn product(product: Product, available: Option<&Available>) -> pb::Product {
    pb::Product {
        in_stock: available.map(|available| available.of(&product.sku) > 0),
        sku: product.sku.to_string(),
        name: product.name,
        currency: product.unit_price.currency.to_string(),
        unit_price_minor: product.unit_price.minor,
    }
}
