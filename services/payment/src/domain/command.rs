//! The saga command that waits for a payment's outcome.

use uuid::Uuid;

use crate::domain::refund::Origin;

/// An accepted command; stored with the payment until its outcome is known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CommandRef {
    pub saga_id: Uuid,
    /// For example `charge-payment`.
    pub step: String,
    /// `{saga_id}:{step}:{forward|backward}`.
    pub command_id: String,
}

impl CommandRef {
    /// Why the command refunds: as the undo of a charge, or as a step of the saga that cancels the order.
    pub(crate) fn refund_origin(&self) -> Origin {
        if self.command_id.ends_with(":backward") {
            Origin::Undo
        } else {
            Origin::Cancel
        }
    }
}
