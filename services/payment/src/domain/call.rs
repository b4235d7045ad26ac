//! A call to the card processor, as it is recorded.

use crate::domain::Operation;

/// The operation and its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessorCall {
    pub operation: Operation,
    /// `UPPER_SNAKE`.
    pub result: &'static str,
    /// The processor's own text, where it says more.
    pub detail: Option<String>,
    /// By which the processor's support finds the call. `None` without an answer.
    pub request_id: Option<String>,
}
