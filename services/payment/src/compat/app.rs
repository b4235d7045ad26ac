//! The use cases that return the released payment.

use tercet_service_kit::page_token::TimePosition;

use super::{dispute::Dispute, payment::Payment};
use crate::{
    App, Error, Filter, RecordRepayment, StoredCall,
    domain::{OperatorAction, PaymentId},
};

/// A payment, with what is needed to discuss it with the processor's support.
#[derive(Debug, Clone)]
pub struct PaymentDetails {
    pub payment: Payment,
    pub disputes: Vec<Dispute>,
    /// The latest, oldest first.
    pub calls: Vec<StoredCall>,
}

impl App {
    #[doc(hidden)]
    pub async fn get_payment(&self, id: PaymentId) -> Result<PaymentDetails, Error> {
        let details = self.load_payment(id).await?;
        Ok(PaymentDetails {
            payment: Payment::from_live(details.payment),
            disputes: details
                .disputes
                .into_iter()
                .map(Dispute::from_live)
                .collect(),
            calls: details.calls,
        })
    }

    #[doc(hidden)]
    pub async fn list_payments(
        &self,
        filter: Filter,
        after: Option<TimePosition>,
        limit: u32,
    ) -> Result<(Vec<Payment>, bool), Error> {
        let (payments, more) = self.load_payments(filter, after, limit).await?;
        Ok((payments.into_iter().map(Payment::from_live).collect(), more))
    }

    #[doc(hidden)]
    pub async fn record_repayment(&self, request: RecordRepayment) -> Result<Payment, Error> {
        self.save_repayment(request).await.map(Payment::from_live)
    }

    #[doc(hidden)]
    pub async fn reopen_payment(
        &self,
        id: PaymentId,
        action: OperatorAction,
    ) -> Result<Payment, Error> {
        let reopened = self.reopen_closed_payment(id, action).await?;
        Ok(Payment::from_live(reopened))
    }
}
