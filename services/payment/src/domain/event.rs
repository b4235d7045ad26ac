//! Events of a payment.

use tercet_payment_model::Balance;

use crate::domain::{Money, OrderId, PaymentId, Reason, disputes::dispute::Dispute};

/// One event. Its `version` was taken under the payment's row lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PaymentEvent {
    pub payment_id: PaymentId,
    pub order_id: OrderId,
    pub version: i64,
    /// After the decision that the event belongs to.
    pub balance: Balance,
    pub kind: EventKind,
}

/// The kind of an event, with its data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum EventKind {
    /// The bank waits for the customer before it holds the amount.
    Challenged,
    Held {
        amount: Money,
    },
    Charged {
        amount: Money,
    },
    Declined {
        reason: Reason,
    },
    Voided {
        /// False if there was nothing to void.
        changed: bool,
    },
    Refunded {
        amount: Money,
        /// False if everything had been refunded before.
        changed: bool,
    },
    ReturnCompleted {
        /// Zero if the return gets nothing.
        refunded: tercet_money::Money,
        /// False if no money moves now.
        changed: bool,
        /// The part of the return that became a debt.
        owed_minor: i64,
    },
    /// The processor captured it although the payment was closed.
    CapturedLate {
        amount: Money,
    },
    /// A refund that no saga waits for: an operator's, that of a late capture, or one outside Tercet.
    RefundedWithoutSaga {
        amount: Money,
    },
    /// The undo is still being retried.
    RefundDelayed {
        reason: Reason,
    },
    /// The processor refuses the refund.
    RefundRefused {
        reason: Reason,
        /// False for the undo of a charge, which is retried.
        is_final: bool,
    },
    /// The debt to the customer has grown.
    RefundFailed {
        amount: Money,
        reason: Reason,
        /// The amount that all failed refunds owe the customer now.
        owed_minor: i64,
    },
    /// Nothing is owed any more.
    FailedRefundResolved {
        /// The amount that an operator paid without the processor.
        repaid: Option<Money>,
    },
    DisputeChanged(Dispute),
    /// With all that is on its way now, of the refunds that no saga has asked for.
    PendingChanged(tercet_money::Money),
}

/// The command that an event replies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplyTo {
    /// The final outcome of the hold, if it succeeds.
    Hold,
    /// Progress of the hold, which stays open.
    HoldProgress,
    /// The final outcome of the charge.
    Charge,
    /// The final outcome of the undo.
    Undo,
    /// Progress of the undo, which stays open.
    UndoProgress,
    /// No saga waits for this event.
    Nothing,
}

impl EventKind {
    pub(crate) const fn reply_to(&self) -> ReplyTo {
        match self {
            Self::Challenged => ReplyTo::HoldProgress,
            Self::Held { .. } => ReplyTo::Hold,
            Self::Charged { .. } | Self::Declined { .. } => ReplyTo::Charge,
            Self::Voided { .. }
            | Self::Refunded { .. }
            | Self::ReturnCompleted { .. }
            | Self::RefundRefused { is_final: true, .. } => ReplyTo::Undo,
            Self::CapturedLate { .. }
            | Self::RefundedWithoutSaga { .. }
            | Self::RefundFailed { .. }
            | Self::FailedRefundResolved { .. }
            | Self::PendingChanged(_)
            | Self::DisputeChanged(_) => ReplyTo::Nothing,
            Self::RefundDelayed { .. } | Self::RefundRefused { .. } => ReplyTo::UndoProgress,
        }
    }
}
