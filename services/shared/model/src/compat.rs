//! Former names, for programs that were written for an earlier release.

use std::time::Duration;

use crate::{When, lookup::Kind};

impl When {
    /// Whether it is at least this long ago.
    #[deprecated(since = "0.1.1", note = "use `ago`")]
    pub fn is_past_by(self, least: Duration) -> bool {
        self.ago().is_some_and(|ago| ago >= least)
    }
}

impl Kind {
    /// Its name in a sentence.
    #[deprecated(since = "0.1.1", note = "it is serialized as this text")]
    pub fn noun(self) -> &'static str {
        match self {
            Self::Order => "order",
            Self::Saga => "saga",
            Self::Payment => "payment",
            Self::Refund => "refund",
            Self::Reservation => "reservation",
            Self::Event => "event",
            Self::Command => "command",
            Self::Key => "idempotency key",
        }
    }
}

#[cfg(feature = "saga")]
impl crate::guard::Guard {
    /// Returns `None` if this version does not know the stored name.
    pub fn direction(&self) -> Option<tercet_saga::Direction> {
        self.direction.parse().ok()
    }
}
