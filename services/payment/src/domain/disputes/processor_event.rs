//! An event of the card processor, from a webhook or from polling.

use time::OffsetDateTime;

use crate::domain::PaymentId;

/// It only names the charge to check: events get lost, and arrive twice, late and out of order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ProcessorEvent {
    pub id: String,
    /// For example `refund.failed`.
    pub kind: String,
    pub intent_id: String,
    /// Only the events of our own refunds have it.
    pub payment_id: Option<PaymentId>,
    /// By the processor's clock.
    pub created_at: OffsetDateTime,
}
