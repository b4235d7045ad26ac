//! The RPC of each command.

use tercet_client::remote::Remote;
use tercet_contracts::{
    inventory::v1 as inventory,
    payment::v1 as payment,
    saga::v1::{CommandAck, CommandContext, ExecuteRequest},
};
use tonic::Status;

use super::commands::Rpc;

pub(super) const QUANTITY: i64 = 1;
pub(super) const AMOUNT_MINOR: i64 = 100;
pub(super) const CURRENCY: &str = "EUR";
const TTL: pbjson_types::Duration = pbjson_types::Duration {
    seconds: 600,
    nanos: 0,
};

/// The fields of any command. Each RPC takes those that it has.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) rpc: Rpc,
    pub(super) context: Option<CommandContext>,
    /// Of the order, or of an own saga's subject.
    pub(super) subject_id: String,
    /// Of the reservation or the payment.
    pub(super) aggregate_id: String,
    /// For `Execute`.
    pub(super) name: String,
    /// The SKU, the payment method or the payload.
    pub(super) argument: String,
}

pub(super) struct Response {
    pub(super) ack: CommandAck,
    pub(super) waiting_reason: String,
}

impl Request {
    pub(super) async fn send(self, remote: &Remote) -> Result<Response, Status> {
        let Self {
            rpc,
            context,
            subject_id: order_id,
            aggregate_id,
            name,
            argument,
        } = self;
        let (reservation_id, payment_id) = (aggregate_id.clone(), aggregate_id);
        let (amount_minor, currency) = (AMOUNT_MINOR, CURRENCY.to_owned());
        let lines = vec![inventory::StockLine {
            sku: argument.clone(),
            quantity: QUANTITY,
        }];
        let mut waiting_reason = String::new();
        macro_rules! call {
            ($client:ident.$method:ident, $message:expr) => {
                remote
                    .$client()
                    .$method(remote.request($message))
                    .await?
                    .into_inner()
            };
        }
        #[rustfmt::skip]
        let ack = match rpc {
            Rpc::ReserveStock => call!(stock.reserve_stock,
                inventory::ReserveStockRequest { context, reservation_id, order_id, lines, hold_ttl: Some(TTL) }).ack,
            Rpc::ReleaseReservation => call!(stock.release_reservation,
                inventory::ReleaseReservationRequest { context, reservation_id, order_id }).ack,
            Rpc::CommitReservation => call!(stock.commit_reservation,
                inventory::CommitReservationRequest { context, reservation_id }).ack,
            Rpc::ReturnStock => call!(stock.return_stock,
                inventory::ReturnStockRequest { context, reservation_id, order_id }).ack,
            Rpc::RestockLines => call!(restock.restock_lines,
                inventory::RestockLinesRequest { context, reservation_id, order_id, lines, unsellable: false }).ack,
            Rpc::ChargePayment => call!(payment_service.charge_payment, payment::ChargePaymentRequest {
                context, payment_id, order_id, amount_minor, currency, payment_method: argument, ..Default::default() }).ack,
            Rpc::HoldPayment => call!(payment_service.hold_payment, payment::HoldPaymentRequest {
                context, payment_id, order_id, amount_minor, currency, payment_method: argument,
                challenge_ttl: Some(TTL), ..Default::default() }).ack,
            Rpc::CapturePayment => call!(payment_service.capture_payment,
                payment::CapturePaymentRequest { context, payment_id }).ack,
            Rpc::RefundPayment => call!(payment_service.refund_payment,
                payment::RefundPaymentRequest { context, payment_id, order_id, amount_minor, currency }).ack,
            Rpc::RefundReturn => call!(payment_service.refund_return,
                payment::RefundReturnRequest { context, payment_id, order_id, amount_minor, currency }).ack,
            Rpc::Execute | Rpc::ExecuteUndo => {
                let response = call!(participant.execute,
                    ExecuteRequest { context, name, subject_id: order_id, payload: argument });
                waiting_reason = response.waiting_reason;
                response.ack
            }
        };
        Ok(Response {
            ack: ack.unwrap_or_default(),
            waiting_reason,
        })
    }
}
