//! Reopen a payment that was closed without a capture, because the processor seems to have captured it:
//! its settlement report lists it, for example. The worker prevents any further capture, and refunds
//! what was captured.

use tercet_participant::Transaction;
use tercet_service_kit::owned;

use crate::{
    app::{App, Error, state::lock_payment},
    domain::{OperatorAction, PaymentId, payment::Payment},
    store::back_office::operator_actions::{self, Action},
};

impl App {
    /// Returns the reopened payment.
    #[tracing::instrument(name = "reopen_payment", skip_all, fields(tercet.payment.id = %id))]
    pub(crate) async fn reopen_closed_payment(
        &self,
        id: PaymentId,
        action: OperatorAction,
    ) -> Result<Payment, Error> {
        let app = self.clone();
        owned(async move {
            let mut tx = app.inner.participant.begin(1).await?;
            let reopened = app.save_reopened(&mut tx, id, &action).await;
            tx.commit("payment.doubt", reopened).await
        })
        .await?
    }

    async fn save_reopened(
        &self,
        tx: &mut Transaction,
        id: PaymentId,
        action: &OperatorAction,
    ) -> Result<Payment, Error> {
        let record = lock_payment(tx.conn(), id).await?;
        let after = record.payment.reopen()?;
        operator_actions::record(tx.conn(), id, Action::Reopen, action).await?;
        self.inner.save_and_lease(tx, &record, &after).await
    }
}
