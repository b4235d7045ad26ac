//! Money that the shop still has because an operator closed the saga that would have refunded it.

use std::collections::BTreeSet;

use futures::future::try_join_all;
use serde_json::{Value, json};
use tercet_client::{
    call,
    failure::Failure,
    view::{OrderView, PaymentView, money},
};
use tercet_contracts::{
    order::v1::{SearchOrdersRequest, order::State},
    saga::v1::{ListSagasRequest, saga::Status},
};

use super::{optional, payments};
use crate::{visit::Visit, wording};

/// Each costs a call, so only the latest are read.
const SAGAS_MAX: i32 = 50;

/// Each order with its amount.
pub(super) async fn orders(visit: &Visit) -> Result<Vec<Value>, Failure> {
    let remote = &visit.remotes.order;
    let request = ListSagasRequest {
        page_size: SAGAS_MAX,
        status: Status::Failed.into(),
        ..Default::default()
    };
    let sagas = call!(remote, saga_admin_service.list_sagas, request)
        .await?
        .sagas;
    let order_ids: BTreeSet<String> = sagas.into_iter().map(|saga| saga.order_id).collect();
    if order_ids.is_empty() {
        return Ok(Vec::new());
    }
    let request = SearchOrdersRequest {
        page_size: SAGAS_MAX,
        order_ids: order_ids.into_iter().collect(),
        ..Default::default()
    };
    let orders = call!(remote, order_report_service.search_orders, request)
        .await?
        .orders;
    let rows = orders.into_iter().map(OrderView::from).map(|order| async move {
        let payment = optional(payments::fetch(visit, &order.payment_id).await)?;
        let minor = payment.map_or(0, |details| kept_minor(&order, &details.payment));
        let amount = money(minor, &order.currency);
        let row = json!({ "order_id": order.order_id, "name": wording::name(&order), "amount": amount });
        Ok::<_, Failure>((minor > 0).then_some(row))
    });
    Ok(try_join_all(rows).await?.into_iter().flatten().collect())
}

/// A debt has its own figure.
fn kept_minor(order: &OrderView, payment: &PaymentView) -> i64 {
    let completed = order
        .returns
        .iter()
        .filter(|taken| !taken.is_pending() && taken.reason.is_empty());
    let due = match order.order_state() {
        State::Cancelled => payment.captured_minor,
        _ => completed.map(|taken| taken.amount_minor).sum(),
    };
    let gone = payment.refunded_minor + payment.repaid_minor + payment.charged_back_minor;
    due.min(payment.captured_minor) - gone - payment.pending_refund_minor - payment.owed_minor
}
