//! Saves the results of attempts. Those that finish together share one transaction.
//!
//! No lock is held during an attempt, so the payment may have changed meanwhile: an undo may have arrived, or another
//! worker may have claimed it. The result is therefore applied to the row as it is now:
//!
//! 1. [Lock](lock_guards_and_payments) the guards of the commands that wait for an outcome, and then the payments.
//! 2. [`decide`] what each result means for its locked row. A result that is out of date changes nothing.
//! 3. Save the refunds, the payments, their events, the outcomes of the commands and the log of the calls.
//!
//! All of that commits together, so a saga gets an outcome if and only if the payment has changed accordingly. After a
//! crash before the commit the payment is still open, and a worker repeats the attempt when the lease has expired.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
    time::Duration,
};

use sqlx::PgConnection;
use tercet_batching::{Batch, Job};
use tercet_participant::Transaction;

use super::{Error, state::Inner, transition::Transition};
use crate::{
    domain::{
        AttemptResult, CommandRef, PaymentId, ProcessorCall, Reason, RefundChange, RefundId,
        Status, decide, payment::Payment, refund::Refund,
    },
    store::{
        gateway_attempts::{self, LoggedCall},
        payments::{self, Record},
        refunds::{self, NewRefund, PartialRefundState, Waiting},
    },
};

/// An attempt whose result is not saved yet.
#[derive(Debug)]
pub(super) struct FinishedAttempt {
    /// The payment as the worker claimed it.
    pub(super) claim: Record,
    /// The refund that the attempt was for, if any.
    pub(super) refund: Option<Refund>,
    pub(super) result: AttemptResult,
    pub(super) calls: Vec<ProcessorCall>,
    /// The charge's intent, if the attempt found it out.
    pub(super) intent_id: Option<String>,
    /// The processor's ID of the charge, if the attempt saw the capture.
    pub(super) charge_id: Option<String>,
    pub(super) retry_max: Duration,
}

/// Saves the results of different payments. The output is the payment if the worker must continue with it,
/// under the same lease.
#[derive(Debug)]
pub(super) struct Results(pub(super) Arc<Inner>);

impl Batch for Results {
    type Item = FinishedAttempt;
    type Key = PaymentId;
    type Output = Option<Record>;
    type Error = Error;

    fn key(&self, attempt: &FinishedAttempt) -> PaymentId {
        attempt.claim.payment.id
    }

    async fn run(&self, jobs: &[Job<FinishedAttempt>]) -> Result<Vec<Option<Record>>, Error> {
        let mut tx = self.0.participant.begin(jobs.len()).await?;
        let recorded = self.record(&mut tx, jobs).await;
        let is_refund =
            |job: &Job<FinishedAttempt>| matches!(job.item.result, AttemptResult::Refunded(..));
        if jobs.iter().any(is_refund) {
            tx.commit("payment.mark_refund", recorded).await
        } else {
            tx.commit("payment.mark", recorded).await
        }
    }
}

impl Results {
    async fn record(
        &self,
        tx: &mut Transaction,
        jobs: &[Job<FinishedAttempt>],
    ) -> Result<Vec<Option<Record>>, Error> {
        let claims: Vec<&Record> = jobs.iter().map(|job| &job.item.claim).collect();
        let ids: Vec<PaymentId> = claims.iter().map(|claim| claim.payment.id).collect();
        let mut locked = lock_guards_and_payments(tx.conn(), &claims, &ids).await?;
        let mut transitions = Vec::with_capacity(jobs.len());
        for job in jobs {
            let id = job.item.claim.payment.id;
            let now = locked.remove(&id).ok_or(Error::PaymentNotFound(id))?;
            transitions.extend(transition(now, job));
        }
        let transitions = update_refunds(tx.conn(), transitions).await?;
        let leased = self.0.save(tx, &transitions).await?;
        let calls: Vec<LoggedCall<'_>> = jobs.iter().flat_map(calls).collect();
        gateway_attempts::record(tx.last_statement(), &calls);
        let mut leased: HashMap<_, _> = leased
            .into_iter()
            .map(|record| (record.payment.id, record))
            .collect();
        Ok(ids.iter().map(|id| leased.remove(id)).collect())
    }
}

/// Locks the guards, and then the payments.
///
/// This transaction writes to both, because a command's outcome is stored in its guard. A new command or an
/// undo locks its guard first, and then its payment. If this transaction took the two in the other order, each
/// could wait for the lock that the other has. So it also begins with the guards: those of the charge, the capture and
/// a return. That covers an undo, even one that has arrived since the claim, because a step and its undo are locked
/// together.
///
/// The refund of a cancelled order is the exception. It comes from another saga, and its guard is locked only when its
/// outcome is stored, after the payment. That guard is busy only while the saga repeats its command, and a repeat skips
/// a locked payment, so it does not wait for us. Another command in the repeat's batch may. But a batch gives up a wait
/// after 50 ms and then runs its commands one by one, which releases the guard.
async fn lock_guards_and_payments(
    conn: &mut PgConnection,
    claims: &[&Record],
    ids: &[PaymentId],
) -> Result<HashMap<PaymentId, Record>, Error> {
    let commands: Vec<&CommandRef> = claims
        .iter()
        .flat_map(|claim| {
            [
                claim.charge.as_ref(),
                claim.capture(),
                claim.returning.as_ref(),
            ]
        })
        .flatten()
        .collect();
    Ok(payments::lock_all(conn, ids, &commands).await?)
}

/// Decides what the result changes in `now`, which is the locked row. Returns `None` if it changes nothing.
fn transition(
    now: Record,
    job: &Job<FinishedAttempt>,
) -> Option<(Transition<'_>, RefundChange<'_>)> {
    let attempt = &job.item;
    let claim = job.item.claim.snapshot();
    let mut verdict = decide(now.snapshot(), claim, &attempt.result, attempt.retry_max)?;
    if let Some(refund) = &attempt.refund {
        verdict.count_delayed(refund);
    }
    let mut decision = verdict.decision;
    if let Some(intent_id) = &job.item.intent_id {
        decision.payment.gateway_intent_id = Some(intent_id.clone());
    }
    let transition = Transition {
        undo: now.undo.clone(),
        before: now,
        decision,
        hold: verdict.hold,
        answers_return: verdict.answers_return,
        work: verdict.work,
        trace_context: None,
        charge_id: attempt.charge_id.as_deref(),
        span: &job.span,
    };
    Some((transition, verdict.refund))
}

fn calls(job: &Job<FinishedAttempt>) -> impl Iterator<Item = LoggedCall<'_>> {
    let claim = &job.item.claim;
    job.item.calls.iter().map(|call| LoggedCall {
        payment_id: claim.payment.id,
        attempt: claim.attempts,
        call,
    })
}

/// Changes the refunds' own rows, and returns the transitions that are not out of date.
async fn update_refunds<'a>(
    conn: &mut PgConnection,
    transitions: Vec<(Transition<'a>, RefundChange<'a>)>,
) -> Result<Vec<Transition<'a>>, Error> {
    let finished = transitions.iter().filter_map(|(_, change)| match *change {
        RefundChange::Succeeded(id, theirs) => Some((id, PartialRefundState::Succeeded, theirs)),
        RefundChange::Refused(id) => Some((id, PartialRefundState::Refused, None)),
        _ => None,
    });
    let finished: Vec<_> = finished.collect();
    let closed = refunds::close_all(conn, &finished).await?;
    let mut current = Vec::with_capacity(transitions.len());
    for (transition, change) in transitions {
        if update_refund(conn, change, &transition.decision.payment, &closed).await? {
            current.push(transition);
        }
    }
    Ok(current)
}

/// Changes one refund's row, and returns `false` if the change is out of date. If the payment must now refund the
/// remainder, a new refund is inserted.
async fn update_refund(
    conn: &mut PgConnection,
    change: RefundChange<'_>,
    after: &Payment,
    closed: &HashSet<RefundId>,
) -> Result<bool, Error> {
    let is_current = match change {
        RefundChange::None => return Ok(true),
        RefundChange::Pending(id, reason) => {
            refunds::mark_pending(conn, id, reason).await?;
            return Ok(true);
        }
        RefundChange::BehindAnother(refund) => {
            let reason = Reason::from_code("OTHER_REFUND_PENDING");
            refunds::mark_pending(conn, refund.id, Some(&reason)).await?;
            return Ok(refunds::use_next_key(conn, refund, Waiting::Continues).await?);
        }
        RefundChange::NextKey(refund) => {
            return Ok(refunds::use_next_key(conn, refund, Waiting::Ends).await?);
        }
        RefundChange::Amount(id, minor) => return Ok(refunds::set_amount(conn, id, minor).await?),
        RefundChange::Begin => true,
        RefundChange::Succeeded(id, _) | RefundChange::Refused(id) => closed.contains(&id),
    };
    if is_current && after.status == Status::Refunding {
        let remainder = NewRefund::of_remainder(after, after.remainder_origin());
        refunds::insert_all(conn, &[remainder]).await?;
    }
    Ok(is_current)
}
