//! The states of a payment, and the table of allowed transitions.
//!
//! ```text
//! CHARGING ──▶ CHARGED | DECLINED | VOIDED | REFUNDING      CHARGED ◀──▶ REFUNDING ──▶ REFUNDED
//!     └──▶ OUTCOME_UNKNOWN ──▶ the same four, or CHARGING for a hold
//!               ▲── DECLINED | VOIDED, if an operator reopens them
//!
//! CHARGED ◀──▶ REFUNDED, if a check finds a refund, its failure or a dispute at the processor
//! ```

use std::fmt;

/// The state of a payment. Every update is guarded by the state before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Status {
    /// The charge was requested from the processor, or is about to be.
    Charging,
    /// The charge was requested, and its outcome is not known.
    OutcomeUnknown,
    /// The money was captured.
    Charged,
    /// The card or the processor declined: nothing was captured.
    Declined,
    /// Cancelled before a capture, or a tombstone: nothing was captured and nothing can be.
    Voided,
    /// A refund is in progress.
    Refunding,
    /// The customer has everything back: by refunds, by a lost dispute, or from an operator.
    Refunded,
}

/// The text is not a state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a state of a payment")]
pub struct UnknownStatus(pub String);

/// Every allowed transition, with its name.
pub const TRANSITIONS: [(&str, Status, Status); 17] = {
    use Status::{Charged, Charging, Declined, OutcomeUnknown, Refunded, Refunding, Voided};
    [
        ("lose the outcome", Charging, OutcomeUnknown),
        ("find a hold or a challenge", OutcomeUnknown, Charging),
        ("capture", Charging, Charged),
        ("capture", OutcomeUnknown, Charged),
        ("decline", Charging, Declined),
        ("decline", OutcomeUnknown, Declined),
        ("void", Charging, Voided),
        ("void", OutcomeUnknown, Voided),
        // Captured while an undo was waiting for the outcome.
        ("capture and refund", Charging, Refunding),
        ("capture and refund", OutcomeUnknown, Refunding),
        ("refund", Charged, Refunding),
        ("refund everything", Refunding, Refunded),
        // A partial refund succeeded or was refused.
        ("keep the remainder", Refunding, Charged),
        (
            "return everything without a refund of ours",
            Charged,
            Refunded,
        ),
        ("take back a failed refund", Refunded, Charged),
        ("reopen", Declined, OutcomeUnknown),
        ("reopen", Voided, OutcomeUnknown),
    ]
};

/// The transition is not in the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a payment that is {from} cannot become {to}")]
pub struct InvalidTransition {
    pub from: Status,
    pub to: Status,
}

impl Status {
    /// Staying in the same state is allowed.
    pub fn check_transition(self, to: Self) -> Result<(), InvalidTransition> {
        let is_listed = TRANSITIONS
            .iter()
            .any(|(_, before, after)| (*before, *after) == (self, to));
        if is_listed || self == to {
            Ok(())
        } else {
            Err(InvalidTransition { from: self, to })
        }
    }

    pub const ALL: [Self; 7] = [
        Self::Charging,
        Self::OutcomeUnknown,
        Self::Charged,
        Self::Declined,
        Self::Voided,
        Self::Refunding,
        Self::Refunded,
    ];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Charging => "CHARGING",
            Self::OutcomeUnknown => "OUTCOME_UNKNOWN",
            Self::Charged => "CHARGED",
            Self::Declined => "DECLINED",
            Self::Voided => "VOIDED",
            Self::Refunding => "REFUNDING",
            Self::Refunded => "REFUNDED",
        }
    }

    pub fn parse(text: &str) -> Result<Self, UnknownStatus> {
        Self::ALL
            .into_iter()
            .find(|status| status.as_str() == text)
            .ok_or_else(|| UnknownStatus(text.to_owned()))
    }

    /// Work at the processor remains.
    pub const fn is_open(self) -> bool {
        matches!(
            self,
            Self::Charging | Self::OutcomeUnknown | Self::Refunding
        )
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transitions_outside_the_table_are_rejected_naming_both_states() {
        let mut allowed = 0;
        for from in Status::ALL {
            for to in Status::ALL.into_iter().filter(|to| *to != from) {
                let listed = TRANSITIONS
                    .iter()
                    .filter(|transition| (transition.1, transition.2) == (from, to));
                let listed = listed.count();
                match from.check_transition(to) {
                    Ok(()) => assert_eq!(listed, 1, "{from} to {to}"),
                    Err(error) => {
                        assert_eq!(listed, 0, "{from} to {to}");
                        let text = error.to_string();
                        assert!(text.contains(from.as_str()) && text.contains(to.as_str()));
                    }
                }
                allowed += listed;
            }
            assert_eq!(from.check_transition(from), Ok(()));
        }
        assert_eq!(allowed, TRANSITIONS.len());
    }

    #[test]
    fn refunded_payment_is_never_open_again() {
        for to in Status::ALL {
            assert_eq!(
                Status::Refunded.check_transition(to).is_ok(),
                matches!(to, Status::Refunded | Status::Charged)
            );
        }
    }
}
