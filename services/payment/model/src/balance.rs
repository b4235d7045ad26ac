//! What the shop may keep of a charge, against what it does keep. The service decides by it, and the tools explain it.

#![warn(clippy::arithmetic_side_effects)]

/// A payment's amounts, in minor units.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Balance {
    pub captured: i64,
    /// What completed returns have asked for, whatever they got.
    pub returned: i64,
    /// What other refunds have granted beyond that.
    pub goodwill: i64,
    pub refunded: i64,
    /// Refunds that are on their way, and that no saga waits for.
    pub pending: i64,
    /// Without the card processor.
    pub repaid: i64,
    /// The [`debt`](Self::debt) as it was last published.
    pub owed: i64,
    /// By open disputes.
    pub disputed: i64,
    /// By lost disputes.
    pub charged_back: i64,
    /// A saga has undone or cancelled the whole payment.
    pub is_undone: bool,
}

impl Balance {
    /// What the customer is owed: all that was granted, less all that has gone back or is on its way. It depends only
    /// on these sums, so not on the order in which they changed.
    pub fn debt(self) -> i64 {
        less(self.unrefunded(), self.charged_back)
    }

    /// What the customer is owed beside the debt if a lost dispute was about other goods than those that came back.
    /// Only a person can know that.
    pub fn unclear(self) -> i64 {
        let most = self.unrefunded().min(less(self.remaining(), self.pending));
        less(most, self.debt())
    }

    /// How much more the customer has got back than they have paid.
    pub fn overpaid(self) -> i64 {
        less(self.gone_back(), self.captured)
    }

    /// What the customer has paid and not got back in any way.
    pub fn remaining(self) -> i64 {
        less(self.captured, self.gone_back())
    }

    /// What the shop may keep, as the order knows it.
    pub fn entitled(self) -> i64 {
        if self.is_undone {
            return 0;
        }
        less(self.captured, self.returned)
    }

    /// How much less the shop keeps than the order expects, once the debt is paid and the pending refunds have arrived.
    pub fn withdrawn(self) -> i64 {
        let leaving = self.pending.saturating_add(self.owed);
        let kept = less(self.remaining(), leaving.saturating_add(self.disputed));
        less(self.entitled(), kept)
    }

    /// All that the shop has granted the customer. A refund first pays what was granted, and the rest of it is goodwill.
    /// It does not fall when a refund fails, when a debt is paid, or when a dispute changes. So a payment that has less
    /// than it has published has lost something.
    pub fn credited(self) -> i64 {
        let promised = self.paid_back().saturating_add(self.owed);
        self.returned.saturating_add(self.goodwill).max(promised)
    }

    /// What was granted, and is neither paid back nor on its way.
    pub fn unrefunded(self) -> i64 {
        let granted = self.credited().min(self.captured);
        less(granted, self.paid_back().saturating_add(self.pending))
    }

    /// By refunds and repayments.
    pub fn paid_back(self) -> i64 {
        self.refunded.saturating_add(self.repaid)
    }

    fn gone_back(self) -> i64 {
        self.paid_back().saturating_add(self.charged_back)
    }
}

/// Never below zero.
fn less(amount: i64, other: i64) -> i64 {
    amount.saturating_sub(other).max(0)
}
