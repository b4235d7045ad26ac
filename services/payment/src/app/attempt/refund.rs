//! The calls that refund a charge, and those that read what has become of it.
//!
//! An intent is captured at most once, but it can have many refunds. An idempotency key alone does not prevent a
//! second one, because the processor may forget the key after a day. So each refund carries our ID for it, and an
//! attempt reads before it writes:
//!
//! 1. List the charge's refunds. A worker that crashed after its request has left its refund there, and so has one
//!    whose result was lost in a restore.
//! 2. If ours is listed as succeeded or pending, that state is the result, and nothing is requested.
//! 3. Otherwise request it, under the key that the refund's row determines. If an earlier request is still on its
//!    way, both have the same key, and the processor makes one refund.
//!
//! An attempt never changes the key itself. It reports that the key is spent, and the next key is saved before it is
//! used, so a worker that takes over after a crash uses the same one.

use tercet_crash_point::around;

use super::{Attempt, AttemptResult, STORED_ERROR, unavailable, undecided};
use crate::{
    domain::{
        NextStep, Operation, REFUND_FAILED, REFUND_PENDING, Reason, RefundList, RefundState,
        disputes::dispute::Dispute,
        payment::Payment,
        refund::{Origin, Refund},
    },
    gateway::{CreatedRefund, Failure, Gateway, IntentId, NewRefund},
    store::payments::Record,
};

/// A refund ends if it still fails after so many keys, so that the customer can be paid in another way.
const KEYS_MAX: i32 = 3;
const REFUND_ID_REUSED: &str = "REFUND_ID_REUSED";

impl<G: Gateway> Attempt<G> {
    /// Refunds the money once. `listed` was read just before, and the payment has recorded its other refunds.
    pub(in crate::app) async fn refund(
        &mut self,
        payment: &Payment,
        intent: IntentId,
        refund: Refund,
        listed: &RefundList,
    ) -> AttemptResult {
        match refund.next_step(&listed.refunds) {
            NextStep::Finish => refunded(refund, listed),
            NextStep::Poll => pending(refund, listed),
            _ if let Some(paid_minor) = listed.made_again(&refund) => {
                AttemptResult::MadeAgain(refund, paid_minor)
            }
            _ if payment.is_exceeded_by(&refund) => AttemptResult::RefundTooLarge(refund),
            NextStep::UseNextKey => AttemptResult::KeyTooOld(refund),
            NextStep::Request => self.request_refund(payment, intent, refund, listed).await,
        }
    }

    /// Reads the refunds before each request: a worker that died may have sent it, and a restored database may have
    /// lost it, or others. An `Err` is the result with which the attempt ends.
    pub(in crate::app) async fn read_refunds(
        &mut self,
        record: &Record,
        refund: &Refund,
    ) -> Result<(IntentId, RefundList), AttemptResult> {
        let Some(intent_id) = record.payment.gateway_intent_id.clone() else {
            tracing::error!(tercet.payment.id = %record.payment.id, "charged payment has no intent ID");
            return Err(undecided("INTENT_NOT_KNOWN"));
        };
        let intent = IntentId(intent_id);
        let listed = self.list_refunds(&intent).await;
        let listed = listed.map_err(|failure| not_listed(&record.payment, &failure))?;
        let mut refunds = listed.refunds.iter();
        let own = refunds.find(|entry| entry.refund_id == Some(refund.id));
        let other_amount = own.filter(|entry| entry.amount_minor != refund.amount.minor());
        let is_return = refund.origin == Origin::Return;
        // A return gets what is left of the charge, and a restored payment may show more of that than there was.
        if let Some(entry) = other_amount.filter(|_| is_return)
            && (entry.state != RefundState::Failed || entry.is_reversed)
        {
            return Err(AttemptResult::OtherAmount(refund.id, entry.amount_minor));
        }
        if record.attempts > 1 {
            return Ok((intent, listed));
        }
        // Nothing was sent yet, so one with this ID is from a call that is repeated after a restore.
        match own {
            Some(_) if other_amount.is_some() && !is_return => {
                let refund = refund.clone();
                let reason = Reason::from_code(REFUND_ID_REUSED);
                return Err(AttemptResult::RefundRefused { refund, reason });
            }
            Some(entry) if entry.is_reversed => {
                return Err(AttemptResult::Refunded(
                    refund.clone(),
                    Some(entry.id.clone()),
                ));
            }
            Some(_) => {}
            // A first list without our refund is the usual case, so its call is not logged.
            None => drop(self.calls.0.pop()),
        }
        Ok((intent, listed))
    }

    async fn request_refund(
        &mut self,
        payment: &Payment,
        intent: IntentId,
        refund: Refund,
        listed: &RefundList,
    ) -> AttemptResult {
        let request = NewRefund {
            payment_id: payment.id,
            intent,
            refund_id: refund.id,
            amount_minor: refund.amount.minor(),
            idempotency_key: refund.idempotency_key(payment.id),
        };
        // A repeated request returns the refund's first state, even if it has failed since. The list
        // shows the current one. One that had succeeded is saved so, and the check of its failure records the debt:
        // an operator may have paid that already.
        let state_of = |created: &CreatedRefund| {
            let mut listed = listed
                .refunds
                .iter()
                .filter(|_| created.state == RefundState::Pending);
            let failed =
                listed.find(|entry| entry.id == created.id && entry.state == RefundState::Failed);
            failed.map_or(created.state, |entry| entry.state)
        };
        let create = around("gateway.refund", self.gateway.create_refund(&request));
        let describe = |created: &_| state_of(created).as_str();
        let answer = self.calls.log(Operation::Refund, create, describe).await;
        let id = answer.as_ref().ok().map(|created| created.id.clone());
        match answer.map(|created| state_of(&created)) {
            Ok(RefundState::Succeeded) => AttemptResult::Refunded(refund, id),
            // The list shows the reason, at the next attempt.
            Ok(RefundState::Pending) => pending(refund, &RefundList::default()),
            Ok(RefundState::Failed) => {
                let reason = Reason::from_code(REFUND_FAILED);
                if refund.key_number >= KEYS_MAX - 1 {
                    AttemptResult::RefundRefused { refund, reason }
                } else {
                    AttemptResult::KeySpent { refund, reason }
                }
            }
            Err(Failure::Refused { reason, .. }) => AttemptResult::RefundRefused { refund, reason },
            // The processor may still complete that request. Another key is safe only if the charge has no
            // room for both refunds.
            Err(failure) if failure.is_stored_error() => {
                let reason = Reason::from_code(STORED_ERROR);
                if refund.amount.minor() > payment.processor_limit_minor() / 2 {
                    AttemptResult::KeySpent { refund, reason }
                } else {
                    AttemptResult::RefundRefused { refund, reason }
                }
            }
            // After a restore, the key may belong to a refund whose row is lost.
            Err(failure) if failure.is_key_reused() && listed.is_any_pending() => {
                AttemptResult::OtherRefundPending(refund)
            }
            Err(failure) if failure.is_key_reused() => {
                let reason = Reason::from_code("IDEMPOTENCY_KEY_USED");
                AttemptResult::KeySpent { refund, reason }
            }
            Err(failure) => unavailable(&failure),
        }
    }

    /// Reads the refunds and the disputes of a charge.
    pub(in crate::app) async fn list(
        &mut self,
        intent: &IntentId,
    ) -> Result<(RefundList, Vec<Dispute>), Failure> {
        let refunds = self.list_refunds(intent).await?;
        let list = around("gateway.list_disputes", self.gateway.list_disputes(intent));
        let disputes = self.calls.log(Operation::ListDisputes, list, |_| "LISTED");
        Ok((refunds, disputes.await?))
    }

    async fn list_refunds(&mut self, intent: &IntentId) -> Result<RefundList, Failure> {
        let list = around("gateway.list_refunds", self.gateway.list_refunds(intent));
        let listed = self.calls.log(Operation::ListRefunds, list, |_| "LISTED");
        listed.await
    }
}

pub(in crate::app) fn refunded(refund: Refund, listed: &RefundList) -> AttemptResult {
    let mut all = listed.refunds.iter();
    let own = all
        .find(|entry| entry.refund_id == Some(refund.id) && entry.state == RefundState::Succeeded);
    AttemptResult::Refunded(refund, own.map(|entry| entry.id.clone()))
}

pub(in crate::app) fn pending(refund: Refund, listed: &RefundList) -> AttemptResult {
    let reason = listed.pending_reason(refund.id);
    AttemptResult::RefundPending { refund, reason }
}

/// A refund that was pending stays so when a read fails. Another reason would start its saga's time budget.
fn not_listed(payment: &Payment, failure: &Failure) -> AttemptResult {
    match &payment.reported_reason {
        Some(reason) if reason.as_str() == REFUND_PENDING => AttemptResult::Undecided {
            reason: reason.clone(),
            retry_after: failure.retry_after(),
        },
        _ => unavailable(failure),
    }
}
