//! A cancel restocks all units. So unsellable ones are first dropped by a return, which also refunds them.

use tercet_contracts::order::v1 as pb;

use crate::{
    failure::{Exit, Failure},
    view::OrderView,
};

/// The return that precedes a cancel.
#[derive(Debug)]
pub struct WriteOff {
    pub request: pb::ReturnLinesRequest,
    /// The same for each attempt to cancel the order, so that none refunds the units again. A refusal frees it.
    pub key: String,
}

impl WriteOff {
    /// Refuses an order whose cancel would probably fail after the return.
    pub fn new(order: &OrderView, lines: Vec<pb::Units>) -> Result<Self, Failure> {
        if order.is_with_warehouse() {
            let what =
                "the warehouse has the order, so it cannot be cancelled: take a return instead";
            return Err(Failure::new(Exit::Refused, what));
        }
        if !order.replacement_order_ids.is_empty() {
            let what = "nothing was done, because the order has a replacement, which can prevent its cancel: \
                        take the unsellable units back as a return, and then cancel the rest";
            return Err(Failure::new(Exit::Refused, what));
        }
        let refused = order
            .returns
            .iter()
            .filter(|taken| taken.unsellable && !taken.reason.is_empty());
        let request = pb::ReturnLinesRequest {
            order_id: order.order_id.clone(),
            lines,
            unsellable: true,
            unshipped: true,
            ..Default::default()
        };
        let key = format!("before-cancel-{}", refused.count());
        Ok(Self { request, key })
    }

    /// Takes whether the return has completed, and fails unless the cancel can follow.
    pub fn check(has_completed: Result<bool, Failure>) -> Result<(), Failure> {
        let what = match has_completed {
            Ok(true) => return Ok(()),
            Ok(false) => {
                "the order is not cancelled yet, because the refund of the unsellable units is still running: \
                 cancel it again when that has ended"
            }
            Err(failure) if failure.has_reason("IDEMPOTENCY_KEY_REUSED") => {
                "nothing was done, because an earlier attempt to cancel has taken back other unsellable units: \
                 take further ones back as a return, and then cancel the rest"
            }
            Err(failure) => return Err(failure),
        };
        Err(Failure::new(Exit::Refused, what))
    }

    /// Adds to the failure of the cancel that the return stays.
    pub fn stays(mut failure: Failure) -> Failure {
        failure.what = format!(
            "the unsellable units are taken back and refunded, but: {}",
            failure.what
        );
        failure
    }
}
