//! The refund of a return. A saga waits for it, and it pays no debt of a failed refund.
//!
//! A return completes with its money, with a debt, or with less if the charge has no more. In each case its whole
//! amount lowers the shop's entitlement. Only a refusal that may end, or whose effect is unknown, changes nothing.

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
    /// What a return with this share gets.
    pub(crate) fn returnable_minor(&self, share_minor: i64) -> i64 {
        share_minor
            .min(self.net_paid_minor() - self.owed_minor)
            .max(0)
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
        after.returned_minor = after.returned_minor.saturating_add(share_minor);
        let owed_minor = after.balance().excess();
        let reply = after.return_completed(refunded_minor, false, owed_minor);
        let debt = after.owe(owed_minor, Reason::from_code(DISPUTE_WON_LATE));
        after.with_events([Some(reply), debt].into_iter().flatten())
    }

    pub(crate) fn finish_return(&self, refund: &Refund) -> Option<PaymentDecision> {
        let amount = refund.amount;
        let mut after = self.with_return_counted(refund);
        after.refunded_minor += amount.minor();
        let resolved = after.reduce_owed(0);
        // A lost dispute had made the refund smaller, and may have been reversed since.
        let owed_minor = after.balance().excess();
        let reply = after.return_completed(amount.minor(), true, owed_minor);
        let debt = after.owe(owed_minor, Reason::from_code(DISPUTE_WON_LATE));
        after.close_return([Some(reply), resolved, debt].into_iter().flatten())
    }

    /// After a permanent refusal the return completes with a debt, as if its refund had succeeded and then failed.
    pub(crate) fn refuse_return(&self, refund: &Refund, reason: Reason) -> Option<PaymentDecision> {
        if !self.is_permanent(&reason) {
            let is_final = true;
            let reply = EventKind::RefundRefused { reason, is_final };
            return self.clone().close_return([reply]);
        }
        let mut after = self.with_return_counted(refund);
        let owed_minor = self.returnable_minor(after.returned_minor - self.returned_minor);
        let reply = after.return_completed(0, false, owed_minor);
        let debt = after.owe(owed_minor, reason);
        after.close_return([Some(reply), debt].into_iter().flatten())
    }

    fn is_permanent(&self, reason: &Reason) -> bool {
        // The processor may also refuse to refund the rest of a charge whose dispute is partly lost.
        let is_lost = self.disputed_minor == 0 && self.charged_back_minor > 0;
        PERMANENT_REFUSALS.contains(&reason.as_str())
            || (is_lost && reason.as_str() == "CHARGE_DISPUTED")
    }

    /// An older program stores no share when it opens the refund.
    fn with_return_counted(&self, refund: &Refund) -> Self {
        let mut after = self.clone();
        let share_minor = self.returning_minor.max(refund.amount.minor());
        after.returned_minor = after.returned_minor.saturating_add(share_minor);
        after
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
