//! The check of a captured payment: what the processor lists of its refunds and disputes, against what is
//! recorded. The result depends only on the two, so a check may be repeated at any time.

#![warn(clippy::arithmetic_side_effects, clippy::as_conversions)]

use std::collections::{HashMap, HashSet};

use tercet_payment_model::{
    Balance,
    recovery::{COUNTED_TWICE, MAY_BE_REPAID, is_return_id, is_saga_refund_id},
};

use crate::domain::{
    DisputeState, ListedRefund, Money, Reason, RefundId, RefundState, Status,
    after_sale::entitlement::DISPUTE_WON_LATE,
    disputes::dispute::Dispute,
    event::EventKind,
    payment::{Payment, PaymentDecision},
};

/// The refunds that are recorded.
#[derive(Debug, Clone, Default)]
pub(crate) struct Recorded {
    /// The refund that a worker is making. It is left to that worker.
    pub open: Option<RefundId>,
    /// Our refunds that count as succeeded.
    pub succeeded: HashSet<RefundId>,
    /// The records of earlier checks, by the processor's ID.
    pub refunds: HashMap<String, RefundState>,
}

impl Recorded {
    /// An operator's refund whose row a restore has lost counts as one from outside. A saga's counts only for what the
    /// payment has granted, because otherwise that saga asks for it again.
    fn pending_outside_minor(&self, payment: &Payment, listed: &[ListedRefund]) -> i64 {
        let (mut outside, mut of_sagas) = (0_i64, 0_i64);
        for refund in listed
            .iter()
            .filter(|refund| refund.state == RefundState::Pending)
        {
            let sum = match refund.refund_id {
                Some(id) if self.open == Some(id) => continue,
                Some(id) if is_saga_refund_id(id.uuid()) => &mut of_sagas,
                _ => &mut outside,
            };
            *sum = sum.saturating_add(refund.amount_minor);
        }
        let balance = Balance {
            pending: outside,
            ..payment.balance()
        };
        outside.saturating_add(of_sagas.min(balance.unrefunded()))
    }
}

/// The differences, to be saved in one transaction.
#[derive(Debug, Clone)]
pub(crate) struct Differences {
    /// The payment after all `decisions`.
    pub payment: Payment,
    /// Each moves money once: it is one transaction of the ledger.
    pub decisions: Vec<PaymentDecision>,
    /// Our refunds that had succeeded, and have failed.
    pub failed: Vec<RefundId>,
    /// New and changed ones.
    pub refunds: Vec<ListedRefund>,
    pub disputes: Vec<Dispute>,
    /// The open refund has a failure. Its worker may be about to save the success that preceded it.
    pub must_repeat: bool,
    /// The refunds of returns that a restore has lost, as far as this check has found them.
    lost_returns_minor: i64,
}

impl Differences {
    /// `is_lost`: whether a refund of ours has no row, because the database was restored.
    pub(crate) fn of_refunds(
        payment: &Payment,
        mut recorded: Recorded,
        listed: &[ListedRefund],
        is_lost: impl Fn(RefundId) -> bool,
    ) -> Self {
        let mut found = Self {
            payment: payment.clone(),
            decisions: Vec::new(),
            failed: Vec::new(),
            refunds: Vec::new(),
            disputes: Vec::new(),
            must_repeat: false,
            lost_returns_minor: 0,
        };
        // First, so that a refund that has arrived is not counted twice in its event.
        found.payment.pending_outside_minor = recorded.pending_outside_minor(payment, listed);
        let mut unknown = Vec::new();
        for refund in listed {
            let is_failed = refund.state == RefundState::Failed;
            match recorded.refunds.get(&refund.id) {
                Some(RefundState::Succeeded) if is_failed => found.fail(refund),
                Some(_) => {}
                None if refund.refund_id.is_some() && refund.refund_id == recorded.open => {
                    found.must_repeat |= is_failed;
                }
                None => unknown.push(refund),
            }
        }
        // Each of our refunds that succeeded is one of the processor's. If only failed ones carry its ID, it is
        // the newest of them.
        let mut claim = |refund: &ListedRefund| {
            let id = refund.refund_id;
            id.filter(|id| recorded.succeeded.remove(id))
        };
        unknown.retain(|refund| refund.state == RefundState::Failed || claim(refund).is_none());
        // Earlier releases counted a lost refund again when its request was repeated.
        let is_counted = |refund: &&ListedRefund| {
            recorded.refunds.get(&refund.id) == Some(&RefundState::Succeeded)
        };
        for refund in listed.iter().filter(is_counted) {
            if let Some(id) = claim(refund) {
                found.failed.push(id);
                found.uncount(refund);
            }
        }
        unknown.retain(|refund| {
            let id = claim(refund);
            if let Some(id) = id {
                found.failed.push(id);
                found.fail(refund);
            }
            id.is_none()
        });
        for refund in unknown.into_iter().rev() {
            // Of the attempts of one refund, only the newest can have reached the customer.
            let newest = listed
                .iter()
                .find(|attempt| attempt.refund_id == refund.refund_id);
            let is_newest = newest.is_some_and(|newest| newest.id == refund.id);
            found.add_refund(refund, is_newest && refund.refund_id.is_some_and(&is_lost));
        }
        found
    }

    /// The last part of a check. Any other decision has already published a change of the pending refunds.
    pub(crate) fn finish(&mut self, before: &Payment) {
        let mut after = self.payment.clone();
        let has_changed = after.pending_outside_minor != before.pending_outside_minor;
        // Without that, the debt grows only if `tercet recover` has restored what the customer was granted. No refund
        // and no dispute explains that part, so it is owed, unless its repayment is lost too.
        let debt = after.settle((!has_changed).then(|| Reason::from_code(MAY_BE_REPAID)));
        let is_unpublished = (has_changed && self.decisions.is_empty())
            || (debt.is_none() && after.owed_minor != self.payment.owed_minor);
        let events = [is_unpublished.then(|| after.pending_changed()), debt];
        if events.iter().any(Option::is_some) {
            self.apply(after.with_events(events.into_iter().flatten()));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.refunds.is_empty()
            && self.disputes.is_empty()
            && self.failed.is_empty()
            && self.decisions.is_empty()
    }

    /// The payment counts a lost return only when its saga or `tercet recover` brings its share, or it would count it
    /// twice. But the events must not report its refund as withdrawn. What they report as credited stays the same.
    fn apply(&mut self, mut decision: PaymentDecision) {
        for event in &mut decision.events {
            let balance = &mut event.balance;
            let lost = self.lost_returns_minor.min(balance.goodwill);
            balance.returned = balance.returned.saturating_add(lost);
            balance.goodwill = balance.goodwill.saturating_sub(lost);
        }
        self.payment = decision.payment.clone();
        self.decisions.push(decision);
    }

    /// `refund` counts as refunded, and has failed.
    fn fail(&mut self, refund: &ListedRefund) {
        if let Some(amount) = self.amount_of(refund) {
            let reason = refund.failure_reason.clone();
            let reason = reason.unwrap_or_else(|| Reason::from_code("UNKNOWN"));
            self.apply(self.payment.fail_refund(amount, reason));
            self.refunds.push(refund.clone());
        }
    }

    /// `refund` counts twice. The customer is owed that amount only if a saga has refunded the rest.
    fn uncount(&mut self, refund: &ListedRefund) {
        if let Some(amount) = self.amount_of(refund) {
            let reason = Reason::from_code(COUNTED_TWICE);
            self.apply(self.payment.reverse_refund(amount, reason, false));
        }
    }

    /// `refund` does not count as refunded.
    fn add_refund(&mut self, refund: &ListedRefund, is_lost: bool) {
        // It does not fit if it failed and was made again, or if it already counts as one of ours.
        let amount = self.amount_of(refund);
        let amount = amount.filter(|amount| amount.minor() <= self.payment.processor_limit_minor());
        match (refund.state, amount) {
            (RefundState::Succeeded, Some(amount)) => {
                self.count(refund, amount, is_lost);
                self.refunds.push(refund.clone());
            }
            // The same result as if a check had seen it before it failed.
            (RefundState::Failed, Some(amount))
                if refund.is_reversed && refund.refund_id.is_none() =>
            {
                self.count(refund, amount, is_lost);
                self.fail(refund);
            }
            (RefundState::Failed, Some(amount)) if refund.is_reversed && is_lost => {
                self.count(refund, amount, is_lost);
                self.fail(&ListedRefund {
                    failure_reason: Some(Reason::from_code(MAY_BE_REPAID)),
                    ..refund.clone()
                });
            }
            // An attempt of ours that was repeated: only the settlement report has it, out and back.
            (RefundState::Failed, _) if refund.is_reversed => self.refunds.push(refund.clone()),
            _ => {}
        }
    }

    fn count(&mut self, refund: &ListedRefund, amount: Money, is_lost: bool) {
        let lost_id = refund.refund_id.filter(|_| is_lost).map(RefundId::uuid);
        if lost_id.is_some_and(is_return_id) {
            self.lost_returns_minor = self.lost_returns_minor.saturating_add(amount.minor());
        }
        // A return may be counted already, and its refund then pays that debt. Otherwise its share brings the debt back.
        let pays_debt = lost_id.is_none_or(|id| is_return_id(id) || !is_saga_refund_id(id));
        self.apply(self.payment.refund_outside(amount, pays_debt));
    }

    fn amount_of(&self, refund: &ListedRefund) -> Option<Money> {
        Money::new(refund.amount_minor, self.payment.amount.currency()).ok()
    }

    /// Adds the differences of the disputes. `listed` is newest first.
    pub(crate) fn add_disputes(&mut self, mut recorded: Vec<Dispute>, listed: &[Dispute]) {
        for dispute in listed.iter().rev() {
            let before = recorded
                .iter()
                .find(|known| known.id == dispute.id)
                .cloned();
            // A dispute that is first seen closed was open before, and the ledger shows both.
            if let Some(open) = dispute.before_closing().filter(|_| before.is_none()) {
                self.put_dispute(&mut recorded, &open);
            }
            if self.put_dispute(&mut recorded, dispute) || before.as_ref() != Some(dispute) {
                self.disputes.push(dispute.clone());
            }
        }
    }

    /// Replaces the dispute in `all`, and returns whether that changed the payment. Its amounts are set to the
    /// sums, not changed by a difference: so a check also corrects what was recorded by other rules.
    fn put_dispute(&mut self, all: &mut Vec<Dispute>, dispute: &Dispute) -> bool {
        let at = all.iter().position(|known| known.id == dispute.id);
        let state_before = at.map(|at| all.swap_remove(at).state);
        all.push(dispute.clone());
        let withheld = |state| {
            let disputes = all.iter().filter(|known| known.state == state);
            disputes.fold(0_i64, |sum, known| {
                sum.saturating_add(known.withheld_minor())
            })
        };
        let open = withheld(DisputeState::Open);
        let lost = withheld(DisputeState::Lost);
        let is_changed = state_before != Some(dispute.state)
            || (open, lost) != (self.payment.disputed_minor, self.payment.charged_back_minor);
        if is_changed {
            self.apply(self.payment.change_dispute(dispute.published(), open, lost));
        }
        is_changed
    }
}

/// Why an operator's repayment is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RepaymentRejected {
    #[error("a refund is in progress")]
    RefundInProgress,
    #[error("the charge is disputed: the customer may get the money from the dispute")]
    Disputed,
    #[error("the amount must be what the customer is owed: {owed}")]
    OtherAmount { owed: tercet_money::Money },
}

impl Payment {
    /// Applies an operator's statement that the customer got what is owed, without the processor.
    /// `is_beyond_debt`: they also got what is [unclear](Balance::unclear).
    pub(crate) fn repay(
        &self,
        amount: Money,
        is_beyond_debt: bool,
    ) -> Result<PaymentDecision, RepaymentRejected> {
        let balance = self.balance();
        let unclear = if is_beyond_debt { balance.unclear() } else { 0 };
        let owed = tercet_money::Money {
            minor: balance.debt().saturating_add(unclear),
            currency: self.amount.currency(),
        };
        if self.status == Status::Refunding {
            return Err(RepaymentRejected::RefundInProgress);
        }
        if (amount.minor(), amount.currency()) != (owed.minor, owed.currency) {
            return Err(RepaymentRejected::OtherAmount { owed });
        }
        if self.disputed_minor > 0 {
            return Err(RepaymentRejected::Disputed);
        }
        let mut after = self.clone();
        after.pay_back(|after| after.repaid_minor = after.repaid_minor.saturating_add(owed.minor));
        after.update_status();
        let repaid = Some(amount);
        Ok(after.with_events([EventKind::FailedRefundResolved { repaid }]))
    }

    /// The money is back at the processor, and the customer waits for it. It is not refunded again without an
    /// operator: most refunds fail because the card is closed.
    pub(crate) fn fail_refund(&self, amount: Money, reason: Reason) -> PaymentDecision {
        self.reverse_refund(amount, reason, true)
    }

    /// `was_granted`: it stays so, and is therefore owed.
    fn reverse_refund(&self, amount: Money, reason: Reason, was_granted: bool) -> PaymentDecision {
        let mut after = self.clone();
        after.remember_goodwill();
        after.refunded_minor = self.refunded_minor.saturating_sub(amount.minor());
        if !was_granted {
            after.goodwill_minor = after.goodwill_minor.saturating_sub(amount.minor()).max(0);
        }
        after.update_status();
        after.settle(Some(reason.clone()));
        if was_granted {
            after.refund_failure = Some(reason.clone());
        }
        let owed_minor = after.owed_minor;
        after.with_events([EventKind::RefundFailed {
            amount,
            reason,
            owed_minor,
        }])
    }

    fn refund_outside(&self, amount: Money, pays_debt: bool) -> PaymentDecision {
        let mut after = self.clone();
        let debt = after.count_refund(amount, pays_debt);
        after.update_status();
        let refunded = EventKind::RefundedWithoutSaga { amount };
        after.with_events(debt.into_iter().chain([refunded]))
    }

    /// `open` and `lost`: what all disputes in these states withhold after the change.
    pub(crate) fn change_dispute(&self, dispute: Dispute, open: i64, lost: i64) -> PaymentDecision {
        let mut after = self.clone();
        (after.disputed_minor, after.charged_back_minor) = (open, lost);
        after.update_status();
        // An issuer can reverse a lost dispute, also in parts. If that dispute stood for a refund, this one is owed
        // now.
        let debt = after.settle(Some(Reason::from_code(DISPUTE_WON_LATE)));
        after.with_events(debt.into_iter().chain([EventKind::DisputeChanged(dispute)]))
    }

    /// An open refund keeps the payment REFUNDING: its worker finds the new amounts.
    fn update_status(&mut self) {
        match (self.status, self.net_paid_minor()) {
            (Status::Charged, 0) => self.status = Status::Refunded,
            (Status::Refunded, 1..) => {
                self.status = Status::Charged;
                self.forget_undo();
            }
            _ => {}
        }
    }
}
