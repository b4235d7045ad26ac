//! What the shop may keep of a charge, against what it does keep. The service decides by it, and `tercet recover`
//! compares it with the order.

#![warn(clippy::arithmetic_side_effects)]

/// A payment's amounts, in minor units.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Balance {
    pub captured: i64,
    /// What completed returns have asked for, whatever they got.
    pub returned: i64,
    /// What was granted beyond that, and must be remembered because no refund or debt shows it any more.
    pub goodwill: i64,
    pub refunded: i64,
    /// Refunds that no saga has asked for, while they are on their way.
    pub pending: i64,
    /// Without the card processor.
    pub repaid: i64,
    pub owed: i64,
    /// By open disputes.
    pub disputed: i64,
    /// By lost disputes.
    pub charged_back: i64,
    /// A saga has undone or cancelled the whole payment.
    pub is_undone: bool,
}

impl Balance {
    /// What the customer has paid and not got back in any way.
    pub fn remaining(self) -> i64 {
        let back = self.paid_back().saturating_add(self.charged_back);
        self.captured.saturating_sub(back).max(0)
    }

    /// What the shop may keep, as the order knows it.
    pub fn entitled(self) -> i64 {
        if self.is_undone {
            return 0;
        }
        self.captured.saturating_sub(self.returned).max(0)
    }

    /// How much less the shop keeps than it may, once the pending refunds have arrived. Those pay a debt first.
    pub fn withdrawn(self) -> i64 {
        let leaving = self.pending.saturating_sub(self.owed).max(0);
        let kept = self.kept().saturating_sub(leaving).max(0);
        self.entitled().saturating_sub(kept).max(0)
    }

    /// How much more the shop keeps than it may.
    pub fn excess(self) -> i64 {
        let allowed = self.entitled().saturating_sub(self.goodwill).max(0);
        self.kept().saturating_sub(allowed).max(0)
    }

    /// All that the shop has granted the customer. It does not fall when a refund fails, when a debt is paid, or when
    /// a dispute changes. So a payment that has less than it has published has lost something.
    pub fn credited(self) -> i64 {
        let promised = self.paid_back().saturating_add(self.owed);
        self.returned.saturating_add(self.goodwill).max(promised)
    }

    fn kept(self) -> i64 {
        let claimed = self.owed.saturating_add(self.disputed);
        self.remaining().saturating_sub(claimed).max(0)
    }

    /// By refunds and repayments.
    pub fn paid_back(self) -> i64 {
        self.refunded.saturating_add(self.repaid)
    }
}
