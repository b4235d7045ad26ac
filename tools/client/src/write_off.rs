//! A cancel restocks all units. So unsellable ones are first dropped by a return, which also refunds them.

use tercet_contracts::order::v1 as pb;
use tercet_order_model::domain::Return;
use uuid::Uuid;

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
        let order_id: Uuid = order.order_id.parse().map_err(anyhow::Error::from)?;
        let is_refused = |key: &str| {
            let id = Return::id_of(order_id, key).to_string();
            order
                .returns
                .iter()
                .any(|taken| taken.return_id == id && !taken.reason.is_empty())
        };
        let mut keys = (0..=order.returns.len()).map(|number| format!("before-cancel-{number}"));
        let key = keys.find(|key| !is_refused(key)).unwrap_or_default();
        let request = pb::ReturnLinesRequest {
            order_id: order.order_id.clone(),
            lines,
            unsellable: true,
            unshipped: true,
            ..Default::default()
        };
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
        failure.what = format!("the unsellable units are taken back, but: {}", failure.what);
        failure
    }
}
