//! Get one payment.

use tercet_service_kit::owned;

use crate::{
    app::{App, Error},
    domain::{PaymentId, disputes::dispute::Dispute, payment::Payment},
    store::{
        disputes,
        gateway_attempts::{self, StoredCall},
        payments,
    },
};

/// A payment, with what is needed to discuss it with the processor's support.
#[derive(Debug, Clone)]
pub(crate) struct PaymentDetails {
    pub payment: Payment,
    pub disputes: Vec<Dispute>,
    /// The latest, oldest first.
    pub calls: Vec<StoredCall>,
}

impl App {
    pub(crate) async fn load_payment(&self, id: PaymentId) -> Result<PaymentDetails, Error> {
        let app = self.clone();
        owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            let found = payments::find(&mut conn, id).await?;
            let disputes = disputes::of_payment(&mut conn, id).await?;
            Ok(PaymentDetails {
                payment: found.ok_or(Error::PaymentNotFound(id))?.payment,
                disputes: disputes.into_iter().map(|stored| stored.dispute).collect(),
                calls: gateway_attempts::latest(
                    &mut conn,
                    id,
                    tercet_payment_model::SHOWN_CALLS_MAX.into(),
                )
                .await?,
            })
        })
        .await?
    }
}
