//! How money is refunded exactly once, although answers get lost and idempotency keys expire.
//!
//! The refund of an undo or a cancellation has the payment's ID as its `Idempotency-Key`; that of an operator
//! or a return has its own ID. The next key is used only if the processor's list does not show the refund as
//! pending or succeeded, and the key before it is spent: the processor stored a refusal, a 500 or a failed
//! refund under it, got it with another request, or may have forgotten it.

use std::collections::HashMap;

use time::OffsetDateTime;

use crate::domain::{Money, PaymentId, Reason, RefundId};

/// An open refund.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Refund {
    pub id: RefundId,
    pub amount: Money,
    pub origin: Origin,
    /// An operator's, which must not exceed the debt.
    pub is_for_debt: bool,
    pub key_number: i32,
    /// The processor may have forgotten this key, or will soon.
    pub key_is_old: bool,
}

/// Why money is refunded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// The undo of a charge: the remainder, retried until it succeeds.
    Undo,
    /// The cancellation of a confirmed order: the remainder, unless the processor refuses.
    Cancel,
    /// An operator's request: the amount they chose, unless the processor refuses.
    Operator,
    /// A return: its share, or what is left of the charge.
    Return,
}

impl Origin {
    /// Whether it refunds all that is left. Such refunds share the payment's keys.
    pub(crate) const fn takes_all(self) -> bool {
        matches!(self, Self::Undo | Self::Cancel)
    }
}

/// A refund in the processor's list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedRefund {
    /// The processor's ID.
    pub id: String,
    /// Our ID, if the refund carries one.
    pub refund_id: Option<RefundId>,
    pub amount_minor: i64,
    pub state: RefundState,
    pub failure_reason: Option<Reason>,
    /// It failed after its money had left the account, and that money came back.
    pub is_reversed: bool,
    /// By the processor's clock.
    pub created_at: OffsetDateTime,
}

/// The processor's refunds of one charge, newest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RefundList {
    pub refunds: Vec<ListedRefund>,
    /// Why refunds are pending, by the processor's ID.
    pub pending_reasons: HashMap<String, Reason>,
}

impl RefundList {
    /// Whether one in this state carries our ID.
    pub(crate) fn has(&self, id: RefundId, state: RefundState) -> bool {
        let mut refunds = self.refunds.iter();
        refunds.any(|refund| refund.refund_id == Some(id) && refund.state == state)
    }

    /// Whether `refund` has failed, and somebody has refunded outside Tercet since it was made. If so, how much of
    /// that has succeeded. A refund of all that is left needs no such care, because it shrinks by itself.
    pub(crate) fn made_again(&self, refund: &Refund) -> Option<i64> {
        let is_own = |listed: &ListedRefund| listed.refund_id == Some(refund.id);
        let first = self
            .refunds
            .iter()
            .rposition(is_own)
            .filter(|_| !refund.origin.takes_all())?;
        let is_outside = |listed: &&ListedRefund| {
            listed.refund_id.is_none() && listed.state != RefundState::Failed
        };
        let mut outside = self
            .refunds
            .iter()
            .take(first)
            .filter(is_outside)
            .peekable();
        outside.peek()?;
        let succeeded = outside.filter(|listed| listed.state == RefundState::Succeeded);
        Some(succeeded.fold(0, |sum, listed| listed.amount_minor.saturating_add(sum)))
    }

    pub(crate) fn is_any_pending(&self) -> bool {
        let mut refunds = self.refunds.iter();
        refunds.any(|refund| refund.state == RefundState::Pending)
    }

    pub(crate) fn is_ours_pending(&self) -> bool {
        let mut refunds = self.refunds.iter();
        refunds.any(|refund| refund.state == RefundState::Pending && refund.refund_id.is_some())
    }

    /// Why our refund is pending, if the processor says so.
    pub(crate) fn pending_reason(&self, id: RefundId) -> Option<Reason> {
        let mut ours = self
            .refunds
            .iter()
            .filter(|refund| refund.refund_id == Some(id));
        ours.find_map(|refund| self.pending_reasons.get(&refund.id).cloned())
    }
}

/// The processor's state of a refund.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RefundState {
    Succeeded,
    Pending,
    /// Nothing was refunded, and the key is spent.
    Failed,
}

/// The next step of an open refund, decided by the processor's list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NextStep {
    /// It has succeeded.
    Finish,
    /// It is pending: query it again later.
    Poll,
    /// Request it under its current key.
    Request,
    /// The current key is too old to be used: change to the next one first.
    UseNextKey,
}

impl Refund {
    /// Returns the key under which the processor makes this refund only once. It is the payment's ID. A payment can have
    /// several refunds of operators and returns, so those use `refund:{refund_id}`. Later keys end in `:r{n}`.
    pub(crate) fn idempotency_key(&self, payment_id: PaymentId) -> String {
        let first = match self.origin {
            Origin::Undo | Origin::Cancel => payment_id.to_string(),
            Origin::Operator | Origin::Return => format!("refund:{}", self.id),
        };
        match self.key_number {
            0 => first,
            n => format!("{first}:r{n}"),
        }
    }

    /// Decides an attempt, from the processor's list of refunds.
    pub(crate) fn next_step(&self, listed: &[ListedRefund]) -> NextStep {
        let has = |state| {
            let mut listed = listed.iter();
            listed.any(|entry| entry.refund_id == Some(self.id) && entry.state == state)
        };
        if has(RefundState::Succeeded) {
            NextStep::Finish
        } else if has(RefundState::Pending) {
            NextStep::Poll
        } else if self.key_is_old {
            NextStep::UseNextKey
        } else {
            NextStep::Request
        }
    }
}

impl RefundState {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Succeeded => "SUCCEEDED",
            Self::Pending => "PENDING",
            Self::Failed => "FAILED",
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::domain::Currency;

    fn refund(key_number: i32, key_is_old: bool) -> Refund {
        Refund {
            id: Uuid::from_u128(7).into(),
            amount: Money::new(100, Currency::parse("EUR").unwrap()).unwrap(),
            origin: Origin::Undo,
            is_for_debt: false,
            key_number,
            key_is_old,
        }
    }

    fn listed(id: u128, state: RefundState) -> ListedRefund {
        ListedRefund {
            id: format!("re_{id}"),
            refund_id: Some(Uuid::from_u128(id).into()),
            amount_minor: 100,
            state,
            failure_reason: None,
            is_reversed: false,
            created_at: OffsetDateTime::UNIX_EPOCH,
        }
    }

    #[test]
    fn first_idempotency_key_is_the_payment_id() {
        let payment = PaymentId::from(Uuid::from_u128(1));
        let id = "00000000-0000-0000-0000-000000000001";
        assert_eq!(refund(0, false).idempotency_key(payment), id);
        assert_eq!(
            refund(2, false).idempotency_key(payment),
            format!("{id}:r2")
        );
        let part = Refund {
            origin: Origin::Operator,
            ..refund(1, false)
        };
        let key = format!("refund:{}:r1", part.id);
        assert_eq!(part.idempotency_key(payment), key);
    }

    #[test]
    fn refunds_of_others_are_ignored() {
        let others = [
            listed(8, RefundState::Succeeded),
            ListedRefund {
                refund_id: None,
                ..listed(9, RefundState::Succeeded)
            },
        ];
        assert_eq!(refund(0, false).next_step(&others), NextStep::Request);
        let ours = [
            listed(8, RefundState::Failed),
            listed(7, RefundState::Succeeded),
        ];
        assert_eq!(refund(0, false).next_step(&ours), NextStep::Finish);
        // A success under any of our keys finishes it.
        let both = [
            listed(7, RefundState::Failed),
            listed(7, RefundState::Succeeded),
        ];
        assert_eq!(refund(1, true).next_step(&both), NextStep::Finish);
    }

    #[test]
    fn pending_refund_is_polled_even_with_an_old_key() {
        let pending = [listed(7, RefundState::Pending)];
        assert_eq!(refund(0, false).next_step(&pending), NextStep::Poll);
        assert_eq!(refund(0, true).next_step(&pending), NextStep::Poll);
    }

    #[test]
    fn old_key_is_replaced_only_without_a_live_refund_of_ours() {
        assert_eq!(refund(0, true).next_step(&[]), NextStep::UseNextKey);
        let failed = [listed(7, RefundState::Failed)];
        assert_eq!(refund(0, true).next_step(&failed), NextStep::UseNextKey);
        assert_eq!(refund(0, false).next_step(&failed), NextStep::Request);
    }
}
