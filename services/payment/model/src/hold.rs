//! A hold: the amount is reserved on the card first, and captured by a second command. Until then its payment is
//! CHARGING, and the ledger has no entry.

/// How far a hold has come. It only goes forward, and stays when its payment is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum HoldStage {
    Requested,
    /// The bank waits for the customer (3-D Secure).
    Challenged,
    Held,
    Capturing,
}

impl HoldStage {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Requested => "REQUESTED",
            Self::Challenged => "CHALLENGED",
            Self::Held => "HELD",
            Self::Capturing => "CAPTURING",
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        [
            Self::Requested,
            Self::Challenged,
            Self::Held,
            Self::Capturing,
        ]
        .into_iter()
        .find(|stage| stage.as_str() == text)
    }
}
