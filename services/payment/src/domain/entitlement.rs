//! What the shop may keep of a charge, against what it does keep.
//!
//! A return does not always get its money: its refund may fail, or a lost dispute may have taken the charge. So the
//! payment counts what returns have asked for, whatever they got. The shop is *entitled* to the rest. It *keeps* what
//! the customer has not got back, is not owed, and does not dispute. After each decision:
//!
//! 1. The shop keeps no more than it is entitled to. An excess, as after a reversed dispute, becomes a debt.
//! 2. A debt never exceeds what the customer has paid and not got back.
//! 3. What the shop keeps less is *withdrawn*: it has left for a reason that the order does not have.

#![warn(clippy::arithmetic_side_effects, clippy::as_conversions)]

use tercet_payment_model::recovery::MAY_BE_REPAID;

use crate::domain::{Money, Reason, Status, event::EventKind, payment::Payment};

/// Why money is owed that a lost dispute had returned in place of a refund.
pub(crate) const DISPUTE_WON_LATE: &str = "DISPUTE_WON_LATE";

impl Payment {
    fn entitled_minor(&self) -> i64 {
        if self.status == Status::Refunded && self.must_be_undone() {
            return 0;
        }
        let entitled = self.captured_minor.saturating_sub(self.returned_minor);
        entitled.max(0)
    }

    fn kept_minor(&self) -> i64 {
        let claimed = self.owed_minor.saturating_add(self.disputed_minor);
        self.remaining_minor().saturating_sub(claimed).max(0)
    }

    pub(super) fn withdrawn_minor(&self) -> i64 {
        let withdrawn = self.entitled_minor().saturating_sub(self.kept_minor());
        withdrawn.max(0)
    }

    pub(super) fn excess_minor(&self) -> i64 {
        let excess = self.kept_minor().saturating_sub(self.entitled_minor());
        excess.max(0)
    }

    /// Adds a debt, and returns its event. `None` if `minor` is zero.
    pub(super) fn owe(&mut self, minor: i64, reason: Reason) -> Option<EventKind> {
        let amount = Money::new(minor, self.amount.currency()).ok()?;
        // A debt from before a restore keeps its mark, or a saga would refund it.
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
    /// asked for. So the entitlement is lowered by it, and the debt comes back if the dispute is reversed.
    pub(super) fn remember_debt(&mut self) {
        let paid = self.refunded_minor.saturating_add(self.repaid_minor);
        let promised = paid.saturating_add(self.owed_minor);
        self.returned_minor = self.returned_minor.max(promised);
    }
}

#[cfg(test)]
#[path = "entitlement/tests.rs"]
mod tests;
