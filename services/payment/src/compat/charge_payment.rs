//! The released command to charge, which has neither a reference nor a hold.

use tercet_participant::CommandKey;

use crate::{
    app::{Ack, App, Error, OpenPayment},
    domain::{Money, OrderId, PaymentId, PaymentMethod},
};

/// The command.
#[derive(Debug, Clone)]
pub struct ChargePayment {
    pub command: CommandKey,
    /// Chosen by the saga.
    pub payment_id: PaymentId,
    pub order_id: OrderId,
    pub amount: Money,
    pub payment_method: PaymentMethod,
}

impl App {
    #[doc(hidden)]
    pub async fn charge_payment(&self, request: ChargePayment) -> Result<Ack, Error> {
        let request = OpenPayment {
            command: request.command,
            payment_id: request.payment_id,
            order_id: request.order_id,
            amount: request.amount,
            payment_method: request.payment_method,
            reference: None,
            hold: None,
        };
        self.open_payment(request).await
    }
}
