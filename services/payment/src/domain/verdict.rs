//! What the result of an attempt at the card processor means for a payment: [`decide`].
//!
//! A worker can lose its lease without noticing, so two workers may bring results for one payment, in either order.
//! An undo may also arrive during an attempt. The decision therefore compares the payment as the worker claimed it
//! with the locked row:
//!
//! 1. A definite result, such as a capture or a finished refund, is a fact at the processor. It counts from any
//!    worker, unless the payment has already recorded it.
//! 2. Any other result counts only from the worker that still has the claim. A late "no answer" thus cannot postpone
//!    a payment or spend a key that another worker is using.
//! 3. The [`Verdict`] names everything that changes: the payment and its events, its hold, its refund, and when the
//!    work continues.
//!
//! The function is pure, and its caller saves the verdict in one transaction. So a crash leaves all of it or none.

use std::time::Duration;

use crate::domain::{
    ChargeOutcome, HoldStage, Reason, RefundId, Status, backoff,
    payment::{Payment, PaymentDecision},
    refund::{Origin, Refund},
};

/// A saga that waits for this reason has no time budget.
pub(crate) const REFUND_PENDING: &str = "REFUND_PENDING";
/// The processor has accepted the refund, and the card has not taken it.
pub(crate) const REFUND_FAILED: &str = "REFUND_FAILED";
/// The processor's events end a challenge sooner. This read is for one that was missed.
const CHALLENGE_READ_EVERY: Duration = Duration::from_mins(5);
/// A saga captures or releases its hold within moments. This read closes one that it has left, when that expires.
const HOLD_READ_EVERY: Duration = Duration::from_hours(1);

/// The result of an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AttemptResult {
    Charge(ChargeOutcome),
    /// The bank waits for the customer, who has this much time left.
    Challenged(Duration),
    Held,
    /// The charge or the hold has failed. The reason is saved before the cancel, after which the intent no longer
    /// shows it.
    MustCancel(Reason),
    /// With the processor's ID of the refund.
    Refunded(Refund, Option<String>),
    /// Nothing definite. The processor must not be called for `retry_after`.
    Undecided {
        reason: Reason,
        retry_after: Duration,
    },
    /// The processor has accepted the refund and not finished it. That can take days.
    RefundPending {
        refund: Refund,
        reason: Option<Reason>,
    },
    /// The refund was refused because another one is pending. Its key is spent.
    OtherRefundPending(Refund),
    /// The refund was refused, and its key is spent.
    RefundRefused {
        refund: Refund,
        reason: Reason,
    },
    /// The refund was refused, and it is larger than what the customer has not got back by other means.
    RefundTooLarge(Refund),
    /// The refund has failed, and somebody has made it again outside Tercet. So much of that has succeeded.
    MadeAgain(Refund, i64),
    /// No refund was made under this key, and none will be. One under the next key may succeed.
    KeySpent {
        refund: Refund,
        reason: Reason,
    },
    /// The processor may have forgotten the refund's key, and lists no refund of ours.
    KeyTooOld(Refund),
    /// The processor has made the refund of this return before, with this amount.
    OtherAmount(RefundId, i64),
}

/// The work that remains after a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Work {
    /// The caller continues, under its lease.
    Continue,
    /// Any worker continues after this time.
    RetryAfter(Duration),
    Done,
}

impl Work {
    pub(crate) fn wait(self) -> Duration {
        match self {
            Self::RetryAfter(wait) => wait,
            Self::Continue | Self::Done => Duration::ZERO,
        }
    }
}

/// A payment at one moment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Snapshot<'a> {
    pub(crate) payment: &'a Payment,
    pub(crate) hold: Option<HoldStage>,
    /// Claims in this phase.
    pub(crate) attempts: i32,
}

/// Everything that a result changes.
#[derive(Debug)]
pub(crate) struct Verdict<'a> {
    pub(crate) decision: PaymentDecision,
    /// The stage that the hold has reached. Its event is the first of the decision.
    pub(crate) hold: Option<HoldStage>,
    pub(crate) refund: RefundChange<'a>,
    pub(crate) work: Work,
    /// The first event of the decision is a reply to the return.
    pub(crate) answers_return: bool,
}

/// The change of the payment's refunds. If the refund was closed or has another key, the verdict is out of date.
#[derive(Debug, Clone)]
pub(crate) enum RefundChange<'a> {
    None,
    /// The money was captured while an undo was waiting.
    Begin,
    /// With the processor's ID.
    Succeeded(RefundId, Option<&'a str>),
    Refused(RefundId),
    Pending(RefundId, Option<&'a Reason>),
    /// Pending, and the next key.
    BehindAnother(&'a Refund),
    NextKey(&'a Refund),
    Amount(RefundId, i64),
}

/// `now` is the locked row, and `claim` what the worker had read. No wait exceeds `retry_max`, except after a refusal,
/// and for a pending refund or a hold. `None`: the payment has moved on, or another worker has claimed it.
pub(crate) fn decide<'a>(
    now: Snapshot<'_>,
    claim: Snapshot<'_>,
    result: &'a AttemptResult,
    retry_max: Duration,
) -> Option<Verdict<'a>> {
    use RefundChange::{Amount, BehindAnother, NextKey, Pending, Refused, Succeeded};
    let payment = now.payment;
    // A definite result counts from any worker, anything else only from the owner of the claim.
    let owns_claim = payment.status == claim.payment.status && now.attempts == claim.attempts;
    let is_undo_new = payment.undo.is_some() && claim.payment.undo.is_none();
    let unchanged = || Verdict::new(payment.clone().with_events([]));
    let delayed = |reason: &Reason| payment.delay(reason.clone()).map(Verdict::new);
    let is_return = |refund: &Refund| refund.origin == Origin::Return;
    let pending = |refund| {
        let reason = Reason::from_code(REFUND_PENDING);
        let wait = backoff::while_pending(claim.attempts, retry_max);
        let verdict = if is_return(refund) {
            Verdict::for_return(payment.delay_return(reason))
        } else {
            delayed(&reason)?
        };
        Some(verdict.after(wait))
    };
    Some(match result {
        AttemptResult::Charge(outcome) => finish_charge(now, outcome)?,
        AttemptResult::Refunded(refund, id) if is_return(refund) => {
            Verdict::for_return(payment.finish_return(refund)?)
                .with(Succeeded(refund.id, id.as_deref()))
        }
        AttemptResult::Refunded(refund, id) => {
            Verdict::new(payment.finish_refund(refund)?).with(Succeeded(refund.id, id.as_deref()))
        }
        _ if !owns_claim => return None,
        // An undo that arrived during the attempt needs other calls, which are made now.
        AttemptResult::Challenged(_) | AttemptResult::Held if is_undo_new => unchanged(),
        AttemptResult::Undecided { reason, .. } if is_undo_new => delayed(reason)?,
        AttemptResult::Challenged(left) => {
            reach(now, HoldStage::Challenged).after(CHALLENGE_READ_EVERY.min(*left))
        }
        AttemptResult::Held => reach(now, HoldStage::Held).after(HOLD_READ_EVERY),
        AttemptResult::MustCancel(reason) => Verdict::new(payment.begin_decline(reason.clone())),
        AttemptResult::Undecided {
            reason,
            retry_after,
        } => delayed(reason)?.after(if retry_after.is_zero() {
            backoff::after_no_answer(claim.attempts, retry_max)
        } else {
            retry_max.min(*retry_after)
        }),
        AttemptResult::RefundPending { refund, reason } => {
            pending(refund)?.with(Pending(refund.id, reason.as_ref()))
        }
        AttemptResult::OtherRefundPending(refund) => pending(refund)?.with(BehindAnother(refund)),
        AttemptResult::RefundRefused { refund, reason } => {
            let refused = Verdict::new(payment.refuse_refund(refund, reason.clone())?);
            match refund.origin {
                Origin::Undo if refused.work != Work::Done => refused
                    .with(NextKey(refund))
                    .after(backoff::after_refusal(keys_spent(refund), retry_max)),
                Origin::Return => Verdict::for_return(refused.decision).with(Refused(refund.id)),
                Origin::Undo | Origin::Cancel | Origin::Operator => {
                    refused.with(Refused(refund.id))
                }
            }
        }
        AttemptResult::MadeAgain(refund, paid_minor) => made_again(payment, refund, *paid_minor)?,
        // A return gets no reply: its saga repeats the command, which refunds what is left.
        AttemptResult::RefundTooLarge(refund) => {
            Verdict::new(payment.drop_refund()?).with(Refused(refund.id))
        }
        AttemptResult::KeySpent { refund, reason } => delayed(reason)?
            .with(NextKey(refund))
            .after(backoff::after_no_answer(keys_spent(refund), retry_max)),
        AttemptResult::KeyTooOld(refund) => unchanged().with(NextKey(refund)),
        AttemptResult::OtherAmount(id, minor) => unchanged().with(Amount(*id, *minor)),
    })
}

fn made_again(payment: &Payment, refund: &Refund, paid_minor: i64) -> Option<Verdict<'static>> {
    let reason = Reason::from_code(REFUND_FAILED);
    let verdict = if refund.origin == Origin::Return {
        Verdict::for_return(payment.owe_return(refund, paid_minor, reason)?)
    } else {
        Verdict::new(payment.owe_part(refund, paid_minor, reason)?)
    };
    Some(verdict.with(RefundChange::Refused(refund.id)))
}

fn keys_spent(refund: &Refund) -> i32 {
    refund.key_number.saturating_add(1)
}

fn finish_charge(now: Snapshot<'_>, outcome: &ChargeOutcome) -> Option<Verdict<'static>> {
    // A restored database finds the capture of a hold whose command is open again.
    let skips_hold = *outcome == ChargeOutcome::Captured
        && !now.payment.is_reopened
        && now.hold.is_some_and(|stage| stage < HoldStage::Held);
    let hold = skips_hold.then_some(HoldStage::Held);
    let held = now.payment.clone().reach_stage(hold);
    let mut decision = held.payment.finish_charge(outcome.clone())?;
    decision.events.splice(..0, held.events);
    let mut verdict = Verdict::new(decision);
    verdict.hold = hold;
    if verdict.decision.payment.status == Status::Refunding {
        verdict.refund = RefundChange::Begin;
    }
    Some(verdict)
}

/// Each stage is published once.
fn reach(now: Snapshot<'_>, stage: HoldStage) -> Verdict<'static> {
    let hold = (now.hold < Some(stage)).then_some(stage);
    let mut payment = now.payment.clone();
    payment.status = Status::Charging;
    Verdict {
        hold,
        ..Verdict::new(payment.reach_stage(hold))
    }
}

impl<'a> Verdict<'a> {
    /// If the attempt has not ended an operator's `refund`, that may take days, and no goods should leave meanwhile.
    pub(crate) fn count_delayed(&mut self, refund: &Refund) {
        let payment = &mut self.decision.payment;
        let is_delayed = matches!(self.work, Work::RetryAfter(_));
        if is_delayed && refund.origin == Origin::Operator && payment.delayed_refund_minor == 0 {
            payment.delayed_refund_minor = refund.amount.minor();
            let events = [Some(payment.pending_changed()), payment.settle(None)];
            let counted = payment.clone().with_events(events.into_iter().flatten());
            self.decision.payment = counted.payment;
            self.decision.events.extend(counted.events);
        }
    }

    /// The worker continues if the payment is open.
    fn new(decision: PaymentDecision) -> Self {
        let is_open = decision.payment.status.is_open();
        Self {
            decision,
            hold: None,
            refund: RefundChange::None,
            work: if is_open { Work::Continue } else { Work::Done },
            answers_return: false,
        }
    }

    fn for_return(decision: PaymentDecision) -> Self {
        Self {
            answers_return: true,
            ..Self::new(decision)
        }
    }

    fn with(self, refund: RefundChange<'a>) -> Self {
        Self { refund, ..self }
    }

    fn after(self, wait: Duration) -> Self {
        Self {
            work: Work::RetryAfter(wait),
            ..self
        }
    }
}
