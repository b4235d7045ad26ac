//! What a participant's event means to a saga. The table in `commands.rs` says which event is which reply.

use serde_json::json;
use tercet_contracts::events::v1 as pb;
use tercet_order_model::domain::InvalidText;
use tercet_saga::{Failure, Notice, Verdict};

use crate::domain::{CancelReason, MissingLine, Sku};

/// The key in a failure's detail.
const MISSING_LINES: &str = "missing_lines";

/// The reasons of `PaymentDeclined` that are more than a declined card, with what the customer is told.
const DECLINES: [(&str, &str); 6] = [
    (
        "RESOURCE_MISSING",
        "the card processor does not know this payment method",
    ),
    (
        "AUTHENTICATION_REQUIRED",
        "the card needs an authentication (3-D Secure): order with customer_present",
    ),
    (
        "AUTHENTICATION_FAILED",
        "the authentication (3-D Secure) failed",
    ),
    (
        "AUTHENTICATION_EXPIRED",
        "the customer did not authenticate in time",
    ),
    (
        "HOLD_CANCELED",
        "the hold on the card expired or was cancelled",
    ),
    (
        "CAPTURE_REFUSED",
        "the hold on the card could not be captured",
    ),
];

/// It arrives by Kafka, or in the ack of a repeated command.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Reply {
    /// The step, or its undo, has taken effect.
    Done,
    /// [`Done`](Self::Done), with the amount that a refund has sent, and the one that became a debt instead.
    Refunded { amount_minor: i64, owed_minor: i64 },
    /// The step has left no effect, and the saga compensates.
    Refused(Failure),
    /// The participant still works on it.
    Waiting { reason: String },
    /// The participant cannot finish until an operator acts.
    Stuck { reason: String },
}

impl tercet_saga::Reply for Reply {
    fn verdict(&self) -> Verdict {
        match self {
            Self::Done | Self::Refunded { .. } => Verdict::Succeeded,
            Self::Refused(failure) => Verdict::Refused(failure.clone()),
            Self::Waiting { reason } => Verdict::Info(Notice::Waiting(reason.clone())),
            Self::Stuck { reason } => Verdict::Info(Notice::Stuck(reason.clone())),
        }
    }
}

impl Reply {
    /// `message` is for the customer.
    pub(super) fn refused(reason: String, message: &str) -> Self {
        Self::Refused(Failure::new(reason, message))
    }

    pub(super) fn declined(reason: String) -> Self {
        let known = DECLINES.iter().find(|(known, _)| *known == reason);
        let message = known.map_or("the payment was declined", |(_, message)| message);
        Self::refused(reason, message)
    }

    pub(super) fn lacks_stock(
        reason: String,
        lines: Vec<pb::MissingLine>,
        message: &str,
    ) -> Result<Self, InvalidText> {
        let mut missing_lines = Vec::new();
        for line in lines {
            missing_lines.push(MissingLine {
                sku: Sku::parse(&line.sku)?,
                requested: line.requested,
                available: line.available,
            });
        }
        Ok(Self::Refused(Failure {
            reason,
            message: message.to_owned(),
            detail: json!({ MISSING_LINES: missing_lines }),
        }))
    }
}

/// Why the order of a saga that has failed is cancelled.
pub(super) fn cancel_reason(failure: &Failure) -> CancelReason {
    let missing_lines = failure.detail.get(MISSING_LINES).cloned();
    CancelReason {
        reason: failure.reason.clone(),
        message: failure.message.clone(),
        // Absent unless stock was missing.
        missing_lines: serde_json::from_value(missing_lines.unwrap_or_default())
            .unwrap_or_default(),
    }
}
