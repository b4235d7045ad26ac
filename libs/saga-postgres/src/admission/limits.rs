//! When a new saga is refused, and why.

use std::time::Duration;

/// The limits beyond which [`Engine::admit`](crate::Engine::admit) refuses a new saga.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AdmissionLimits {
    /// The time in which the sagas in progress must finish, at the measured pace. Set it longer than a saga takes
    /// without load. Default: 1 s.
    pub wait_max: Duration,
    /// The highest number of live sagas, over all engines. It includes those that wait for an unavailable service, but
    /// not those that wait for a person. Default: 100,000.
    pub backlog_max: usize,
}

impl Default for AdmissionLimits {
    fn default() -> Self {
        Self {
            wait_max: Duration::from_secs(1),
            backlog_max: 100_000,
        }
    }
}

/// Why a new saga is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Overloaded {
    /// The sagas in progress could not be finished within [`AdmissionLimits::wait_max`].
    #[error("{in_progress} sagas are in progress, and more could not be finished soon")]
    Busy {
        /// The number of sagas in progress in this engine.
        in_progress: usize,
    },
    /// The number of live sagas has reached [`AdmissionLimits::backlog_max`].
    #[error("{waiting} sagas are unfinished, which is the limit")]
    Backlog {
        /// The number of unfinished sagas of all engines.
        waiting: usize,
    },
}

impl Overloaded {
    /// Returns how long the caller should wait before it tries again.
    pub fn retry_after(self) -> Duration {
        match self {
            Self::Busy { .. } => Duration::from_secs(1),
            Self::Backlog { .. } => Duration::from_secs(10),
        }
    }
}
