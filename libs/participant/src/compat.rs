//! Former names, for programs that were written for an earlier release.

pub use crate::handler::AdmittedCommand as Call;
