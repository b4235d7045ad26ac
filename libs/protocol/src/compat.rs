//! The released path of the package. New code uses [`current`](crate::current).

/// The package `tercet.saga.v1`, with `SagaAdminService` as it was released.
pub mod v1 {
    pub use crate::fixed::*;
}
