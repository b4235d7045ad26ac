//! The released events.

use super::dispute::Dispute;
use crate::domain::{Money, OrderId, PaymentId, Reason, event as live};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PaymentEvent {
    pub payment_id: PaymentId,
    pub order_id: OrderId,
    pub version: i64,
    pub kind: EventKind,
}

/// Declares `EventKind` with these variants, and copies each of them from the live kind.
macro_rules! event_kind_with_variants {
    ($($variant:ident { $($field:ident: $type:ty),* },)*) => {
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum EventKind {
            $($variant { $($field: $type),* },)*
            DisputeChanged(Dispute),
        }

        impl EventKind {
            fn from_live(kind: live::EventKind) -> Option<Self> {
                Some(match kind {
                    $(live::EventKind::$variant { $($field),* } => Self::$variant { $($field),* },)*
                    live::EventKind::DisputeChanged(dispute) => {
                        Self::DisputeChanged(Dispute::from_live(dispute))
                    }
                    _ => return None,
                })
            }
        }
    };
}

event_kind_with_variants! {
    Charged { amount: Money },
    Declined { reason: Reason },
    Voided { changed: bool },
    Refunded { amount: Money, changed: bool },
    CapturedLate { amount: Money },
    RefundedWithoutSaga { amount: Money },
    RefundDelayed { reason: Reason },
    RefundRefused { reason: Reason, is_final: bool },
    RefundFailed { amount: Money, reason: Reason, owed_minor: i64 },
    FailedRefundResolved { repaid: Option<Money> },
}

/// The command that an event replies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplyTo {
    Charge,
    Undo,
    UndoProgress,
    Nothing,
}

impl PaymentEvent {
    /// `None` for a kind that was not released. No released method decides such an event.
    pub(super) fn from_live(event: live::PaymentEvent) -> Option<Self> {
        Some(Self {
            payment_id: event.payment_id,
            order_id: event.order_id,
            version: event.version,
            kind: EventKind::from_live(event.kind)?,
        })
    }
}

impl EventKind {
    /// Repeats the live rule, because a `const fn` cannot clone the event to convert it.
    pub const fn reply_to(&self) -> ReplyTo {
        match self {
            Self::Charged { .. } | Self::Declined { .. } => ReplyTo::Charge,
            Self::Voided { .. }
            | Self::Refunded { .. }
            | Self::RefundRefused { is_final: true, .. } => ReplyTo::Undo,
            Self::CapturedLate { .. }
            | Self::RefundedWithoutSaga { .. }
            | Self::RefundFailed { .. }
            | Self::FailedRefundResolved { .. }
            | Self::DisputeChanged(_) => ReplyTo::Nothing,
            Self::RefundDelayed { .. } | Self::RefundRefused { .. } => ReplyTo::UndoProgress,
        }
    }
}
