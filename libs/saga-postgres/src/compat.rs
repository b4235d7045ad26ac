//! Former names, for programs that were written for an earlier release.

use crate::{CallError, Delivery, SendError};

impl CallError {
    /// Participants that implement only `send` name a handler's error in its text.
    pub(crate) fn from_text(error: SendError) -> Self {
        match error {
            SendError::NoAck(text) if text.starts_with("HANDLER_FAILED:") => {
                Self::HandlerFailed(text)
            }
            error => Self::Send(error),
        }
    }
}

impl Delivery {
    /// Renamed to [`Applied`](Self::Applied).
    #[deprecated(since = "0.1.1", note = "renamed to `Applied`")]
    #[allow(
        non_upper_case_globals,
        reason = "it was a variant, and still works as a pattern"
    )]
    pub const Obeyed: Self = Self::Applied;
}

/// Renamed to [`Delivery`].
#[deprecated(since = "0.1.1", note = "renamed to `Delivery`")]
pub type Fed = Delivery;
