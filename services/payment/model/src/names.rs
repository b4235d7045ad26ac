//! The other enums that are stored by name.

/// The state of a refund that Tercet requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartialRefundState {
    Open,
    Succeeded,
    Refused,
    /// After it had succeeded.
    Failed,
}

impl PartialRefundState {
    pub const ALL: [Self; 4] = [Self::Open, Self::Succeeded, Self::Refused, Self::Failed];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Open => "OPEN",
            Self::Succeeded => "SUCCEEDED",
            Self::Refused => "REFUSED",
            Self::Failed => "FAILED",
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|variant| variant.as_str() == text)
    }
}

/// The state of a dispute.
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
    pub const ALL: [Self; 3] = [Self::Open, Self::Won, Self::Lost];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Open => "OPEN",
            Self::Won => "WON",
            Self::Lost => "LOST",
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|variant| variant.as_str() == text)
    }
}

/// The operations of the processor's API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    CreateIntent,
    /// Charges the card, or holds the amount on it.
    Confirm,
    /// Takes the amount that a confirm has held.
    Capture,
    Cancel,
    RetrieveIntent,
    FindIntents,
    Refund,
    ListRefunds,
    ListDisputes,
}

impl Operation {
    const ALL: [Self; 9] = [
        Self::CreateIntent,
        Self::Confirm,
        Self::Capture,
        Self::Cancel,
        Self::RetrieveIntent,
        Self::FindIntents,
        Self::Refund,
        Self::ListRefunds,
        Self::ListDisputes,
    ];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::CreateIntent => "CREATE_INTENT",
            Self::Confirm => "CONFIRM",
            Self::Capture => "CAPTURE",
            Self::Cancel => "CANCEL",
            Self::RetrieveIntent => "RETRIEVE_INTENT",
            Self::FindIntents => "FIND_INTENTS",
            Self::Refund => "REFUND",
            Self::ListRefunds => "LIST_REFUNDS",
            Self::ListDisputes => "LIST_DISPUTES",
        }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.as_str() == text)
    }
}

/// The result of a call to the processor that did not settle its charge or refund.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallFailure {
    /// The request was not sent.
    NoAnswer,
    TimedOut,
    /// The answer does not say whether the call took effect.
    Unknown,
    Busy,
    Refused,
    /// The refund is pending at the processor.
    Pending,
    /// The refund failed at the processor.
    Failed,
}

impl CallFailure {
    pub const ALL: [Self; 7] = [
        Self::NoAnswer,
        Self::TimedOut,
        Self::Unknown,
        Self::Busy,
        Self::Refused,
        Self::Pending,
        Self::Failed,
    ];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::NoAnswer => "NO_ANSWER",
            Self::TimedOut => "TIMED_OUT",
            Self::Unknown => "UNKNOWN",
            Self::Busy => "BUSY",
            Self::Refused => "REFUSED",
            Self::Pending => "PENDING",
            Self::Failed => "FAILED",
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|variant| variant.as_str() == text)
    }
}

/// An account of the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LedgerAccount {
    /// Money that the card processor holds for us.
    Processor,
    /// Money that customers have paid for their orders.
    Orders,
    /// Withdrawn by open disputes.
    Disputes,
    /// Withdrawn by lost disputes.
    Chargebacks,
    /// Paid to customers without the card processor.
    Bank,
}

impl LedgerAccount {
    pub const ALL: [Self; 5] = [
        Self::Processor,
        Self::Orders,
        Self::Disputes,
        Self::Chargebacks,
        Self::Bank,
    ];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Processor => "PROCESSOR",
            Self::Orders => "ORDERS",
            Self::Disputes => "DISPUTES",
            Self::Chargebacks => "CHARGEBACKS",
            Self::Bank => "BANK",
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|variant| variant.as_str() == text)
    }
}
