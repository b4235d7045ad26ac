//! Get what the processor has reported about one payment.

use tercet_payment_model::recovery::REQUESTED_CHECK;
use tercet_service_kit::owned;

use crate::{
    app::{App, Error},
    domain::PaymentId,
    store::{
        disputes::{self, StoredDispute, processor_events},
        gateway_attempts, payments,
        refunds::{self, PendingRefund},
    },
};

#[derive(Debug, Clone)]
pub(crate) struct ProcessorDetails {
    /// An operator's check has not succeeded yet.
    pub(crate) is_check_queued: bool,
    pub(crate) disputes: Vec<StoredDispute>,
    pub(crate) pending_refund: Option<PendingRefund>,
    pub(crate) call_count: i64,
}

impl App {
    pub(crate) async fn get_processor_details(
        &self,
        id: PaymentId,
    ) -> Result<ProcessorDetails, Error> {
        let app = self.clone();
        owned(async move {
            let conn = &mut *app.inner.pool.acquire().await?;
            let found = payments::find(conn, id).await?;
            found.ok_or(Error::PaymentNotFound(id))?;
            Ok(ProcessorDetails {
                // First, so that the rest is not older than a check that is done.
                is_check_queued: processor_events::is_unchecked(conn, id, REQUESTED_CHECK).await?,
                disputes: disputes::of_payment(conn, id).await?,
                pending_refund: refunds::find_pending(conn, id).await?,
                call_count: gateway_attempts::count(conn, id).await?,
            })
        })
        .await?
    }
}
