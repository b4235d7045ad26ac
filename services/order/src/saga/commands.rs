//! The commands of all sagas. Each has the steps that send it, its RPC, and the events that reply to it.
//!
//! docs/reference/protocol.md has the same table for people who write a participant.

use std::time::Duration;

use tercet_contracts::{
    events::v1 as events,
    inventory::v1::{
        self as inventory, inventory_service_client::InventoryServiceClient,
        restock_service_client::RestockServiceClient,
    },
    payment::v1::{self as payment, payment_service_client::PaymentServiceClient},
    saga::v1::CommandContext,
};
use tercet_order_model::saga::steps::{
    CAPTURE_PAYMENT, CHALLENGE_OPEN, CHARGE_PAYMENT, COMMIT_STOCK, HOLD_PAYMENT, REFUND_PAYMENT,
    REFUND_RETURN, RESERVE_STOCK, RESTOCK_LINES, RETURN_STOCK, SELL_STOCK,
};
use tercet_saga::Direction::{Backward, Forward};
use tonic::{Request, transport::Channel};

use super::{
    data::{Placing, Purchase, Returning},
    reply::Reply,
    table::{Acking, Progress, Reader, Row, Rpc, commands, is},
};

const NOT_RESERVED: &str = "the stock could not be reserved";
const NOT_COMMITTED: &str = "the reservation had expired and the stock was no longer available";
const NOT_REFUNDED: &str = "the card processor refused the refund";

commands! {
    /// Reserves all lines or none.
    ReserveStock(placing: Placing) {
        steps: [(RESERVE_STOCK, Forward)],
        rpc: InventoryServiceClient::reserve_stock
            as "tercet.inventory.v1.InventoryService/ReserveStock",
        request: inventory::ReserveStockRequest {
            reservation_id: placing.order.reservation_id.to_string(),
            order_id: placing.order.order_id.to_string(),
            lines: placing.lines.iter().map(|(sku, quantity)| line(sku, *quantity)).collect(),
            hold_ttl: Some(seconds(placing.reservation_ttl_seconds).into()),
        },
        replies: {
            StockReserved {} => Reply::Done,
            ReservationRefused { reason, missing_lines } =>
                Reply::lacks_stock(reason, missing_lines, NOT_RESERVED)?,
        },
    }

    /// Releases a reservation. It may arrive before that reservation, and then prevents it.
    ReleaseReservation(order: Purchase) {
        steps: [(RESERVE_STOCK, Backward)],
        rpc: InventoryServiceClient::release_reservation
            as "tercet.inventory.v1.InventoryService/ReleaseReservation",
        request: inventory::ReleaseReservationRequest {
            reservation_id: order.reservation_id.to_string(),
            order_id: order.order_id.to_string(),
        },
        replies: {
            ReservationReleased {} => Reply::Done,
        },
    }

    /// Sells the reserved stock.
    CommitReservation(order: Purchase) {
        steps: [(COMMIT_STOCK, Forward), (SELL_STOCK, Forward)],
        rpc: InventoryServiceClient::commit_reservation
            as "tercet.inventory.v1.InventoryService/CommitReservation",
        request: inventory::CommitReservationRequest {
            reservation_id: order.reservation_id.to_string(),
        },
        replies: {
            ReservationCommitted {} => Reply::Done,
            CommitRefused { reason, missing_lines } =>
                Reply::lacks_stock(reason, missing_lines, NOT_COMMITTED)?,
        },
    }

    /// Takes back all that is still sold.
    ReturnStock(order: Purchase) {
        steps: [(SELL_STOCK, Backward), (RETURN_STOCK, Forward)],
        rpc: InventoryServiceClient::return_stock
            as "tercet.inventory.v1.InventoryService/ReturnStock",
        request: inventory::ReturnStockRequest {
            reservation_id: order.reservation_id.to_string(),
            order_id: order.order_id.to_string(),
        },
        replies: {
            StockReturned {} => Reply::Done,
        },
    }

    /// Takes back the units of one return.
    RestockLines(returning: Returning) {
        steps: [(RESTOCK_LINES, Forward)],
        rpc: RestockServiceClient::restock_lines
            as "tercet.inventory.v1.RestockService/RestockLines",
        request: inventory::RestockLinesRequest {
            reservation_id: returning.order.reservation_id.to_string(),
            order_id: returning.order.order_id.to_string(),
            lines: returning.lines.iter().map(|(sku, quantity)| line(sku, *quantity)).collect(),
            unsellable: returning.is_unsellable,
        },
        replies: {
            LinesRestocked {} => Reply::Done,
        },
    }

    /// Takes the money at once.
    ChargePayment(placing: Placing) {
        steps: [(CHARGE_PAYMENT, Forward)],
        rpc: PaymentServiceClient::charge_payment
            as "tercet.payment.v1.PaymentService/ChargePayment",
        request: payment::ChargePaymentRequest {
            payment_id: placing.order.payment_id.to_string(),
            order_id: placing.order.order_id.to_string(),
            amount_minor: placing.order.card_minor,
            currency: placing.order.currency.to_string(),
            payment_method: placing.payment_method.as_str().to_owned(),
            reference: placing.reference.clone(),
        },
        replies: {
            PaymentCharged {} => Reply::Done,
            PaymentDeclined { reason } => Reply::declined(reason),
        },
    }

    /// Puts a hold on the card. The bank may challenge the customer first.
    HoldPayment(placing: Placing) {
        steps: [(HOLD_PAYMENT, Forward)],
        rpc: PaymentServiceClient::hold_payment
            as "tercet.payment.v1.PaymentService/HoldPayment",
        request: payment::HoldPaymentRequest {
            payment_id: placing.order.payment_id.to_string(),
            order_id: placing.order.order_id.to_string(),
            amount_minor: placing.order.card_minor,
            currency: placing.order.currency.to_string(),
            payment_method: placing.payment_method.as_str().to_owned(),
            reference: placing.reference.clone(),
            return_url: placing.return_url.clone(),
            challenge_ttl: Some(seconds(placing.challenge_seconds).into()),
        },
        replies: {
            PaymentChallenged {} => Reply::Waiting { reason: CHALLENGE_OPEN.to_owned() },
            PaymentHeld {} => Reply::Done,
            PaymentDeclined { reason } => Reply::declined(reason),
        },
        progress: { waiting_reason => PaymentChallenged },
    }

    /// Takes the money of a hold.
    CapturePayment(order: Purchase) {
        steps: [(CAPTURE_PAYMENT, Forward)],
        rpc: PaymentServiceClient::capture_payment
            as "tercet.payment.v1.PaymentService/CapturePayment",
        request: payment::CapturePaymentRequest {
            payment_id: order.payment_id.to_string(),
        },
        replies: {
            PaymentCharged {} => Reply::Done,
            PaymentDeclined { reason } => Reply::declined(reason),
        },
    }

    /// Refunds a charge, releases a hold, or prevents either. The order has failed, so the
    /// money must go back: a refusal is for an operator, and the command is repeated.
    UndoPayment(order: Purchase) {
        steps: [(CHARGE_PAYMENT, Backward), (HOLD_PAYMENT, Backward)],
        rpc: PaymentServiceClient::refund_payment
            as "tercet.payment.v1.PaymentService/RefundPayment",
        request: payment::RefundPaymentRequest {
            payment_id: order.payment_id.to_string(),
            order_id: order.order_id.to_string(),
            amount_minor: order.card_minor,
            currency: order.currency.to_string(),
        },
        replies: {
            PaymentRefunded {} => Reply::Done,
            PaymentVoided {} => Reply::Done,
            RefundDelayed { reason } => Reply::Waiting { reason },
            RefundRefused { reason } => Reply::Stuck { reason },
        },
        progress: { waiting_reason => RefundDelayed, stuck_reason => RefundRefused },
    }

    /// Refunds what is left of a confirmed order. A refusal is final: the order stays as it is.
    RefundPayment(order: Purchase) {
        steps: [(REFUND_PAYMENT, Forward)],
        rpc: PaymentServiceClient::refund_payment
            as "tercet.payment.v1.PaymentService/RefundPayment",
        request: payment::RefundPaymentRequest {
            payment_id: order.payment_id.to_string(),
            order_id: order.order_id.to_string(),
            amount_minor: order.card_minor,
            currency: order.currency.to_string(),
        },
        replies: {
            PaymentRefunded {} => Reply::Done,
            PaymentVoided {} => Reply::Done,
            RefundDelayed { reason } => Reply::Waiting { reason },
            RefundRefused { reason } => Reply::refused(reason, NOT_REFUNDED),
        },
        progress: { waiting_reason => RefundDelayed },
    }

    /// Refunds the share of one return.
    RefundReturn(returning: Returning) {
        steps: [(REFUND_RETURN, Forward)],
        rpc: PaymentServiceClient::refund_return
            as "tercet.payment.v1.PaymentService/RefundReturn",
        request: payment::RefundReturnRequest {
            payment_id: returning.order.payment_id.to_string(),
            order_id: returning.order.order_id.to_string(),
            amount_minor: returning.amount_minor,
            currency: returning.order.currency.to_string(),
        },
        replies: {
            PaymentRefunded { amount_minor, owed_minor } =>
                Reply::Refunded { amount_minor, owed_minor },
            RefundDelayed { reason } => Reply::Waiting { reason },
            RefundRefused { reason } => Reply::refused(reason, NOT_REFUNDED),
        },
        progress: { waiting_reason => RefundDelayed },
    }
}

fn line(sku: &impl ToString, quantity: i64) -> inventory::StockLine {
    let sku = sku.to_string();
    inventory::StockLine { sku, quantity }
}

fn seconds(seconds: u32) -> Duration {
    Duration::from_secs(seconds.into())
}
