//! The states of a reservation, and the transitions between them.
//!
//! ```text
//! PENDING ─▶ COMMITTED | RELEASED | EXPIRED      EXPIRED ─▶ COMMITTED      COMMITTED ─▶ RETURNED
//! REFUSED (nothing was ever reserved)
//! ```

/// Each write of a state is guarded by the state before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// Stock is reserved until the reservation is committed, released or expired.
    Pending,
    /// The stock was sold.
    Committed,
    /// The stock is available again, or was never reserved (a tombstone).
    Released,
    /// The reservation timed out, and its stock is available again.
    Expired,
    /// Stock was missing for at least one line.
    Refused,
    /// The stock was sold and then returned.
    Returned,
}

/// The text is not the name of a state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a reservation state")]
pub struct UnknownState(pub String);

impl State {
    pub const ALL: [Self; 6] = [
        Self::Pending,
        Self::Committed,
        Self::Released,
        Self::Expired,
        Self::Refused,
        Self::Returned,
    ];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "PENDING",
            Self::Committed => "COMMITTED",
            Self::Released => "RELEASED",
            Self::Expired => "EXPIRED",
            Self::Refused => "REFUSED",
            Self::Returned => "RETURNED",
        }
    }

    pub fn parse(text: &str) -> Result<Self, UnknownState> {
        Self::ALL
            .into_iter()
            .find(|state| state.as_str() == text)
            .ok_or_else(|| UnknownState(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_state_parses_from_its_name() {
        for state in State::ALL {
            assert_eq!(State::parse(state.as_str()), Ok(state));
        }
        assert!(State::parse("pending").is_err());
    }
}
