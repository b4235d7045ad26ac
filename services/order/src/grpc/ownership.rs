//! A customer places, reads and cancels only their own orders.

use std::sync::Arc;

use tercet_contracts::{ERRORS, access::STAFF};
use tercet_grpc_status::{Code, Problem};
use tercet_service_kit::{access::Caller, server::PERMISSION_DENIED};
use tonic::Status;

use crate::{
    app::{App, Error},
    domain::OrderId,
};

/// Sets an empty `customer_id` of a customer's request to their own, and rejects another's.
pub(super) fn restrict(customer_id: &mut String) -> Result<(), Status> {
    let Some(customer) = customer() else {
        return Ok(());
    };
    if !customer_id.is_empty() && customer_id != customer.name() {
        let message = "customer_id must be empty, or the name in the caller's credential";
        return Err(
            Problem::new(ERRORS, Code::PermissionDenied, PERMISSION_DENIED, message).into_status(),
        );
    }
    customer.name().clone_into(customer_id);
    Ok(())
}

/// Another customer's order is not found, like one that does not exist.
pub(super) async fn check(app: &App, id: OrderId) -> Result<(), Error> {
    if let Some(customer) = customer()
        && app.get_order(id).await?.order.customer_id.as_str() != customer.name()
    {
        return Err(Error::OrderNotFound(id));
    }
    Ok(())
}

fn customer() -> Option<Arc<Caller>> {
    Caller::current().filter(|caller| !caller.has_any(STAFF))
}
