//! Orders and products: app response → protobuf.

use std::collections::HashMap;

use prost::Message as _;
use tercet_contracts::{current::order::v1 as pb, message};
use tercet_service_kit::{page_token::TimePosition, server::MESSAGE_BYTES_MAX};

use super::convert::{PRODUCTS_FILTER, next_page_token};
use crate::layers::{
    app::{OrderPage, Placed, ProductPage, Snapshot},
    domain::{
        Adjustment, CancelReason, Details, NO_CARD, NewOrder, OrderId, OrderState, PricedLine,
        Product,
    },
};

/// The rest of a message is for its framing and its token.
const PAGE_BYTES_MAX: usize = MESSAGE_BYTES_MAX - 4096;

pub(crate) fn placed(placed: Placed, details: Details) -> pb::Order {
    match placed {
        Placed::Checked(new) => with_details(checked(&new), details),
        Placed::Saved(response) => order(response.snapshot, details),
    }
}

pub(crate) fn order(order: Snapshot, details: Details) -> pb::Order {
    with_details(snapshot(order), details)
}

/// The orders and the next page's token. A page of large orders ends where a message is full.
pub(crate) fn page(
    page: OrderPage,
    mut details: HashMap<OrderId, Details>,
    filter: &str,
) -> (Vec<pb::Order>, String) {
    let (mut orders, mut bytes, mut last) = (Vec::new(), 0, None);
    for next in page.orders {
        let (id, at) = (next.order.id, next.order.created_at);
        let next = order(next, details.remove(&id).unwrap_or_default());
        bytes += next.encoded_len();
        if bytes > PAGE_BYTES_MAX {
            return (orders, next_page_token(filter, last.as_ref()));
        }
        orders.push(next);
        last = Some(TimePosition { at, id: id.uuid() });
    }
    (orders, next_page_token(filter, page.next.as_ref()))
}

fn with_details(mut order: pb::Order, details: Details) -> pb::Order {
    for (line, name) in order.lines.iter_mut().zip(details.names) {
        line.name = name;
    }
    if order.payment_method == NO_CARD {
        order.payment_method.clear();
    }
    order.adjustments = details.adjustments.into_iter().map(adjustment).collect();
    order.reference = details.reference;
    order.customer_present = details.customer_present;
    super::after_sale::add_to(&mut order, &details.after_sale);
    order
}

fn adjustment(it: Adjustment) -> pb::Adjustment {
    let kind = pb::adjustment::Kind::from_str_name(&format!("KIND_{}", it.kind));
    message!(pb::Adjustment {
        kind: kind.unwrap_or_default().into(),
        name: it.name,
        amount_minor: it.amount_minor,
        sku: it.sku
    })
}

pub(crate) fn product_page(page: ProductPage) -> pb::ListProductsResponse {
    message!(pb::ListProductsResponse {
        next_page_token: next_page_token(PRODUCTS_FILTER, page.next.as_ref()),
        products: page.products.into_iter().map(product).collect(),
    })
}

fn snapshot(snapshot: Snapshot) -> pb::Order {
    let challenge_required = snapshot.waits_for_customer();
    let Snapshot { order, stage } = snapshot;
    message!(pb::Order {
        challenge_required,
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
    })
}

/// A validated order has no ids, times or state.
fn checked(order: &NewOrder) -> pb::Order {
    message!(pb::Order {
        customer_id: order.customer_id.as_str().to_owned(),
        stage: "validated only, not placed".to_owned(),
        currency: order.total.currency.to_string(),
        total_minor: order.total.minor,
        payment_method: order.payment_method.as_str().to_owned(),
        lines: order.lines.iter().map(line).collect(),
    })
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
    message!(pb::OrderLine {
        sku: line.sku.to_string(),
        quantity: line.quantity,
        unit_price_minor: line.unit_price_minor,
    })
}

fn cancel_reason(reason: CancelReason) -> pb::CancelReason {
    message!(pb::CancelReason {
        reason: reason.reason,
        message: reason.message,
        missing_lines: reason
            .missing_lines
            .into_iter()
            .map(|line| message!(pb::MissingLine {
                sku: line.sku.to_string(),
                requested: line.requested,
                available: line.available,
            }))
            .collect(),
    })
}

fn product(product: Product) -> pb::Product {
    message!(pb::Product {
        sku: product.sku.to_string(),
        name: product.name,
        currency: product.unit_price.currency.to_string(),
        unit_price_minor: product.unit_price.minor,
    })
}
