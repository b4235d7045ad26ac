//! The released failure of a call, and its conversions.

use std::time::Duration;

use crate::{
    domain::Reason,
    gateway::{FailureCause, ProcessorFailure},
};

/// [`UnknownCause`] has no case for a reused idempotency key, so only this start of the detail shows one.
const KEY_REUSED: &str = "HTTP 400 idempotency_error";

/// Why a call has no result. `detail` is for operators only: the processor's message may name other customers.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The call did nothing, and neither will a repetition under the same key.
    #[error("the processor refused: {detail}")]
    Refused { reason: Reason, detail: String },
    /// The call may have had its effect.
    #[error("{detail}")]
    Unknown { cause: UnknownCause, detail: String },
}

/// Why the effect of a call is not known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnknownCause {
    /// No connection: the call was not sent.
    NotSent,
    /// No answer in time, or the connection broke.
    TimedOut,
    /// The answer does not show the effect.
    Inconclusive,
    /// The processor replayed a 500: it is the answer to every call under this key.
    StoredError,
    /// Rate limit or open circuit breaker: the call did nothing.
    Busy { retry_after: Duration },
}

impl Failure {
    /// The call is not running at the processor any more: querying the object shows its effect.
    pub fn is_finished(&self) -> bool {
        self.clone().into_live().is_finished()
    }

    pub fn is_stored_error(&self) -> bool {
        self.clone().into_live().is_stored_error()
    }

    /// For how long the processor must not be called.
    pub fn retry_after(&self) -> Duration {
        self.clone().into_live().retry_after()
    }

    /// Renamed to [`is_finished`](Self::is_finished).
    #[deprecated(since = "0.1.1", note = "renamed to `is_finished`")]
    pub fn is_over(&self) -> bool {
        self.is_finished()
    }

    /// Renamed to [`retry_after`](Self::retry_after).
    #[deprecated(since = "0.1.1", note = "renamed to `retry_after`")]
    pub fn rest(&self) -> Duration {
        self.retry_after()
    }

    pub(super) fn from_live(failure: ProcessorFailure) -> Self {
        match failure {
            ProcessorFailure::Refused { reason, detail } => Self::Refused { reason, detail },
            ProcessorFailure::Unknown { cause, detail } => {
                let cause = match cause {
                    FailureCause::NotSent => UnknownCause::NotSent,
                    FailureCause::TimedOut => UnknownCause::TimedOut,
                    FailureCause::Inconclusive | FailureCause::KeyReused => {
                        UnknownCause::Inconclusive
                    }
                    FailureCause::StoredError => UnknownCause::StoredError,
                    FailureCause::Busy { retry_after } => UnknownCause::Busy { retry_after },
                };
                Self::Unknown { cause, detail }
            }
        }
    }

    pub(super) fn into_live(self) -> ProcessorFailure {
        match self {
            Self::Refused { reason, detail } => ProcessorFailure::Refused { reason, detail },
            Self::Unknown { cause, detail } => {
                let cause = match cause {
                    UnknownCause::NotSent => FailureCause::NotSent,
                    UnknownCause::TimedOut => FailureCause::TimedOut,
                    UnknownCause::Inconclusive if detail.starts_with(KEY_REUSED) => {
                        FailureCause::KeyReused
                    }
                    UnknownCause::Inconclusive => FailureCause::Inconclusive,
                    UnknownCause::StoredError => FailureCause::StoredError,
                    UnknownCause::Busy { retry_after } => FailureCause::Busy { retry_after },
                };
                ProcessorFailure::Unknown { cause, detail }
            }
        }
    }
}

impl UnknownCause {
    /// Renamed to [`Inconclusive`](Self::Inconclusive).
    #[deprecated(since = "0.1.1", note = "renamed to `Inconclusive`")]
    pub const Answered: Self = Self::Inconclusive;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reused_key_survives_the_released_failure() {
        let reused = ProcessorFailure::Unknown {
            cause: FailureCause::KeyReused,
            detail: "HTTP 400 idempotency_error: Keys for requests".to_owned(),
        };
        assert_eq!(Failure::from_live(reused.clone()).into_live(), reused);
    }
}
