//! Commands: domain → the RPC that sends them.

use std::time::Duration;

use futures::future::BoxFuture;
use tercet_contracts::{
    current::payment::v1::{self as payment, payment_service_client::PaymentServiceClient},
    inventory::v1::{
        self as inventory, inventory_service_client::InventoryServiceClient,
        restock_service_client::RestockServiceClient,
    },
    message,
    saga::v1 as pb,
};
use tercet_saga_postgres::{Outgoing, SendError};
use tercet_sdk::protocol::client::{DEADLINE, context};
use tercet_service_kit::{client::Peer, server::MESSAGE_BYTES_MAX};
use tonic::{Status, transport::Channel};

use super::{cancel_order, place_order, place_with_hold::Command, return_lines};
use crate::layers::domain::Sku;

type Response<'a> = BoxFuture<'a, Result<Option<pb::CommandAck>, Status>>;

/// A call that can be made on the channel of any instance.
pub(super) struct Rpc<'a> {
    /// For its span and metrics.
    pub(super) name: &'static str,
    pub(super) send: Box<dyn Fn(Channel) -> Response<'a> + Send + Sync + 'a>,
}

/// Defines the function that makes the [`Rpc`] of a request.
macro_rules! rpcs {
    ($($client:ident { $($method:ident($request:ty) = $name:literal;)* })*) => {$($(
        fn $method<'a>(peer: &'a Peer, request: $request) -> Rpc<'a> {
            let send = move |channel: Channel| -> Response<'a> {
                let mut client = $client::new(channel)
                    .max_decoding_message_size(MESSAGE_BYTES_MAX)
                    .max_encoding_message_size(MESSAGE_BYTES_MAX);
                let request = request.clone();
                // `Peer::request` adds the trace context of the current span, so it must run inside the future.
                Box::pin(async move {
                    let response = client.$method(peer.request(request, DEADLINE)).await?;
                    Ok(response.into_inner().ack)
                })
            };
            Rpc { name: $name, send: Box::new(send) }
        }
    )*)*};
}

rpcs! {
    InventoryServiceClient {
        reserve_stock(inventory::ReserveStockRequest) = "tercet.inventory.v1.InventoryService/ReserveStock";
        commit_reservation(inventory::CommitReservationRequest) = "tercet.inventory.v1.InventoryService/CommitReservation";
        release_reservation(inventory::ReleaseReservationRequest) = "tercet.inventory.v1.InventoryService/ReleaseReservation";
        return_stock(inventory::ReturnStockRequest) = "tercet.inventory.v1.InventoryService/ReturnStock";
    }
    PaymentServiceClient {
        charge_payment(payment::ChargePaymentRequest) = "tercet.payment.v1.PaymentService/ChargePayment";
        hold_payment(payment::HoldPaymentRequest) = "tercet.payment.v1.PaymentService/HoldPayment";
        capture_payment(payment::CapturePaymentRequest) = "tercet.payment.v1.PaymentService/CapturePayment";
        refund_payment(payment::RefundPaymentRequest) = "tercet.payment.v1.PaymentService/RefundPayment";
        refund_return(payment::RefundReturnRequest) = "tercet.payment.v1.PaymentService/RefundReturn";
    }
    RestockServiceClient {
        restock_lines(inventory::RestockLinesRequest) = "tercet.inventory.v1.RestockService/RestockLines";
    }
}

pub(super) fn cancel_order_rpc<'a>(
    peer: &'a Peer,
    outgoing: &Outgoing<cancel_order::Command>,
) -> Rpc<'a> {
    let context = Some(context(outgoing));
    match &outgoing.command {
        cancel_order::Command::RefundPayment {
            payment_id,
            order_id,
            total_minor,
            currency,
        } => refund_payment(
            peer,
            message!(payment::RefundPaymentRequest {
                context,
                payment_id: payment_id.to_string(),
                order_id: order_id.to_string(),
                amount_minor: *total_minor,
                currency: currency.to_string(),
            }),
        ),
        cancel_order::Command::ReturnStock {
            reservation_id,
            order_id,
        } => return_stock(
            peer,
            inventory::ReturnStockRequest {
                context,
                reservation_id: reservation_id.to_string(),
                order_id: order_id.to_string(),
            },
        ),
    }
}

pub(super) fn place_order_rpc<'a>(
    peer: &'a Peer,
    outgoing: &Outgoing<place_order::Command>,
) -> Rpc<'a> {
    common_rpc(peer, Some(context(outgoing)), &outgoing.command)
}

pub(super) fn checkout_rpc<'a>(
    peer: &'a Peer,
    outgoing: &Outgoing<Command>,
) -> Result<Rpc<'a>, SendError> {
    let context = Some(context(outgoing));
    Ok(match &outgoing.command {
        Command::Common(command) => common_rpc(peer, context, command),
        Command::ChargePayment(it) => charge_payment(
            peer,
            message!(payment::ChargePaymentRequest {
                context,
                payment_id: it.order.payment_id.to_string(),
                order_id: it.order.order_id.to_string(),
                amount_minor: it.order.total_minor,
                currency: it.order.currency.to_string(),
                payment_method: it.order.payment_method.as_str().to_owned(),
                reference: it.reference.clone()
            }),
        ),
        Command::HoldPayment(it) => hold_payment(
            peer,
            message!(payment::HoldPaymentRequest {
                context,
                payment_id: it.order.payment_id.to_string(),
                order_id: it.order.order_id.to_string(),
                amount_minor: it.order.total_minor,
                currency: it.order.currency.to_string(),
                payment_method: it.order.payment_method.as_str().to_owned(),
                reference: it.reference.clone(),
                return_url: it.return_url.clone(),
                challenge_ttl: Some(Duration::from_secs(it.challenge_seconds.into()).into())
            }),
        ),
        Command::CapturePayment(id) => capture_payment(
            peer,
            message!(payment::CapturePaymentRequest {
                context,
                payment_id: id.to_string()
            }),
        ),
        Command::ReturnStock(reservation_id, order_id) => return_stock(
            peer,
            inventory::ReturnStockRequest {
                context,
                reservation_id: reservation_id.to_string(),
                order_id: order_id.to_string(),
            },
        ),
        _ => return Err(SendError::Rejected("the command has no RPC".to_owned())),
    })
}

pub(super) fn return_rpc<'a>(
    peer: &'a Peer,
    outgoing: &Outgoing<return_lines::Command>,
) -> Result<Rpc<'a>, SendError> {
    let context = Some(context(outgoing));
    Ok(match outgoing.command.clone() {
        return_lines::Command::RefundReturn(it) => refund_return(
            peer,
            message!(payment::RefundReturnRequest {
                context,
                payment_id: it.order.payment_id.to_string(),
                order_id: it.order.order_id.to_string(),
                amount_minor: it.amount_minor,
                currency: it.order.currency.to_string()
            }),
        ),
        return_lines::Command::RestockLines(it) => restock_lines(
            peer,
            inventory::RestockLinesRequest {
                context,
                reservation_id: it.order.reservation_id.to_string(),
                order_id: it.order.order_id.to_string(),
                lines: (it.lines.into_iter())
                    .map(|(sku, quantity)| inventory::StockLine { sku, quantity })
                    .collect(),
                unsellable: it.is_unsellable,
            },
        ),
        _ => return Err(SendError::Rejected("the command has no RPC".to_owned())),
    })
}

fn common_rpc<'a>(
    peer: &'a Peer,
    context: Option<pb::CommandContext>,
    command: &place_order::Command,
) -> Rpc<'a> {
    match command {
        place_order::Command::ReserveStock {
            reservation_id,
            order_id,
            lines,
            hold_ttl,
        } => reserve_stock(
            peer,
            inventory::ReserveStockRequest {
                context,
                reservation_id: reservation_id.to_string(),
                order_id: order_id.to_string(),
                lines: stock_lines(lines),
                hold_ttl: Some((*hold_ttl).into()),
            },
        ),
        place_order::Command::CommitReservation { reservation_id } => commit_reservation(
            peer,
            inventory::CommitReservationRequest {
                context,
                reservation_id: reservation_id.to_string(),
            },
        ),
        place_order::Command::ReleaseReservation {
            reservation_id,
            order_id,
        } => release_reservation(
            peer,
            inventory::ReleaseReservationRequest {
                context,
                reservation_id: reservation_id.to_string(),
                order_id: order_id.to_string(),
            },
        ),
        place_order::Command::ChargePayment {
            payment_id,
            order_id,
            total_minor,
            currency,
            payment_method,
        } => charge_payment(
            peer,
            message!(payment::ChargePaymentRequest {
                context,
                payment_id: payment_id.to_string(),
                order_id: order_id.to_string(),
                amount_minor: *total_minor,
                currency: currency.to_string(),
                payment_method: payment_method.as_str().to_owned(),
            }),
        ),
        place_order::Command::RefundPayment {
            payment_id,
            order_id,
            total_minor,
            currency,
        } => refund_payment(
            peer,
            message!(payment::RefundPaymentRequest {
                context,
                payment_id: payment_id.to_string(),
                order_id: order_id.to_string(),
                amount_minor: *total_minor,
                currency: currency.to_string(),
            }),
        ),
    }
}

fn stock_lines(lines: &[(Sku, i64)]) -> Vec<inventory::StockLine> {
    lines
        .iter()
        .map(|(sku, quantity)| inventory::StockLine {
            sku: sku.to_string(),
            quantity: *quantity,
        })
        .collect()
}
