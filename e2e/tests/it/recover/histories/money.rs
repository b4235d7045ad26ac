//! The steps of operators and banks: refunds without goods, disputes and debts.

use tercet_contracts::payment::v1::{Payment, RecordRepaymentRequest, RefundPartRequest};
use uuid::Uuid;

use super::{
    calls::{ask, post},
    history::Phase,
    play::Play,
};
use crate::fixture::Fixture;

impl Play {
    /// Calls one of the simulator's own paths for the payment. Returns whether there was anything to change.
    pub(super) async fn simulate(&self, fixture: &Fixture, path: &str, query: &str) -> bool {
        post(
            fixture,
            &format!("sim/{path}/{}{query}", self.order.payment_id),
            &[],
        )
        .await
    }

    pub(super) async fn dispute(&mut self, fixture: &Fixture, status: &str) {
        if self
            .simulate(fixture, "dispute", &format!("?status={status}"))
            .await
        {
            self.has_open_dispute = status == "needs_response";
        }
    }

    pub(super) async fn refund_goodwill(&mut self, fixture: &Fixture, minor: i64) {
        let payment = fixture.payment(&self.order).await.unwrap_or_default();
        if self.refund(fixture, minor).await {
            self.world.goodwill_minor += minor;
            if self.world.unrecorded_minor(payment.repaid_minor) > 0 {
                self.world.unlimited_minor += minor;
            }
        }
    }

    pub(super) async fn refund_outside(&mut self, fixture: &Fixture, minor: i64) {
        let Some(payment) = fixture.payment(&self.order).await else {
            return;
        };
        let amount = minor.to_string();
        let form = [
            ("payment_intent", payment.gateway_payment_id.as_str()),
            ("amount", amount.as_str()),
        ];
        if post(fixture, "v1/refunds", &form).await {
            self.world.goodwill_minor += minor;
            self.world.unlimited_minor += minor;
        }
    }

    /// A transfer that a restore has lost is recorded again, and not made again.
    pub(super) async fn repay(&mut self, fixture: &Fixture) {
        let Some(payment) = self.payment_with_debt(fixture).await else {
            return;
        };
        let to = &fixture.payment_service;
        let message = RecordRepaymentRequest {
            payment_id: payment.payment_id,
            amount_minor: payment.owed_minor,
            currency: payment.currency,
            actor: "e2e".to_owned(),
            reason: "a bank transfer".to_owned(),
        };
        // If its response is lost, the repeated call is refused. So the payment shows whether it was recorded.
        drop(
            ask(async || {
                to.payments()
                    .record_repayment(to.request(message.clone()))
                    .await
            })
            .await,
        );
        let repaid = fixture
            .payment(&self.order)
            .await
            .map_or(0, |it| it.repaid_minor);
        self.world.transferred_minor = self.world.transferred_minor.max(repaid);
    }

    pub(super) async fn refund_debt(&mut self, fixture: &Fixture) {
        if let Some(payment) = self.payment_with_debt(fixture).await
            && self.world.unrecorded_minor(payment.repaid_minor) == 0
        {
            self.has_refunded_debt = self.refund(fixture, payment.owed_minor).await;
        }
    }

    /// A careful operator pays no debt that may be outdated: before the recovery, or after a refund of it.
    async fn payment_with_debt(&self, fixture: &Fixture) -> Option<Payment> {
        let is_current = self.phase != Phase::BeforeRecovery && !self.has_refunded_debt;
        let payment = fixture.payment(&self.order).await;
        payment.filter(|it| is_current && it.owed_minor > 0)
    }

    /// Returns whether it was accepted.
    async fn refund(&self, fixture: &Fixture, amount_minor: i64) -> bool {
        let to = &fixture.payment_service;
        let message = RefundPartRequest {
            refund_id: Uuid::now_v7().to_string(),
            payment_id: self.order.payment_id.clone(),
            amount_minor,
            currency: self.order.currency.clone(),
            actor: "e2e".to_owned(),
            reason: "the customer has called".to_owned(),
        };
        let response =
            ask(async || to.payments().refund_part(to.request(message.clone())).await).await;
        response.is_ok()
    }
}
