//! The permissions that a restricted API key needs at the card processor.

use std::fmt;

use crate::Operation;

/// The name of payment-service's readiness check of the card processor and its key.
pub const GATEWAY_CHECK: &str = "gateway";

/// A permission; Write includes Read. `Display` is its name in the card processor's Dashboard.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Permission {
    WriteIntents,
    WriteRefunds,
    ReadDisputes,
    ReadEvents,
}

impl Permission {
    pub const ALL: [Self; 4] = [
        Self::WriteIntents,
        Self::WriteRefunds,
        Self::ReadDisputes,
        Self::ReadEvents,
    ];

    /// The one that allows `operation`.
    pub const fn for_operation(operation: Operation) -> Self {
        match operation {
            Operation::CreateIntent
            | Operation::Confirm
            | Operation::Capture
            | Operation::Cancel
            | Operation::RetrieveIntent
            | Operation::FindIntents => Self::WriteIntents,
            Operation::Refund | Operation::ListRefunds => Self::WriteRefunds,
            Operation::ListDisputes => Self::ReadDisputes,
        }
    }

    /// The one that allows the calls to `path`, which begins after `/v1/`.
    pub fn of_path(path: &str) -> Option<Self> {
        match path.split('/').next()? {
            "payment_intents" => Some(Self::WriteIntents),
            "refunds" => Some(Self::WriteRefunds),
            "disputes" => Some(Self::ReadDisputes),
            "events" => Some(Self::ReadEvents),
            _ => None,
        }
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::WriteIntents => "Payment Intents: Write",
            Self::WriteRefunds => "Charges and Refunds: Write",
            Self::ReadDisputes => "Disputes: Read",
            Self::ReadEvents => "Events: Read",
        })
    }
}
