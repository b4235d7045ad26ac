//! When a new saga is refused, and why.

use std::time::Duration;

/// When [`Engine::admit`](crate::Engine::admit) refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AdmissionLimits {
    /// The time in which the sagas in progress must finish, at the measured pace. Set it longer than a saga takes
    /// without load. Default: 1 s.
    pub wait_max: Duration,
    /// The live sagas of all engines, including those that wait for something that is away, but not those that wait
    /// for a person. Default: 100,000.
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
    /// See [`AdmissionLimits::wait_max`].
    #[error("{in_progress} sagas are in progress, and more could not be finished soon")]
    Busy {
        /// Those of this engine.
        in_progress: usize,
    },
    /// See [`AdmissionLimits::backlog_max`].
    #[error("{waiting} sagas are unfinished, which is the limit")]
    Backlog {
        /// Those of all engines.
        waiting: usize,
    },
}

impl Overloaded {
    /// When it is worth trying again.
    pub fn retry_after(self) -> Duration {
        match self {
            Self::Busy { .. } => Duration::from_secs(1),
            Self::Backlog { .. } => Duration::from_secs(10),
        }
    }
}
