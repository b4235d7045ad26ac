//! Check a captured payment: read its refunds and disputes at the processor, and record what is new. Webhooks,
//! polling, an operator's request and a refused refund all lead here, and nothing else decides about these changes.

use tercet_error_chain::chain;
use tercet_model::installation::Installation;
use tercet_participant::Transaction;
use tercet_payment_model::recovery::{self, MAY_BE_REPAID};
use tercet_service_kit::owned;
use tracing::Instrument as _;

use crate::{
    app::{
        App, Error, Worker,
        attempt::{
            Attempt, AttemptResult, STORED_ERROR, pending, refunded, unavailable, undecided,
        },
        state::lock_payment,
        transition::save_amounts,
    },
    domain::{
        NextStep, ProcessorCall, Reason, RefundList, RefundState, Status,
        disputes::{check::Differences, dispute::Dispute},
        event::EventKind,
        payment::Payment,
        refund::Refund,
    },
    gateway::{Failure, Gateway, IntentId},
    store::{
        disputes::{self, checks},
        gateway_attempts::{self, LoggedCall},
        payments, refunds,
    },
};

const CHECK_INCOMPLETE: &str = "CHECK_INCOMPLETE";

/// Why a check recorded nothing.
#[derive(Debug, thiserror::Error)]
pub(in crate::app) enum CheckError {
    #[error(transparent)]
    Gateway(#[from] Failure),
    #[error(transparent)]
    App(#[from] Error),
    /// The processor's lists may be older than the payment.
    #[error("the payment changed during the check")]
    Outdated,
}

impl<G: Gateway> Worker<G> {
    /// `before` was read before this call. `attempt` keeps only the calls of a check that failed.
    pub(in crate::app) async fn check(
        &self,
        attempt: &mut Attempt<G>,
        before: &Payment,
        intent: &IntentId,
    ) -> Result<(RefundList, Differences), CheckError> {
        let first_call = attempt.calls.0.len();
        let (listed, mut disputes) = attempt.list(intent).await?;
        let calls = attempt.calls.0.split_off(first_call);
        disputes.retain(|dispute| {
            let fits = dispute.amount.currency() == before.amount.currency();
            if !fits {
                let dispute = &dispute.id;
                tracing::error!(dispute, "dispute in another currency is not recorded");
            }
            fits
        });
        let app = self.app.clone();
        let before = before.clone();
        let saving = async move {
            let mut tx = app.inner.participant.begin(1).await?;
            let saved = app
                .save_check(&mut tx, &before, &listed, &disputes, &calls)
                .await;
            let saved = tx.commit("payment.check", saved).await?;
            Ok::<_, Error>(saved.map(|found| {
                log_differences(&found);
                (listed, found)
            }))
        };
        let saved = owned(saving.in_current_span()).await;
        saved.map_err(Error::from)??.ok_or(CheckError::Outdated)
    }

    /// A check during a refund. Returns the payment after it. `Err`: the attempt ends here.
    pub(in crate::app) async fn check_refund(
        &self,
        attempt: &mut Attempt<G>,
        payment: &Payment,
        intent: &IntentId,
    ) -> Result<(RefundList, Payment), AttemptResult> {
        match self.check(attempt, payment, intent).await {
            Ok((listed, found)) => Ok((listed, found.payment)),
            Err(CheckError::Gateway(failure)) => Err(unavailable(&failure)),
            Err(CheckError::Outdated) => Err(undecided(CHECK_INCOMPLETE)),
            Err(CheckError::App(error)) => {
                tracing::warn!(error = chain(&error), "check during a refund not saved");
                Err(undecided(CHECK_INCOMPLETE))
            }
        }
    }

    /// A refusal can be final, so it counts only if no refund or dispute explains it. The processor's error
    /// codes do not tell these cases apart.
    pub(in crate::app) async fn check_refusal(
        &self,
        attempt: &mut Attempt<G>,
        payment: &Payment,
        refund: Refund,
        reason: Reason,
    ) -> AttemptResult {
        let intent = IntentId(payment.gateway_intent_id.clone().unwrap_or_default());
        let (listed, payment) = match self.check_refund(attempt, payment, &intent).await {
            Ok(checked) => checked,
            Err(result) => return result,
        };
        match refund.next_step(&listed.refunds) {
            NextStep::Finish => refunded(refund, &listed),
            NextStep::Poll => pending(refund, &listed),
            _ if payment.is_exceeded_by(&refund) => AttemptResult::RefundTooLarge(refund),
            // A restore has lost that one, and it may be this very refund. So no dispute makes the refusal final.
            _ if listed.is_ours_pending() => AttemptResult::OtherRefundPending(refund),
            _ if payment.disputed_minor > 0 => {
                let reason = Reason::from_code("CHARGE_DISPUTED");
                AttemptResult::RefundRefused { refund, reason }
            }
            _ if listed.is_any_pending() && reason.as_str() != STORED_ERROR => {
                AttemptResult::OtherRefundPending(refund)
            }
            _ => AttemptResult::RefundRefused { refund, reason },
        }
    }
}

impl App {
    /// `None`: the payment has changed since `before`.
    async fn save_check(
        &self,
        tx: &mut Transaction,
        before: &Payment,
        listed: &RefundList,
        listed_disputes: &[Dispute],
        calls: &[ProcessorCall],
    ) -> Result<Option<Differences>, Error> {
        let payment = lock_payment(tx.conn(), before.id).await?.payment;
        if payment.version != before.version {
            return Ok(None);
        }
        let (recorded, requested) = checks::load(tx.conn(), payment.id).await?;
        let is_lost = |id| !requested.contains(&id);
        let mut found = Differences::of_refunds(&payment, recorded, &listed.refunds, is_lost);
        let recorded = disputes::of_payment(tx.conn(), payment.id).await?;
        let recorded = recorded.into_iter().map(|stored| stored.dispute).collect();
        found.add_disputes(recorded, listed_disputes);
        found.finish(&payment);
        if payment.status == Status::Refunding {
            self.wake_pending_refund(tx, listed, &mut found).await?;
            // A refund that was refused for a dispute is retried rarely.
            if !found.disputes.is_empty() {
                payments::retry_now(tx.conn(), payment.id).await?;
            }
        }
        if !found.is_empty() {
            checks::save(tx.conn(), &found).await?;
            for dispute in &found.disputes {
                disputes::save(tx.conn(), payment.id, dispute).await?;
            }
            save_amounts(tx, &payment, &found.decisions).await?;
            let calls = calls.iter().map(|call| LoggedCall {
                payment_id: payment.id,
                attempt: 1,
                call,
            });
            gateway_attempts::record(tx.last_statement(), &calls.collect::<Vec<_>>());
        }
        if found.payment.owed_minor > 0 && Installation::read(tx.conn()).await?.is_restored {
            recovery::mark_debts(tx.conn(), Some(payment.id.uuid())).await?;
            found.payment.refund_failure = Some(Reason::from_code(MAY_BE_REPAID));
        }
        Ok(Some(found))
    }

    /// A pending refund is read rarely, so a check that finds its wait ended makes it due.
    async fn wake_pending_refund(
        &self,
        tx: &mut Transaction,
        listed: &RefundList,
        found: &mut Differences,
    ) -> Result<(), Error> {
        let id = found.payment.id;
        let Some(waiting) = refunds::find_pending(tx.conn(), id).await? else {
            return Ok(());
        };
        if listed.has(waiting.id, RefundState::Pending) {
            // Its end has an event of its own, whose check also finds a failure under an earlier key.
            found.must_repeat = false;
        } else if listed.has(waiting.id, RefundState::Succeeded) || !listed.is_any_pending() {
            payments::retry_now(tx.conn(), id).await?;
            self.inner.queue.wake_after_commit(tx);
            // A worker that has read it as pending may be about to save the next long wait.
            found.must_repeat = true;
        }
        Ok(())
    }
}

fn log_differences(found: &Differences) {
    for event in found.decisions.iter().flat_map(|decision| &decision.events) {
        let id = event.payment_id;
        match &event.kind {
            EventKind::RefundFailed { reason, .. } => {
                tracing::error!(tercet.payment.id = %id, %reason, "a refund has not reached the customer");
            }
            EventKind::RefundedWithoutSaga { .. } => {
                tracing::warn!(tercet.payment.id = %id, "refunded outside Tercet");
            }
            EventKind::DisputeChanged(dispute) => {
                let state = dispute.state.as_str();
                let dispute = &dispute.id;
                tracing::warn!(tercet.payment.id = %id, dispute, state, "dispute changed");
            }
            _ => {}
        }
    }
}
