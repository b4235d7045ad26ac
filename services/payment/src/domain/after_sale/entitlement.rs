//! The debt to the customer.
//!
//! A return does not always get its money: its refund may fail, or a lost dispute may have taken the charge. So the
//! payment counts what it has granted, whatever the customer got. No decision adds to the debt or subtracts from it.
//! Each changes the sums that it knows of, and then [settles](Payment::settle): [`Balance::debt`] says what is owed.

#![warn(clippy::arithmetic_side_effects, clippy::as_conversions)]

use tercet_payment_model::{Balance, recovery::MAY_BE_REPAID};

use crate::domain::{Money, REFUND_FAILED, Reason, Status, event::EventKind, payment::Payment};

/// Why money is owed that a lost dispute had returned in place of a refund.
pub(crate) const DISPUTE_WON_LATE: &str = "DISPUTE_WON_LATE";

impl Payment {
    pub(crate) fn balance(&self) -> Balance {
        Balance {
            captured: self.captured_minor,
            returned: self.returned_minor,
            goodwill: self.goodwill_minor,
            refunded: self.refunded_minor,
            pending: self
                .delayed_refund_minor
                .saturating_add(self.pending_outside_minor),
            repaid: self.repaid_minor,
            owed: self.owed_minor,
            disputed: self.disputed_minor,
            charged_back: self.charged_back_minor,
            is_undone: self.status == Status::Refunded && self.must_be_undone(),
        }
    }

    pub(crate) fn pending_changed(&self) -> EventKind {
        let minor = self.balance().pending;
        let currency = self.amount.currency();
        EventKind::PendingChanged(tercet_money::Money { minor, currency })
    }

    /// Stores what was granted, before a refund that shows it can fail or a debt that shows it can end.
    pub(crate) fn remember_goodwill(&mut self) {
        let credited = self.balance().credited();
        self.goodwill_minor = credited.saturating_sub(self.returned_minor);
    }

    /// Adds a refund or a repayment with `count`. It pays what was granted, and the rest of it is goodwill. A debt that has
    /// grown meanwhile is left to the caller that knows why.
    pub(crate) fn pay_back(&mut self, count: impl FnOnce(&mut Self)) -> Option<EventKind> {
        self.remember_goodwill();
        let before = std::mem::take(&mut self.owed_minor);
        count(self);
        self.remember_goodwill();
        self.owed_minor = self.balance().debt().min(before);
        self.resolved_since(before)
    }

    /// Sets the debt, and returns an event if it has grown or ended. `reason` is why it may have grown; without one, a
    /// refund of an earlier debt has failed.
    pub(crate) fn settle(&mut self, reason: Option<Reason>) -> Option<EventKind> {
        let before = self.owed_minor;
        self.remember_goodwill();
        self.owed_minor = self.balance().debt();
        let more = self.owed_minor.saturating_sub(before);
        let Ok(amount) = Money::new(more, self.amount.currency()) else {
            return self.resolved_since(before);
        };
        let reason = reason.or_else(|| self.refund_failure.clone());
        let reason = reason.unwrap_or_else(|| Reason::from_code(REFUND_FAILED));
        // A debt from before a restore keeps its flag, or a saga would refund it.
        let failure = self.refund_failure.as_ref().map(Reason::as_str);
        if before == 0 || failure != Some(MAY_BE_REPAID) {
            self.refund_failure = Some(reason.clone());
        }
        Some(EventKind::RefundFailed {
            amount,
            reason,
            owed_minor: self.owed_minor,
        })
    }

    fn resolved_since(&self, owed_before: i64) -> Option<EventKind> {
        let is_resolved = owed_before > 0 && self.owed_minor == 0;
        is_resolved.then_some(EventKind::FailedRefundResolved { repaid: None })
    }

    /// Whether something was granted and did not arrive, now or earlier. An operator's refund is then taken for the
    /// payment of that debt, which somebody else may have made too.
    pub(crate) fn has_had_debt(&self) -> bool {
        let balance = self.balance();
        self.refund_failure.is_some()
            || balance.credited().min(balance.captured) > balance.paid_back()
    }
}

#[cfg(test)]
#[path = "entitlement/tests.rs"]
mod tests;
