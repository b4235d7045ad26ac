//! Runs a program as a process: with a log file and a readiness probe; it can be killed and restarted.

pub(crate) mod log;
mod orphan_guard;
mod readiness;
mod running;

pub(crate) use orphan_guard::EXIT_TIMEOUT;
pub use orphan_guard::OrphanGuard;
pub use readiness::Ready;
pub use running::{Process, ProcessOptions};
