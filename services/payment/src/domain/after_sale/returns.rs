//! The refund of a return. A saga waits for it, and it pays no debt of a failed refund.
//!
//! A return completes with its money, with a debt, or with less if the charge has no more. In each case its whole
//! amount lowers the shop's entitlement. Only a refusal that may end, or whose effect is unknown, changes nothing.

use tercet_payment_model::Balance;

use crate::domain::{
    Money, REFUND_FAILED, REFUND_PENDING, Reason, RefundRejected,
    after_sale::entitlement::DISPUTE_WON_LATE,
    event::EventKind,
    payment::{Payment, PaymentDecision},
    refund::Refund,
};

/// Refusals after which the card will not take the refund, however often it is requested.
const PERMANENT_REFUSALS: [&str; 4] = [
    REFUND_FAILED,
    "CHARGE_NOT_REFUNDABLE",
    "EXPIRED_CARD",
    "CARD_DECLINED",
];

impl Payment {
    /// What a return with this share gets: what it would add to the debt. So a lost dispute counts as its refund.
    pub(crate) fn returnable_minor(&self, share_minor: i64) -> i64 {
        let now = self.balance();
        let debt_with = |share_minor| {
            let goodwill = now.credited() - now.returned + share_minor;
            Balance {
                goodwill,
                pending: 0,
                ..now
            }
            .debt()
        };
        debt_with(share_minor) - debt_with(0)
    }

    /// Reports that a return waits behind another refund, which is pending.
    pub(crate) fn report_waiting_return(&self) -> PaymentDecision {
        let reason = Reason::from_code(REFUND_PENDING);
        self.clone()
            .with_events([EventKind::RefundDelayed { reason }])
    }

    /// Starts the refund of `amount` for a return with this share.
    pub(crate) fn start_return(
        &self,
        share_minor: i64,
        amount: Money,
    ) -> Result<Self, RefundRejected> {
        let mut after = self.start_refund(amount)?;
        after.reported_reason = None;
        after.returning_minor = share_minor;
        after.earlier_goodwill_minor = self.goodwill_minor;
        Ok(after)
    }

    /// Ends a return that had got `refunded_minor` before. Zero: it gets nothing. Like the next three, its first
    /// event is the reply to the return.
    pub(crate) fn finish_return_without_refund(
        &self,
        share_minor: i64,
        refunded_minor: i64,
    ) -> PaymentDecision {
        let mut after = self.clone();
        after.count_return(share_minor);
        // A check has found its lost refund, and taken that for goodwill.
        after.goodwill_minor = (after.goodwill_minor - refunded_minor.min(share_minor)).max(0);
        let debt = after.settle(Some(Reason::from_code(DISPUTE_WON_LATE)));
        let most = (share_minor - refunded_minor).max(0);
        let reply = after.return_completed(refunded_minor, false, self.new_debt(&after).min(most));
        after.with_events([Some(reply), debt].into_iter().flatten())
    }

    pub(crate) fn finish_return(&self, refund: &Refund) -> Option<PaymentDecision> {
        let amount = refund.amount;
        let mut after = self.with_return_counted(refund);
        after.refunded_minor += amount.minor();
        // A lost dispute had made the refund smaller, and may have been reversed since.
        let debt = after.settle(Some(Reason::from_code(DISPUTE_WON_LATE)));
        let reply = after.return_completed(amount.minor(), true, self.new_debt(&after));
        after.close_return([Some(reply), debt].into_iter().flatten())
    }

    /// After a permanent refusal the return completes with a debt, as if its refund had succeeded and then failed.
    pub(crate) fn refuse_return(&self, refund: &Refund, reason: Reason) -> Option<PaymentDecision> {
        if !self.is_permanent(&reason) {
            let is_final = true;
            let reply = EventKind::RefundRefused { reason, is_final };
            return self.clone().close_return([reply]);
        }
        self.owe_return(refund, 0, reason)
    }

    /// Completes a return without its refund. Refunds outside Tercet have paid `paid_minor` since that began. A check has
    /// taken them for goodwill, as far as they have paid no earlier debt.
    pub(crate) fn owe_return(
        &self,
        refund: &Refund,
        paid_minor: i64,
        reason: Reason,
    ) -> Option<PaymentDecision> {
        let mut after = self.with_return_counted(refund);
        let new_goodwill = (after.goodwill_minor - self.earlier_goodwill_minor).max(0);
        after.goodwill_minor -= paid_minor.min(refund.amount.minor()).min(new_goodwill);
        // Also without a debt, so that an operator's refund does not pay it once more.
        after.refund_failure.get_or_insert_with(|| reason.clone());
        let debt = after.settle(Some(reason));
        let reply = after.return_completed(0, false, self.new_debt(&after));
        after.close_return([Some(reply), debt].into_iter().flatten())
    }

    fn new_debt(&self, after: &Self) -> i64 {
        (after.owed_minor - self.owed_minor).max(0)
    }

    fn is_permanent(&self, reason: &Reason) -> bool {
        // The processor may also refuse to refund the rest of a charge whose dispute is partly lost.
        let is_lost = self.disputed_minor == 0 && self.charged_back_minor > 0;
        PERMANENT_REFUSALS.contains(&reason.as_str())
            || (is_lost && reason.as_str() == "CHARGE_DISPUTED")
    }

    fn with_return_counted(&self, refund: &Refund) -> Self {
        let mut after = self.clone();
        after.count_return(self.share_of(refund));
        after
    }

    /// The share of the return whose refund is open. An earlier release stored none.
    pub(crate) fn share_of(&self, refund: &Refund) -> i64 {
        self.returning_minor.max(refund.amount.minor())
    }

    fn count_return(&mut self, share_minor: i64) {
        self.remember_goodwill();
        self.returned_minor = self.returned_minor.saturating_add(share_minor);
    }

    fn return_completed(&self, minor: i64, changed: bool, owed_minor: i64) -> EventKind {
        let currency = self.amount.currency();
        EventKind::ReturnCompleted {
            refunded: tercet_money::Money { minor, currency },
            changed,
            owed_minor,
        }
    }

    /// Reports each reason once.
    pub(crate) fn delay_return(&self, reason: Reason) -> PaymentDecision {
        let mut after = self.clone();
        let is_new = after.reported_reason.replace(reason.clone()).as_ref() != Some(&reason);
        after.with_events(is_new.then_some(EventKind::RefundDelayed { reason }))
    }

    fn close_return(
        mut self,
        events: impl IntoIterator<Item = EventKind>,
    ) -> Option<PaymentDecision> {
        self.reported_reason = None;
        self.returning_minor = 0;
        let replied = self.with_events(events);
        let mut closed = replied.payment.drop_refund()?;
        closed.events.splice(..0, replied.events);
        Some(closed)
    }
}
