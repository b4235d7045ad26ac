//! A call to the card processor, as it is recorded.

/// What was requested, and the result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call {
    pub operation: Operation,
    /// `UPPER_SNAKE`.
    pub result: &'static str,
    /// The processor's own text, where it says more.
    pub detail: Option<String>,
    /// By which the processor's support finds the call. `None` without an answer.
    pub request_id: Option<String>,
}

/// The operations of the processor's API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    CreateIntent,
    Confirm,
    Cancel,
    RetrieveIntent,
    FindIntents,
    Refund,
    ListRefunds,
    ListDisputes,
}

impl Operation {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::CreateIntent => "CREATE_INTENT",
            Self::Confirm => "CONFIRM",
            Self::Cancel => "CANCEL",
            Self::RetrieveIntent => "RETRIEVE_INTENT",
            Self::FindIntents => "FIND_INTENTS",
            Self::Refund => "REFUND",
            Self::ListRefunds => "LIST_REFUNDS",
            Self::ListDisputes => "LIST_DISPUTES",
        }
    }
}
