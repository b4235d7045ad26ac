//! Orders, products and pricing.

pub use super::order::*;

/// Moved to `store::Progress`.
#[deprecated(since = "0.1.1", note = "moved to `store::Progress`")]
pub type Progress = super::store::Progress;

/// Moved to `app::Snapshot`.
#[deprecated(since = "0.1.1", note = "moved to `app::Snapshot`")]
pub type Snapshot = super::app::Snapshot;
