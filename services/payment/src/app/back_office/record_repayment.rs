//! Record that an operator has paid what failed refunds owe the customer, without the card processor. The amount
//! must be exactly what is owed, so a repeated request is rejected and not counted twice.

use tercet_service_kit::owned;

use crate::{
    app::{App, Error, state::lock_payment, transition::save_amounts},
    domain::{Money, OperatorAction, PaymentId, payment::Payment},
    store::back_office::operator_actions::{self, Action},
};

/// An operator's request.
#[derive(Debug, Clone)]
pub(crate) struct RecordRepayment {
    pub payment_id: PaymentId,
    pub amount: Money,
    /// The amount includes what a lost dispute has left unclear.
    pub is_beyond_debt: bool,
    pub action: OperatorAction,
}

impl App {
    /// Returns the payment afterwards.
    #[tracing::instrument(name = "record_repayment", skip_all, fields(
        tercet.payment.id = %request.payment_id,
    ))]
    pub(crate) async fn save_repayment(&self, request: RecordRepayment) -> Result<Payment, Error> {
        let app = self.clone();
        owned(async move {
            let id = request.payment_id;
            let mut tx = app.inner.participant.begin(1).await?;
            let saved = async {
                let before = lock_payment(tx.conn(), id).await?.payment;
                let decision = before.repay(request.amount, request.is_beyond_debt)?;
                operator_actions::record(tx.conn(), id, Action::Repayment, &request.action).await?;
                save_amounts(&mut tx, &before, &[decision]).await?;
                Ok::<_, Error>(lock_payment(tx.conn(), id).await?.payment)
            };
            let saved = saved.await;
            tx.commit("payment.repayment", saved).await
        })
        .await?
    }
}
