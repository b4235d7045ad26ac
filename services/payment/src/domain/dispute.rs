//! A cardholder's dispute of a charge.

use time::OffsetDateTime;

use crate::domain::{Money, Reason};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dispute {
    /// The processor's ID.
    pub id: String,
    /// May differ from the charge's.
    pub amount: Money,
    pub state: DisputeState,
    /// The cardholder's, for example `PRODUCT_NOT_RECEIVED`.
    pub reason: Reason,
    /// By the processor's clock.
    pub created_at: OffsetDateTime,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DisputeState {
    /// The processor has withdrawn the amount until the card's issuer decides.
    Open,
    /// The amount came back.
    Won,
    /// The cardholder keeps the amount.
    Lost,
}

impl DisputeState {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Open => "OPEN",
            Self::Won => "WON",
            Self::Lost => "LOST",
        }
    }
}
