//! Cancel a confirmed order: refund the payment, then return the stock. If the card processor refuses the
//! refund, the order stays confirmed. Once the payment is refunded, the saga only goes forward.

use serde::{Deserialize, Serialize};
use tercet_saga::{Failure, Notice, Saga, Step, Verdict};

use super::about::{About, OrderSaga};
use crate::{
    Service,
    domain::{Currency, Order, OrderId, PaymentId, ReservationId},
};

pub use crate::saga::steps::{MARK_CANCELLED, MARK_CANCELLING, REFUND_PAYMENT, RETURN_STOCK};

// === parameters ===

/// The data of every command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ConfirmedOrder {
    pub order_id: OrderId,
    pub payment_id: PaymentId,
    pub reservation_id: ReservationId,
    pub total_minor: i64,
    pub currency: Currency,
}

impl From<&Order> for ConfirmedOrder {
    fn from(order: &Order) -> Self {
        Self {
            order_id: order.id,
            payment_id: order.payment_id,
            reservation_id: order.reservation_id,
            total_minor: order.total_minor,
            currency: order.currency,
        }
    }
}

/// Commands to payment-service and inventory-service.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Refunds the remainder if a part was refunded before.
    RefundPayment {
        payment_id: PaymentId,
        order_id: OrderId,
        total_minor: i64,
        currency: Currency,
    },
    ReturnStock {
        reservation_id: ReservationId,
        order_id: OrderId,
    },
}

/// Their outcomes.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// Also if there was nothing left to refund.
    PaymentRefunded,
    RefundDelayed {
        reason: String,
    },
    RefundRefused {
        reason: String,
    },
    StockReturned,
}

/// Changes to this service's own database, made inside the transition's transaction.
#[derive(Clone, Debug, PartialEq)]
pub enum Local {
    MarkCancelling,
    /// Compensates `MarkCancelling`.
    MarkConfirmed,
    /// Publishes why the order was not cancelled.
    PublishRefusal(String),
    MarkCancelled,
}

#[derive(Clone, Copy, Debug)]
pub struct CancelOrder;

// === definition ===

impl Saga for CancelOrder {
    const NAME: &'static str = "cancel-order";
    const VERSION: u32 = 1;
    const LONG_WAITS: &'static [&'static str] = &[crate::saga::REFUND_PENDING];
    type Data = ConfirmedOrder;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable_local(MARK_CANCELLING, |_| Local::MarkCancelling)
                .undo_local(|_| Local::MarkConfirmed),
            Step::pivot(REFUND_PAYMENT, refund_payment),
            Step::retriable(RETURN_STOCK, return_stock),
            Step::retriable_local(MARK_CANCELLED, |_| Local::MarkCancelled),
        ]
    }

    fn compensated(_: &ConfirmedOrder, failure: &Failure) -> Option<Local> {
        Some(Local::PublishRefusal(failure.reason.clone()))
    }
}

impl OrderSaga for CancelOrder {
    const ABOUT: &'static [About] = &[
        About::new(MARK_CANCELLING, Service::Order),
        About::new(REFUND_PAYMENT, Service::Payment),
        About::new(RETURN_STOCK, Service::Inventory),
        About::new(MARK_CANCELLED, Service::Order),
    ];
}

// === steps ===

fn refund_payment(order: &ConfirmedOrder) -> Command {
    Command::RefundPayment {
        payment_id: order.payment_id,
        order_id: order.order_id,
        total_minor: order.total_minor,
        currency: order.currency,
    }
}

fn return_stock(order: &ConfirmedOrder) -> Command {
    Command::ReturnStock {
        reservation_id: order.reservation_id,
        order_id: order.order_id,
    }
}

// === replies ===

impl tercet_saga::Reply for Reply {
    fn verdict(&self) -> Verdict {
        match self {
            Reply::PaymentRefunded | Reply::StockReturned => Verdict::Succeeded,
            Reply::RefundDelayed { reason } => Verdict::Info(Notice::Waiting(reason.clone())),
            // Final here, because nothing has to be compensated yet.
            Reply::RefundRefused { reason } => {
                let message = "the card processor refused the refund";
                Verdict::refused(reason, message)
            }
        }
    }
}
