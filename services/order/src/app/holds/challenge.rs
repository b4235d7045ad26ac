//! The challenge of an order (3-D Secure). Its secret only passes through this service.

use std::time::Duration;

use tercet_contracts::payment::v1::{
    GetPaymentChallengeRequest, GetPaymentChallengeResponse,
    payment_service_client::PaymentServiceClient,
};
use tercet_order_model::saga::steps::HOLD_PAYMENT;
use tercet_saga::{Direction, command_id};

use crate::{app::App, domain::Order, error::Error};

const METHOD: &str = "tercet.payment.v1.PaymentService/GetPaymentChallenge";
const DEADLINE: Duration = Duration::from_secs(8);

impl App {
    pub(crate) async fn get_challenge(
        &self,
        order: &Order,
    ) -> Result<GetPaymentChallengeResponse, Error> {
        let Some(peer) = self.payment.as_ref().filter(|_| order.waits_for_customer()) else {
            return Err(Error::NoChallenge(order.id));
        };
        let read = |channel| async {
            let payment_id = order.payment_id.to_string();
            let request = GetPaymentChallengeRequest { payment_id };
            PaymentServiceClient::new(channel)
                .get_payment_challenge(peer.request(request, DEADLINE))
                .await
        };
        let span = tracing::info_span!("challenge", otel.kind = "client");
        let read = peer.call_idempotent(span, METHOD, DEADLINE, read).await;
        let read = read.map_err(|status| Error::Unavailable(status.into()))?;
        let open = Some(read.into_inner()).filter(|challenge| !challenge.client_secret.is_empty());
        open.ok_or(Error::NoChallenge(order.id))
    }

    /// The saga repeats its command, and for that payment-service asks the card processor.
    pub(crate) async fn check_challenge(&self, order: &Order) -> Result<(), Error> {
        if order.waits_for_customer() {
            let saga_id = order.saga_id.uuid();
            let hold = command_id(saga_id, HOLD_PAYMENT, Direction::Forward);
            self.engine.ask_now(saga_id, &hold).await?;
        }
        Ok(())
    }
}
