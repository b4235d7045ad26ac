//! Former names, for programs that were written for an earlier release.

pub(crate) mod installation;

use std::time::Duration;

pub use tercet_error_chain::chain;
use tonic::Status;

use crate::{
    breaker::{Breaker, Permit},
    client::was_not_processed,
    server::GrpcServer,
};

/// The former name of [`GrpcServer`].
#[deprecated(since = "0.1.1", note = "renamed to `GrpcServer`")]
pub type Frame = GrpcServer;

/// The former name of [`Permit`].
#[deprecated(since = "0.1.1", note = "renamed to `Permit`")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leave {
    /// Now [`Permit::Allow`].
    Go,
    /// Now [`Permit::Probe`].
    LookFirst,
    /// Now [`Permit::Reject`].
    Rest(Duration),
}

#[allow(deprecated, reason = "the former names")]
impl Breaker {
    /// The former name of [`permit`](Self::permit).
    #[deprecated(since = "0.1.1", note = "renamed to `permit`")]
    pub fn ask(&self, patience: Duration) -> Leave {
        match self.permit(patience) {
            Permit::Allow => Leave::Go,
            Permit::Probe => Leave::LookFirst,
            Permit::Reject(pause) => Leave::Rest(pause),
        }
    }

    /// The former name of [`record_success`](Self::record_success).
    #[deprecated(since = "0.1.1", note = "renamed to `record_success`")]
    pub fn answered(&self) {
        self.record_success();
    }

    /// The former name of [`record_failure`](Self::record_failure).
    #[deprecated(since = "0.1.1", note = "renamed to `record_failure`")]
    pub fn failed(&self) {
        self.record_failure();
    }
}

/// The former name of [`was_not_processed`].
#[deprecated(since = "0.1.1", note = "renamed to `was_not_processed`")]
pub fn was_never_taken(status: &Status) -> bool {
    was_not_processed(status)
}
