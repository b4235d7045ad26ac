//! A payment and its decisions: pure functions from its state and one input to its next state and events.
//!
//! The caller loads the payment under its row lock. `None` means that the payment has moved on, and the
//! input changes nothing.

#![warn(clippy::arithmetic_side_effects, clippy::as_conversions)]

use tercet_payment_model::{Balance, recovery::MAY_BE_REPAID};
use time::OffsetDateTime;

use crate::domain::{
    InvalidTransition, Money, OrderId, PaymentId, REFUND_FAILED, Reason, Status,
    event::{EventKind, PaymentEvent},
    refund::{Origin, Refund},
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Payment {
    pub id: PaymentId,
    pub order_id: OrderId,
    pub status: Status,
    /// The amount to charge.
    pub amount: Money,
    pub captured_minor: i64,
    pub refunded_minor: i64,
    /// What the shop is no longer entitled to: the amounts of completed returns, whatever they got, or everything
    /// after an undo.
    pub returned_minor: i64,
    /// The amount of the return whose refund is open. That refund may be smaller.
    pub returning_minor: i64,
    /// See [`Balance::goodwill`].
    pub goodwill_minor: i64,
    /// The goodwill when the latest return's refund began.
    pub earlier_goodwill_minor: i64,
    /// An operator's open refund, once an attempt has not ended it.
    pub delayed_refund_minor: i64,
    /// The pending refunds that the latest check has found, and that no worker is making.
    pub pending_outside_minor: i64,
    /// See [`Balance::debt`]. Only [`settle`](Self::settle) changes it.
    pub owed_minor: i64,
    /// Why the debt last grew. It stays when the debt has ended.
    pub refund_failure: Option<Reason>,
    /// The amount that an operator paid the customer without the processor.
    pub repaid_minor: i64,
    /// Withdrawn by disputes that are open.
    pub disputed_minor: i64,
    /// Withdrawn by disputes that were lost.
    pub charged_back_minor: i64,
    /// An open payment has it from the moment that its intent must be cancelled for it.
    pub decline_reason: Option<Reason>,
    /// The processor's ID of the charge, once it is known.
    pub gateway_intent_id: Option<String>,
    /// A saga's request to refund everything; it waits for the charge's outcome or is in progress.
    pub undo: Option<Origin>,
    /// An operator reopened it after it was closed without a capture: anything that was captured is refunded.
    pub is_reopened: bool,
    /// Why the undo is delayed or refused, as last published.
    pub reported_reason: Option<Reason>,
    pub version: i64,
    pub created_at: OffsetDateTime,
    pub updated_at: OffsetDateTime,
}

/// The definite outcome of a charge. A timeout or a server error is none of these.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ChargeOutcome {
    Captured,
    Declined(Reason),
    /// The intent is cancelled: a confirm that is still in progress cannot capture anything.
    Canceled,
}

/// The payment after a decision, and the events to publish.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PaymentDecision {
    pub payment: Payment,
    pub events: Vec<PaymentEvent>,
}

/// Why an operator's refund is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RefundRejected {
    #[error("the payment is {0}: there is nothing to refund")]
    NotCharged(Status),
    #[error("a refund is already in progress")]
    InProgress,
    #[error("at most {remaining} can be refunded")]
    TooLarge { remaining: tercet_money::Money },
    #[error("the customer is owed {owed}: pending refunds and lost disputes count as paid")]
    BeyondDebt { owed: tercet_money::Money },
}

/// The effect of an undo.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Undo {
    /// The processor is being called. The transaction that records its answer decides the undo, too.
    Wait(Payment),
    /// Refund the remainder.
    Refund(Payment),
    /// There is nothing to refund.
    Done(PaymentDecision),
    /// Another undo is in progress.
    InProgress,
}

impl Payment {
    /// Applies the outcome of the charge. A waiting undo is decided in the same step, so that a
    /// CHARGED payment never has an undo that is still waiting.
    #[must_use]
    pub(crate) fn finish_charge(&self, outcome: ChargeOutcome) -> Option<PaymentDecision> {
        match self.status {
            Status::Charging | Status::OutcomeUnknown => {}
            _ => return None,
        }
        if self.is_reopened {
            return Some(self.finish_reopened(&outcome));
        }
        let mut after = self.clone();
        let saved = after.decline_reason.take();
        let mut events = Vec::with_capacity(2);
        match outcome {
            ChargeOutcome::Captured => {
                after.captured_minor = self.amount.minor();
                after.status = Status::Charged;
                events.push(EventKind::Charged {
                    amount: self.amount,
                });
                if self.undo.is_some() {
                    after.status = Status::Refunding;
                }
            }
            ChargeOutcome::Canceled if self.undo.is_some() => {
                after.status = Status::Voided;
                events.push(EventKind::Voided { changed: true });
            }
            ChargeOutcome::Canceled => {
                let reason = saved.unwrap_or_else(|| Reason::from_code("CHARGE_CANCELED"));
                after.decline(reason, &mut events);
            }
            // A worker that has lost its claim may have seen only the cancel.
            ChargeOutcome::Declined(reason) => after.decline(saved.unwrap_or(reason), &mut events),
        }
        Some(after.with_events(events))
    }

    /// It stays open until its intent is cancelled.
    pub(super) fn begin_decline(&self, reason: Reason) -> PaymentDecision {
        let mut after = self.clone();
        after.decline_reason = Some(reason);
        after.with_events([])
    }

    fn decline(&mut self, reason: Reason, events: &mut Vec<EventKind>) {
        self.status = Status::Declined;
        self.decline_reason = Some(reason.clone());
        events.push(EventKind::Declined { reason });
        if self.undo.is_some() {
            events.push(EventKind::Voided { changed: false });
        }
    }

    /// No saga waits for this outcome: it got one when the payment was closed.
    fn finish_reopened(&self, outcome: &ChargeOutcome) -> PaymentDecision {
        let mut after = self.clone();
        if *outcome == ChargeOutcome::Captured {
            after.status = Status::Refunding;
            after.captured_minor = self.amount.minor();
            let amount = self.amount;
            return after.with_events([EventKind::CapturedLate { amount }]);
        }
        after.is_reopened = false;
        after.status = match after.decline_reason {
            Some(_) => Status::Declined,
            None => Status::Voided,
        };
        after.with_events([])
    }

    /// Nothing may be captured any more, and what was captured must be refunded.
    pub(crate) fn must_be_undone(&self) -> bool {
        self.undo.is_some() || self.is_reopened
    }

    /// If its charge is open, the intent must be cancelled.
    pub(crate) fn must_be_canceled(&self) -> bool {
        self.must_be_undone() || self.decline_reason.is_some()
    }

    /// The origin of a refund of the remainder. A late capture is refunded until it succeeds: its order
    /// was closed without it, so a refusal cannot be final.
    pub(crate) fn remainder_origin(&self) -> Origin {
        let origin = self.undo.filter(|_| !self.is_reopened);
        origin.unwrap_or(Origin::Undo)
    }

    /// Reopens a payment that was closed without a capture, to query the processor again.
    pub(crate) fn reopen(&self) -> Result<Self, InvalidTransition> {
        let to = Status::OutcomeUnknown;
        match self.status {
            Status::Declined | Status::Voided => Ok(Self {
                status: to,
                is_reopened: true,
                ..self.clone()
            }),
            from => Err(InvalidTransition { from, to }),
        }
    }

    /// The amount that was captured and not refunded: the processor's limit for further refunds.
    pub(crate) const fn processor_limit_minor(&self) -> i64 {
        self.captured_minor.saturating_sub(self.refunded_minor)
    }

    /// The amount that the customer has paid and not got back in any way.
    pub(crate) fn net_paid_minor(&self) -> i64 {
        self.balance().remaining()
    }

    /// What a saga refunds. A debt from before a restore is left to an operator, who may have paid it in the lost time.
    pub(crate) fn saga_refund_minor(&self) -> i64 {
        match &self.refund_failure {
            Some(reason) if reason.as_str() == MAY_BE_REPAID => {
                self.net_paid_minor().saturating_sub(self.owed_minor).max(0)
            }
            _ => self.net_paid_minor(),
        }
    }

    /// Whether the customer has got so much back by other means that `refund` is too large.
    pub(crate) fn is_exceeded_by(&self, refund: &Refund) -> bool {
        refund.amount.minor()
            > match refund.origin {
                Origin::Undo | Origin::Cancel => self.saga_refund_minor(),
                Origin::Return => self.returnable_minor(self.share_of(refund)),
                Origin::Operator if refund.is_for_debt => {
                    let pending = self.pending_outside_minor;
                    Balance {
                        pending,
                        ..self.balance()
                    }
                    .debt()
                }
                Origin::Operator => self.net_paid_minor(),
            }
    }

    /// The undo has had its outcome, and must not get a second one. The shop stays entitled to nothing.
    pub(super) fn forget_undo(&mut self) {
        if self.must_be_undone() {
            self.goodwill_minor = self
                .goodwill_minor
                .saturating_sub(self.balance().entitled())
                .max(0);
            self.returned_minor = self.captured_minor;
        }
        self.undo = None;
        self.reported_reason = None;
        self.is_reopened = false;
    }

    /// Whether an operator's refund is the payment of a debt. It may then not be larger, unless that `is_intended`.
    pub(crate) fn is_for_debt(
        &self,
        amount: Money,
        is_intended: bool,
    ) -> Result<bool, RefundRejected> {
        let owed = tercet_money::Money {
            minor: self.balance().debt(),
            currency: self.amount.currency(),
        };
        let is_for_debt = self.has_had_debt() && !is_intended;
        if is_for_debt && amount.minor() > owed.minor {
            return Err(RefundRejected::BeyondDebt { owed });
        }
        Ok(is_for_debt)
    }

    /// Starts an operator's refund of a part or of the remainder.
    pub(crate) fn start_refund(&self, amount: Money) -> Result<Self, RefundRejected> {
        let remaining = tercet_money::Money {
            minor: self.net_paid_minor(),
            currency: self.amount.currency(),
        };
        match self.status {
            Status::Charged => {}
            Status::Refunding => return Err(RefundRejected::InProgress),
            other => return Err(RefundRejected::NotCharged(other)),
        }
        if amount.currency() != remaining.currency || amount.minor() > remaining.minor {
            return Err(RefundRejected::TooLarge { remaining });
        }
        Ok(Self {
            status: Status::Refunding,
            ..self.clone()
        })
    }

    /// Applies a saga's first request to refund everything.
    #[must_use]
    pub(crate) fn request_undo(&self, origin: Origin) -> Undo {
        let mut after = self.clone();
        after.undo = Some(origin);
        match self.status {
            Status::Charging | Status::OutcomeUnknown | Status::Refunding
                if self.must_be_undone() =>
            {
                Undo::InProgress
            }
            // REFUNDING: an operator's refund is in progress, and the remainder follows.
            Status::Charging | Status::OutcomeUnknown | Status::Refunding => Undo::Wait(after),
            Status::Charged if self.saga_refund_minor() == 0 => {
                let events = [after.undo_outcome(), after.settle(None)];
                Undo::Done(after.with_events(events.into_iter().flatten()))
            }
            Status::Charged => {
                after.status = Status::Refunding;
                Undo::Refund(after)
            }
            Status::Declined | Status::Voided => {
                Undo::Done(after.with_events([EventKind::Voided { changed: false }]))
            }
            Status::Refunded => {
                let amount = self.amount;
                let changed = false;
                Undo::Done(after.with_events([EventKind::Refunded { amount, changed }]))
            }
        }
    }

    /// Applies the success of `refund`, which was open.
    #[must_use]
    pub(crate) fn finish_refund(&self, refund: &Refund) -> Option<PaymentDecision> {
        if self.status != Status::Refunding {
            return None;
        }
        let amount = refund.amount;
        let mut after = self.clone();
        after.delayed_refund_minor = 0;
        let is_by_operator = refund.origin == Origin::Operator;
        let mut events = Vec::from_iter(after.count_refund(amount, is_by_operator));
        after.status = after.status_without_refund();
        match after.undo_outcome() {
            Some(_) if !is_by_operator => {
                let changed = true;
                events.push(EventKind::Refunded { amount, changed });
            }
            outcome => {
                events.push(EventKind::RefundedWithoutSaga { amount });
                events.extend(outcome);
            }
        }
        events.extend(after.settle(None));
        Some(after.with_events(events))
    }

    /// Adds a refund that is not a return's. A saga's pays no debt: it is for the remainder when it began, without a
    /// refund that has failed since.
    pub(super) fn count_refund(&mut self, amount: Money, pays_debt: bool) -> Option<EventKind> {
        self.pay_back(|after| {
            after.refunded_minor = after.refunded_minor.saturating_add(amount.minor());
            if !pays_debt {
                let room = after.captured_minor.saturating_sub(after.returned_minor);
                let goodwill = after.goodwill_minor.saturating_add(amount.minor());
                after.goodwill_minor = goodwill.min(room).max(after.goodwill_minor);
            }
        })
    }

    /// Ends the open refund without an effect. A waiting undo continues with the remainder, if there is one.
    #[must_use]
    pub(crate) fn drop_refund(&self) -> Option<PaymentDecision> {
        self.end_refund(None)
    }

    /// Ends an operator's refund that has failed. It stays granted, and refunds outside Tercet have paid `paid_minor`.
    pub(crate) fn owe_part(
        &self,
        refund: &Refund,
        paid_minor: i64,
        reason: Reason,
    ) -> Option<PaymentDecision> {
        let unpaid = refund.amount.minor().saturating_sub(paid_minor);
        let promised = self.balance().paid_back().saturating_add(unpaid);
        let mut after = self.clone();
        after.goodwill_minor = self
            .goodwill_minor
            .max(promised.saturating_sub(self.returned_minor));
        after.refund_failure.get_or_insert_with(|| reason.clone());
        after.end_refund(Some(reason))
    }

    /// `reason`: why the debt may grow.
    fn end_refund(&self, reason: Option<Reason>) -> Option<PaymentDecision> {
        (self.status == Status::Refunding).then(|| {
            let mut after = self.clone();
            after.delayed_refund_minor = 0;
            let debt = after.settle(reason);
            after.status = after.status_without_refund();
            let outcome = after.undo_outcome();
            let ended = (self.delayed_refund_minor > 0).then(|| after.pending_changed());
            let events = [outcome, ended, debt, after.settle(None)];
            after.with_events(events.into_iter().flatten())
        })
    }

    /// The state after a refund. An undo that arrived during it refunds the remainder.
    fn status_without_refund(&self) -> Status {
        match self.net_paid_minor() {
            0 => Status::Refunded,
            _ if self.must_be_undone() && self.saga_refund_minor() > 0 => Status::Refunding,
            _ => Status::Charged,
        }
    }

    /// The outcome for a waiting undo that has nothing left to refund.
    fn undo_outcome(&mut self) -> Option<EventKind> {
        let is_done = self.status != Status::Refunding && self.undo.is_some() && !self.is_reopened;
        if self.status == Status::Charged {
            self.forget_undo();
        }
        let amount = self.amount;
        let changed = false;
        is_done.then_some(EventKind::Refunded { amount, changed })
    }

    /// Applies a call without a definite answer. Each new reason is reported once to a waiting undo.
    #[must_use]
    pub(crate) fn delay(&self, reason: Reason) -> Option<PaymentDecision> {
        let mut after = self.clone();
        if self.status == Status::Charging {
            after.status = Status::OutcomeUnknown;
        }
        self.status
            .is_open()
            .then(|| after.report(reason, |reason| EventKind::RefundDelayed { reason }))
    }

    /// Applies the processor's refusal of `refund`. The undo of a charge is retried; for the others the
    /// refusal is final, and the money stays. But if the card takes no refund, it ends with a debt, as if it had
    /// succeeded and then failed.
    #[must_use]
    pub(crate) fn refuse_refund(&self, refund: &Refund, reason: Reason) -> Option<PaymentDecision> {
        if self.status != Status::Refunding {
            return None;
        }
        let mut after = self.clone();
        Some(match refund.origin {
            Origin::Undo | Origin::Cancel if reason.as_str() == REFUND_FAILED => {
                after.status = match self.net_paid_minor() {
                    0 => Status::Refunded,
                    _ => Status::Charged,
                };
                let outcome = after.undo_outcome();
                let debt = after.settle(Some(reason));
                after.with_events(outcome.into_iter().chain(debt))
            }
            Origin::Operator if reason.as_str() == REFUND_FAILED => {
                return self.owe_part(refund, 0, reason);
            }
            Origin::Undo => after.report(reason, |reason| EventKind::RefundRefused {
                reason,
                is_final: false,
            }),
            Origin::Cancel if self.net_paid_minor() > 0 => {
                after.status = Status::Charged;
                after.undo = None;
                after.reported_reason = None;
                let is_final = true;
                after.with_events([EventKind::RefundRefused { reason, is_final }])
            }
            Origin::Cancel | Origin::Operator => return self.drop_refund(),
            Origin::Return => return self.refuse_return(refund, reason),
        })
    }

    /// Reports to the waiting undo why it is not done: one event for each change of the reason, not one
    /// for each attempt, as an outage may last for days. For a reopened payment no saga waits.
    fn report(
        mut self,
        reason: Reason,
        event: impl FnOnce(Reason) -> EventKind,
    ) -> PaymentDecision {
        let undo_waits = self.undo.is_some() && !self.is_reopened;
        if !undo_waits || self.reported_reason.as_ref() == Some(&reason) {
            return self.with_events([]);
        }
        self.reported_reason = Some(reason.clone());
        self.with_events([event(reason)])
    }

    /// Each event takes the next version.
    pub(super) fn with_events(
        mut self,
        kinds: impl IntoIterator<Item = EventKind>,
    ) -> PaymentDecision {
        let mut events = Vec::new();
        for kind in kinds {
            self.version = self.version.saturating_add(1);
            events.push(PaymentEvent {
                payment_id: self.id,
                order_id: self.order_id,
                version: self.version,
                balance: self.balance(),
                kind,
            });
        }
        PaymentDecision {
            payment: self,
            events,
        }
    }
}

#[cfg(test)]
#[path = "payment/tests.rs"]
pub(super) mod tests;
