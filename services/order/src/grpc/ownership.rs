//! A customer places, reads and cancels only their own orders.

use std::sync::Arc;

use tercet_admin::{OperatorAction, accepts_restored, reason_with_override};
use tercet_contracts::{
    ERRORS,
    access::{SERVICE, STAFF, WAREHOUSE},
    order::v1 as pb,
};
use tercet_grpc_status::{Code, Problem};
use tercet_order_model::RESTRICT_CUSTOMERS_VARIABLE;
use tercet_service_kit::{access::Caller, server::PERMISSION_DENIED};
use tonic::{Status, metadata::MetadataMap};

use crate::{
    app::{App, Asker},
    domain::{Order, OrderId},
    error::Error,
};

/// Sets an empty `customer_id` of a customer's request to their own, and rejects another's.
pub(super) fn restrict(customer_id: &mut String) -> Result<(), Status> {
    let Some(customer) = customer() else {
        return Ok(());
    };
    if !customer_id.is_empty() && customer_id != customer.name() {
        let message = "customer_id must be empty, or the name in the caller's credential";
        return Err(denied(message));
    }
    customer.name().clone_into(customer_id);
    Ok(())
}

/// For the calls that decide what an order costs. A customer who places an order can leave out the shop's shipping
/// costs and taxes, and one who drops lines can keep the terms of a larger order.
pub(super) fn check_unrestricted(app: &App) -> Result<(), Status> {
    if app.restricts_customers && is_customer() {
        return Err(denied(&format!(
            "this method needs the role service or operator, unless {RESTRICT_CUSTOMERS_VARIABLE} is false"
        )));
    }
    Ok(())
}

/// A customer who could adjust the total would set their own price.
pub(super) fn check_adjustments(request: &pb::PlaceOrderRequest) -> Result<(), Status> {
    if is_customer() && !request.adjustments.is_empty() {
        return Err(denied("adjustments need the role service or operator"));
    }
    if is_customer() && !request.replaces_order_id.is_empty() {
        return Err(denied("a replacement needs the role service or operator"));
    }
    Ok(())
}

/// These are the shop's decisions.
pub(super) fn check_return(request: &pb::ReturnLinesRequest) -> Result<(), Status> {
    if is_customer() && (request.unsellable || request.refund_shipping) {
        return Err(denied(
            "unsellable and refund_shipping need the role service or operator",
        ));
    }
    if is_customer() && request.amount_minor.is_some() {
        return Err(denied("amount_minor needs the role service or operator"));
    }
    Ok(())
}

pub(super) fn asker(metadata: &MetadataMap) -> Result<Asker, Status> {
    Ok(match OperatorAction::from_metadata(metadata)? {
        Some(mut action) => {
            let accepts_restored = accepts_restored(metadata);
            if accepts_restored {
                action.reason = reason_with_override(&action.reason);
            }
            Asker::Operator {
                action,
                accepts_restored,
            }
        }
        None if is_customer() => Asker::Customer,
        None => Asker::Program,
    })
}

/// It reads every order, but no card.
pub(super) fn is_warehouse() -> bool {
    Caller::current().is_some_and(|caller| caller.has_any(&[WAREHOUSE]))
}

fn denied(message: &str) -> Status {
    Problem::new(ERRORS, Code::PermissionDenied, PERMISSION_DENIED, message).into_status()
}

/// Another customer's order is not found, like one that does not exist.
pub(super) async fn check(app: &App, id: OrderId) -> Result<(), Error> {
    if let Some(customer) = customer()
        && app.get_order(id).await?.customer_id.as_str() != customer.name()
    {
        return Err(Error::OrderNotFound(id));
    }
    Ok(())
}

/// A challenge's secret is for the order's customer and the shop's backend. An operator who also has the role
/// `customer` passes the table of methods and finds every order, so [`check`] is not enough.
pub(super) fn check_challenge_reader(order: &Order) -> Result<(), Error> {
    let may_read = Caller::current().is_none_or(|caller| {
        caller.has_any(&[SERVICE]) || caller.name() == order.customer_id.as_str()
    });
    if may_read {
        Ok(())
    } else {
        Err(Error::OrderNotFound(order.id))
    }
}

/// Removes from an order what the caller may not see: with a saved card's `cus_…`, anyone could charge that card.
pub(super) fn redaction() -> impl Fn(&mut pb::Order) + Send + 'static {
    let is_customer = is_customer();
    let hides_card = is_customer && is_warehouse();
    move |order| {
        if hides_card {
            order.payment_method.clear();
        }
        if is_customer && let Some((_, card)) = order.payment_method.split_once(':') {
            order.payment_method = card.to_owned();
        }
    }
}

pub(super) fn is_customer() -> bool {
    customer().is_some()
}

fn customer() -> Option<Arc<Caller>> {
    Caller::current().filter(|caller| !caller.has_any(STAFF))
}
