//! A call to the card processor, as it is recorded.

use crate::domain::Operation;

/// The operation and its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ProcessorCall {
    pub(crate) operation: Operation,
    /// `UPPER_SNAKE`.
    pub(crate) result: &'static str,
    /// The processor's own text, where it says more.
    pub(crate) detail: Option<String>,
    /// By which the processor's support finds the call. `None` without an answer.
    pub(crate) request_id: Option<String>,
}
