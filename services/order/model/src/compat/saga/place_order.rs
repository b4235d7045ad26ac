//! Place an order: reserve stock, charge the card, commit the stock, confirm. If a step fails before the
//! stock is committed, the finished steps are compensated in reverse order.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::json;
use tercet_saga::{Failure, Notice, Saga, Step, Verdict};
use time::OffsetDateTime;

use super::about::{About, OrderSaga};
use crate::{
    Service,
    domain::{
        CancelReason, Currency, MissingLine, OrderId, PaymentId, PaymentMethod, ReservationId, Sku,
    },
};

pub use crate::saga::steps::{CHARGE_PAYMENT, COMMIT_STOCK, CONFIRM_ORDER, RESERVE_STOCK};

// === parameters ===

/// The data of every command. It is saved before the first command is sent, so that a compensation needs
/// nothing from the step's reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OrderInProgress {
    pub order_id: OrderId,
    pub reservation_id: ReservationId,
    pub payment_id: PaymentId,
    /// Pairs, because the saga's row limits the size of the data.
    pub lines: Vec<(Sku, i64)>,
    pub hold_ttl_seconds: u32,
    pub total_minor: i64,
    pub currency: Currency,
    pub payment_method: PaymentMethod,
}

/// Commands to inventory-service and payment-service.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    ReserveStock {
        reservation_id: ReservationId,
        order_id: OrderId,
        lines: Vec<(Sku, i64)>,
        hold_ttl: Duration,
    },
    ChargePayment {
        payment_id: PaymentId,
        order_id: OrderId,
        total_minor: i64,
        currency: Currency,
        payment_method: PaymentMethod,
    },
    CommitReservation {
        reservation_id: ReservationId,
    },
    RefundPayment {
        payment_id: PaymentId,
        order_id: OrderId,
        total_minor: i64,
        currency: Currency,
    },
    ReleaseReservation {
        reservation_id: ReservationId,
        order_id: OrderId,
    },
}

/// Their outcomes, received by Kafka or in a DECIDED ack.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    StockReserved {
        expires_at: Option<OffsetDateTime>,
    },
    ReservationRefused {
        reason: String,
        missing_lines: Vec<MissingLine>,
    },
    PaymentCharged,
    PaymentDeclined {
        reason: String,
    },
    ReservationCommitted {
        after_expiry: bool,
    },
    CommitRefused {
        reason: String,
        missing_lines: Vec<MissingLine>,
    },
    PaymentRefunded {
        changed: bool,
    },
    PaymentVoided {
        changed: bool,
    },
    RefundDelayed {
        reason: String,
    },
    RefundRefused {
        reason: String,
    },
    ReservationReleased {
        changed: bool,
    },
}

/// Changes to this service's own database, made inside the transition's transaction.
#[derive(Clone, Debug, PartialEq)]
pub enum Local {
    ConfirmOrder,
    CancelOrder(CancelReason),
}

#[derive(Clone, Copy, Debug)]
pub struct PlaceOrder;

// === definition ===

impl Saga for PlaceOrder {
    const NAME: &'static str = "place-order";
    const VERSION: u32 = 1;
    const LONG_WAITS: &'static [&'static str] = &[crate::saga::REFUND_PENDING];
    type Data = OrderInProgress;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable(RESERVE_STOCK, reserve_stock).undo(release_reservation),
            Step::compensatable(CHARGE_PAYMENT, charge_payment).undo(refund_payment),
            Step::pivot(COMMIT_STOCK, commit_reservation),
            Step::retriable_local(CONFIRM_ORDER, confirm_order),
        ]
    }

    fn compensated(_: &OrderInProgress, failure: &Failure) -> Option<Local> {
        Some(cancel_order(failure))
    }
}

impl OrderSaga for PlaceOrder {
    const ABOUT: &'static [About] = &[
        About::new(RESERVE_STOCK, Service::Inventory),
        About::new(CHARGE_PAYMENT, Service::Payment),
        About::new(COMMIT_STOCK, Service::Inventory),
        About::new(CONFIRM_ORDER, Service::Order),
    ];
}

// === steps and compensations, in the order in which they run ===

pub(super) fn reserve_stock(order: &OrderInProgress) -> Command {
    Command::ReserveStock {
        reservation_id: order.reservation_id,
        order_id: order.order_id,
        lines: order.lines.clone(),
        hold_ttl: Duration::from_secs(order.hold_ttl_seconds.into()),
    }
}

fn charge_payment(order: &OrderInProgress) -> Command {
    Command::ChargePayment {
        payment_id: order.payment_id,
        order_id: order.order_id,
        total_minor: order.total_minor,
        currency: order.currency,
        payment_method: order.payment_method.clone(),
    }
}

pub(super) fn commit_reservation(order: &OrderInProgress) -> Command {
    Command::CommitReservation {
        reservation_id: order.reservation_id,
    }
}

fn confirm_order(_: &OrderInProgress) -> Local {
    Local::ConfirmOrder
}

pub(super) fn refund_payment(order: &OrderInProgress) -> Command {
    Command::RefundPayment {
        payment_id: order.payment_id,
        order_id: order.order_id,
        total_minor: order.total_minor,
        currency: order.currency,
    }
}

pub(super) fn release_reservation(order: &OrderInProgress) -> Command {
    Command::ReleaseReservation {
        reservation_id: order.reservation_id,
        order_id: order.order_id,
    }
}

pub(super) fn cancel_order(failure: &Failure) -> Local {
    let missing_lines = failure
        .detail
        .get("missing_lines")
        .cloned()
        .unwrap_or_default();
    Local::CancelOrder(CancelReason {
        reason: failure.reason.clone(),
        message: failure.message.clone(),
        // Absent unless `refused` wrote it.
        missing_lines: serde_json::from_value(missing_lines).unwrap_or_default(),
    })
}

// === replies ===

impl tercet_saga::Reply for Reply {
    fn verdict(&self) -> Verdict {
        match self {
            Reply::StockReserved { .. }
            | Reply::PaymentCharged
            | Reply::ReservationCommitted { .. }
            | Reply::PaymentRefunded { .. }
            | Reply::PaymentVoided { .. }
            | Reply::ReservationReleased { .. } => Verdict::Succeeded,
            Reply::ReservationRefused {
                reason,
                missing_lines,
            } => Verdict::Refused(refused(
                reason,
                "the stock could not be reserved",
                missing_lines,
            )),
            Reply::PaymentDeclined { reason } if reason == "RESOURCE_MISSING" => {
                Verdict::Refused(refused(
                    reason,
                    "the card processor does not know this payment method",
                    &[],
                ))
            }
            Reply::PaymentDeclined { reason } if reason == "AUTHENTICATION_REQUIRED" => {
                let message =
                    "the card needs an authentication (3-D Secure): order with customer_present";
                Verdict::Refused(refused(reason, message, &[]))
            }
            Reply::PaymentDeclined { reason } => {
                Verdict::Refused(refused(reason, "the payment was declined", &[]))
            }
            Reply::CommitRefused {
                reason,
                missing_lines,
            } => Verdict::Refused(refused(
                reason,
                "the reservation had expired and the stock was no longer available",
                missing_lines,
            )),
            // Both are about a compensation that is still running; they do not finish the step.
            Reply::RefundDelayed { reason } => Verdict::Info(Notice::Waiting(reason.clone())),
            Reply::RefundRefused { reason } => Verdict::Info(Notice::Stuck(reason.clone())),
        }
    }
}

fn refused(reason: &str, message: &str, missing_lines: &[MissingLine]) -> Failure {
    Failure {
        reason: reason.to_owned(),
        message: message.to_owned(),
        detail: json!({ "missing_lines": missing_lines }),
    }
}
