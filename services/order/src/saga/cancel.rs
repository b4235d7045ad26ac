//! The saga that cancels a confirmed order: refund the payment, then return the stock.
//!
//! The refund is the pivot, because it is the only step that can be refused. If the card processor refuses it, nothing
//! else has happened, and the order stays confirmed. Once the payment is refunded, the saga only goes forward.

use tercet_order_model::saga::{
    REFUND_PENDING, kind,
    steps::{MARK_CANCELLED, MARK_CANCELLING, REFUND_PAYMENT, RETURN_STOCK},
};
use tercet_saga::{Failure, Saga, Step};

use super::{
    commands::Command,
    data::{Local, Purchase, steps_in},
    reply::Reply,
};

#[derive(Clone, Copy, Debug)]
pub(crate) struct CancelOrder;

impl Saga for CancelOrder {
    const NAME: &'static str = kind::CANCEL_ORDER;
    // A new field is optional for the release before it, which must run these sagas during an upgrade.
    const KEEPS_FIELDS: bool = false;
    const VERSION: u32 = kind::CANCEL_VERSION;
    const LONG_WAITS: &'static [&'static str] = &[REFUND_PENDING];
    type Data = Purchase;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable_local(MARK_CANCELLING, |_| Local::MarkCancelling)
                .undo_local(|_| Local::MarkConfirmed),
            Step::pivot(REFUND_PAYMENT, |order| Command::RefundPayment(*order)),
            Step::retriable(RETURN_STOCK, |order| Command::ReturnStock(*order)),
            Step::retriable_local(MARK_CANCELLED, |_| Local::MarkCancelled),
        ]
    }

    fn kind_of(order: &Purchase) -> &'static str {
        match order.card_minor {
            0 => kind::CANCEL_FREE,
            _ => kind::CANCEL_ORDER,
        }
    }

    fn steps_of(kind: &str, version: u32) -> Vec<Step<Self>> {
        steps_in(kind, version, Self::steps())
    }

    fn compensated(_: &Purchase, failure: &Failure) -> Option<Local> {
        let reason = failure.reason.clone();
        Some(Local::PublishRefusal { reason })
    }
}

#[cfg(test)]
mod tests;
