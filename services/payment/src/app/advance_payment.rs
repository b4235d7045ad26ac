//! Advances one leased payment as far as is possible now.
//!
//! The card processor and the database share no transaction, so a worker can die after the processor has acted and
//! before that is saved. Each step is therefore safe to repeat:
//!
//! 1. The payment's row says what to do: charge, hold, cancel or refund. The worker has no other state to lose.
//! 2. One attempt (`attempt/`) calls the processor outside any transaction, and the lease is renewed meanwhile.
//!    After a crash the lease expires, and another worker makes the attempt again. It uses the same idempotency
//!    keys, so the processor does not move the money twice.
//! 3. One transaction saves the result (`record_attempt.rs`). A crash before its commit is the same as one in step 2.
//!
//! If the result leaves work that can be done immediately, the worker keeps the lease and returns to step 1. An
//! example is the refund of a charge whose undo was already waiting.

use std::{sync::Arc, time::Duration};

use tercet_crash_point::durable;
use tercet_error_chain::chain;
use tercet_service_kit::{
    owned,
    work::{write_failed, wrote},
};
use tercet_statements::acquire;
use tercet_telemetry::propagation;
use tokio::time::{Instant, MissedTickBehavior, interval_at};
use tracing::Instrument;

use super::{
    App, Error,
    attempt::{Attempt, AttemptResult},
    record_attempt::FinishedAttempt,
};
use crate::{
    domain::{
        ChargeOutcome, NextStep, Status,
        payment::Payment,
        refund::{Origin, Refund},
    },
    gateway::Gateway,
    store::{
        StoreError, gateway_attempts,
        payments::{self, Record},
        refunds,
    },
};

/// This many attempts are enough for a charge, its undo, and a few spent keys. A payment that needs more is
/// claimed again.
const STEPS_MAX: usize = 8;

/// Finishes what handlers started. There is one in each process; leases divide the work.
#[derive(Debug)]
pub(crate) struct Worker<G> {
    pub(super) app: App,
    pub(super) gateway: Arc<G>,
    retry_max: Duration,
}

impl<G> Clone for Worker<G> {
    fn clone(&self) -> Self {
        Self {
            app: self.app.clone(),
            gateway: Arc::clone(&self.gateway),
            retry_max: self.retry_max,
        }
    }
}

impl<G: Gateway> Worker<G> {
    /// Creates a worker that waits at most `retry_max` before it tries an open payment again.
    pub(crate) fn new(app: App, gateway: G, retry_max: Duration) -> Self {
        Self {
            app,
            gateway: Arc::new(gateway),
            retry_max,
        }
    }

    /// Advances the payment, and returns whether the processor gave a result that was saved. It never fails, because a
    /// payment that cannot be advanced now is claimed again later.
    pub(super) async fn advance(&self, record: Record) -> bool {
        let command = record
            .undo
            .as_ref()
            .or(record.capture())
            .or(record.charge.as_ref());
        let span = tracing::info_span!(
            "advance_payment",
            tercet.order.id = %record.payment.order_id,
            tercet.payment.id = %record.payment.id,
            tercet.saga.id = command.map(|command| command.saga_id.to_string()),
            tercet.command.id = command.map(|command| &*command.command_id),
        );
        propagation::set_parent(&span, &record.trace_context);
        async {
            let mut has_result = false;
            if let Err(error) = self.try_advance(record, &mut has_result).await {
                write_failed("payment-save", &error);
                tracing::warn!(
                    error = chain(&error),
                    "payment released, next worker will retry"
                );
                return false;
            }
            wrote("payment-save");
            has_result
        }
        .instrument(span)
        .await
    }

    async fn try_advance(&self, mut record: Record, has_result: &mut bool) -> Result<(), Error> {
        for _ in 0..STEPS_MAX {
            match self.step(record, has_result).await? {
                Some(next) => record = next,
                None => break,
            }
        }
        Ok(())
    }

    /// Makes one attempt. Returns the payment if work remains that can be done now.
    async fn step(&self, record: Record, has_result: &mut bool) -> Result<Option<Record>, Error> {
        let mut attempt = Attempt::new(Arc::clone(&self.gateway));
        let mut open_refund = None;
        let result = match (record.payment.status, record.payment.must_be_canceled()) {
            (Status::Charging | Status::OutcomeUnknown, false) => match &record.hold {
                None => self.keep_lease(&record, attempt.charge(&record)).await,
                Some(hold) => {
                    self.keep_lease(&record, Box::pin(attempt.hold(&record, hold)))
                        .await
                }
            },
            (Status::Charging | Status::OutcomeUnknown, true)
                if self.has_no_intent(&record).await? =>
            {
                AttemptResult::Charge(ChargeOutcome::Canceled)
            }
            (Status::Charging | Status::OutcomeUnknown, true) => {
                self.keep_lease(&record, attempt.cancel_charge(&record))
                    .await
            }
            (Status::Refunding, _) => match self.find_open_refund(&record).await? {
                Some(refund) => {
                    open_refund = Some(refund.clone());
                    let refunding = self.refund(&mut attempt, &record, refund);
                    self.keep_lease(&record, refunding).await
                }
                None => return Ok(None),
            },
            (Status::Charged | Status::Declined | Status::Voided | Status::Refunded, _) => {
                return Ok(None);
            }
        };
        log_result(&record.payment, &result, &attempt);
        *has_result = !matches!(result, AttemptResult::Undecided { .. });
        let finished = FinishedAttempt {
            claim: record,
            refund: open_refund,
            result,
            calls: attempt.calls.0,
            intent_id: attempt.intent_id,
            charge_id: attempt.charge_id,
            retry_max: self.retry_max,
        };
        let app = self.app.clone();
        owned(async move { Ok(app.results.submit(finished).await?) }).await?
    }

    /// Makes the attempt for a refund. It starts with the processor's list, which may already contain the refund.
    async fn refund(
        &self,
        attempt: &mut Attempt<G>,
        record: &Record,
        refund: Refund,
    ) -> AttemptResult {
        let (intent, mut listed) = match attempt.read_refunds(record, &refund).await {
            Ok(read) => read,
            Err(result) => return result,
        };
        let mut payment = record.payment.clone();
        // Other refunds and failed ones change how much is left, so they are recorded before this one is requested.
        // If the processor already lists this one as pending or succeeded, nothing will be requested.
        let has_others = listed
            .refunds
            .iter()
            .any(|other| other.refund_id != Some(refund.id));
        let is_live = matches!(
            refund.next_step(&listed.refunds),
            NextStep::Finish | NextStep::Poll
        );
        if !is_live && (has_others || payment.has_had_debt()) {
            match self.check_refund(attempt, &payment, &intent).await {
                Ok(checked) => (listed, payment) = checked,
                Err(result) => return result,
            }
        }
        match attempt.refund(&payment, intent, refund, &listed).await {
            AttemptResult::RefundRefused { refund, reason } => {
                (self.check_refusal(attempt, &payment, refund, reason)).await
            }
            result => result,
        }
    }

    /// Returns whether the undo of a charge needs no call, because no worker has got an intent to confirm.
    ///
    /// Only earlier claims matter, since later ones see the undo. Each of them must have saved its calls: one that has
    /// not may have crashed after its confirm, or may still send it.
    async fn has_no_intent(&self, claim: &Record) -> Result<bool, Error> {
        let payment = &claim.payment;
        let is_undo = payment.undo == Some(Origin::Undo) && !payment.is_reopened;
        if !is_undo || payment.gateway_intent_id.is_some() {
            return Ok(false);
        }
        let app = self.app.clone();
        let id = payment.id;
        let attempt = claim.attempts;
        owned(async move {
            let mut conn = acquire(&app.inner.pool).await?;
            Ok(gateway_attempts::all_ended_at_create(&mut conn, id, attempt).await?)
        })
        .await?
    }

    /// Returns the refund to request, or `None` if this worker has lost its claim. The claim is checked before the call,
    /// not only when its result is saved, because what was refunded already must not be requested again.
    async fn find_open_refund(&self, claim: &Record) -> Result<Option<Refund>, Error> {
        let id = claim.payment.id;
        let attempts = claim.attempts;
        let app = self.app.clone();
        owned(async move {
            let mut conn = acquire(&app.inner.pool).await?;
            let now = payments::find(&mut conn, id).await?;
            let owns_claim = now.is_some_and(|now| {
                now.payment.status == Status::Refunding && now.attempts == attempts
            });
            if !owns_claim {
                return Ok(None);
            }
            let refund = refunds::find_open(&mut conn, id).await?;
            Ok(Some(refund.ok_or(StoreError::NoOpenRefund(id))?))
        })
        .await?
    }

    /// Renews the lease while `attempt` runs. If the lease is lost nevertheless, another worker may repeat
    /// the same call under the same key; the transaction that saves the result checks the claim again.
    async fn keep_lease(
        &self,
        record: &Record,
        attempt: impl Future<Output = AttemptResult>,
    ) -> AttemptResult {
        let interval = self.app.inner.lease.length / 2;
        let mut renewal = interval_at(Instant::now() + interval, interval);
        renewal.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut attempt = std::pin::pin!(attempt);
        loop {
            tokio::select! {
                biased;
                result = &mut attempt => return result,
                _ = renewal.tick() => {}
            }
            // Concurrently, so that a slow database does not delay the attempt.
            tokio::select! {
                biased;
                result = &mut attempt => return result,
                () = self.renew_lease(record) => {}
            }
        }
    }

    async fn renew_lease(&self, record: &Record) {
        let id = record.payment.id;
        let attempts = record.attempts;
        let app = self.app.clone();
        // Owned, because the caller drops this future when the attempt finishes first, and a running
        // statement must not be cancelled.
        let renewed = owned(async move {
            let mut conn = acquire(&app.inner.pool).await?;
            let renew = payments::renew_lease(&mut conn, id, attempts, &app.inner.lease);
            Ok(durable("payment.renew", renew).await?)
        });
        match renewed.await.unwrap_or_else(|error| Err(error.into())) {
            Ok(true) => wrote("payment-lease"),
            Ok(false) => tracing::warn!("payment lease lost, another worker has the payment"),
            Err::<_, Error>(error) => {
                write_failed("payment-lease", &error);
                tracing::warn!(error = chain(&error), "payment lease not renewed");
            }
        }
    }
}

/// Logs what an operator may have to act on. Nothing is logged for a payment without problems.
fn log_result<G>(payment: &Payment, result: &AttemptResult, attempt: &Attempt<G>) {
    let last = attempt.calls.0.last();
    let call = last.map(|call| call.operation.as_str());
    let detail = last.and_then(|call| call.detail.as_deref());
    let request_id = last.and_then(|call| call.request_id.as_deref());
    let status = payment.status.as_str();
    match result {
        AttemptResult::Charge(_)
        | AttemptResult::Challenged(_)
        | AttemptResult::Held
        | AttemptResult::MustCancel(_)
        | AttemptResult::Refunded(..)
        | AttemptResult::RefundPending { .. }
        | AttemptResult::OtherRefundPending(_)
        | AttemptResult::RefundTooLarge(_)
        | AttemptResult::MadeAgain(..)
        | AttemptResult::OtherAmount(..)
        | AttemptResult::KeyTooOld(_) => {}
        AttemptResult::Undecided { reason, .. } => {
            tracing::warn!(%reason, status, call, detail, request_id, "card processor gave no result, will retry");
        }
        AttemptResult::KeySpent { reason, .. } => {
            tracing::warn!(%reason, status, call, detail, request_id, "refund not made, will retry with a new key");
        }
        AttemptResult::RefundRefused { reason, .. } => {
            tracing::error!(%reason, status, call, detail, request_id, "card processor refused the refund");
        }
    }
}
