//! A claim asks payment-service, because the event of a dispute or a refund may still wait for Kafka.

use std::time::Duration;

use tercet_contracts::payment::v1::{
    GetPaymentRequest, Payment, payment_service_client::PaymentServiceClient,
};
use uuid::Uuid;

use crate::{
    app::{
        App, Asker,
        back_office::optional_read::{DEADLINE, read_within},
    },
    domain::{Order, OrderId},
    error::Error,
    saga::disputes::payment_reports::Report,
};

const METHOD: &str = "tercet.payment.v1.PaymentService/GetPayment";
/// The warehouse goes on without payment-service: after this time, the order's own copy decides.
const WAIT_MAX: Duration = Duration::from_secs(2);

impl App {
    /// Updates the withdrawn amount of an order, or of the original of a replacement.
    pub(in crate::app) async fn refresh_payment(
        &self,
        id: OrderId,
        asker: &Asker,
    ) -> Result<(), Error> {
        let mut order = self.get_order(id).await?;
        if let (Some(id), Some(_)) = (order.replaces_order_id, &order.original) {
            order = self.get_order(id).await?;
        }
        let payment = self.read_payment(&order).await;
        let Some(report) = payment.and_then(|payment| Report::of_payment(&order, &payment)) else {
            return Ok(());
        };
        // A restored order may lack the returns that account for the amount.
        asker
            .check_recovered(&mut *self.pool.acquire().await?, order.id)
            .await?;
        let reports = self.consumers.payment_reports();
        let saved = reports.save(report, Uuid::now_v7()).await;
        saved.map_err(Error::Unavailable)
    }

    async fn read_payment(&self, order: &Order) -> Option<Payment> {
        let peer = self.payment.as_ref().filter(|_| order.card_minor() > 0)?;
        let read = |channel| async {
            let payment_id = order.payment_id.to_string();
            let request = peer.request(GetPaymentRequest { payment_id }, DEADLINE);
            PaymentServiceClient::new(channel)
                .get_payment(request)
                .await
        };
        let span = tracing::info_span!("payment", otel.kind = "client");
        let read = read_within(WAIT_MAX, peer, span, METHOD, read);
        read.await?.payment
    }
}
