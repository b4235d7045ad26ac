//! What the shop may keep of a charge, against what it does keep.
//!
//! A return does not always get its money: its refund may fail, or a lost dispute may have taken the charge. So the
//! payment counts what returns have asked for, whatever they got. The shop is *entitled* to the rest. It *keeps* what
//! the customer has not got back, is not owed, and does not dispute. After each decision:
//!
//! 1. The shop keeps no more than it is entitled to. An excess, as after a reversed dispute, becomes a debt.
//! 2. A debt never exceeds what the customer has paid and not got back.
//! 3. What the shop keeps less is *withdrawn*: it has left, or is on its way, for a reason that the order does not have.

#![warn(clippy::arithmetic_side_effects, clippy::as_conversions)]

use tercet_payment_model::{Balance, recovery::MAY_BE_REPAID};

use crate::domain::{Money, Reason, Status, event::EventKind, payment::Payment};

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

    /// Adds a debt, and returns its event. `None` if `minor` is zero.
    pub(crate) fn owe(&mut self, minor: i64, reason: Reason) -> Option<EventKind> {
        let amount = Money::new(minor, self.amount.currency()).ok()?;
        // A debt from before a restore keeps its flag, or a saga would refund it.
        let failure = self.refund_failure.as_ref().map(Reason::as_str);
        if self.owed_minor == 0 || failure != Some(MAY_BE_REPAID) {
            self.refund_failure = Some(reason.clone());
        }
        self.owed_minor = self.owed_minor.saturating_add(minor);
        Some(EventKind::RefundFailed {
            amount,
            reason,
            owed_minor: self.owed_minor,
        })
    }

    /// Called before a lost dispute pays a debt. The debt may be that of an operator's refund, which no return has
    /// asked for. So it is remembered, and comes back if the dispute is reversed. It stays withdrawn meanwhile.
    pub(crate) fn remember_debt(&mut self) {
        let credited = self.balance().credited();
        self.goodwill_minor = credited.saturating_sub(self.returned_minor);
    }
}

#[cfg(test)]
#[path = "entitlement/tests.rs"]
mod tests;
