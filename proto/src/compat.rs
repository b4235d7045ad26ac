//! The released paths of the packages. New code uses [`current`](crate::current).
//!
//! A program may build a released message with a struct expression, so that type cannot gain a field.
//! The packages that have grown therefore have a second set of types here, generated from
//! `released.binpb`. Both sets are the same on the wire. The other packages have only one set.

pub(crate) use crate::current::catalogue;
pub use crate::current::{admin, bulk, inbox, inventory};

/// The package `tercet.order.v1` as it was released.
pub mod order {
    pub mod v1 {
        tonic::include_proto!("tercet.order.v1");
    }
}

/// The package `tercet.payment.v1` as it was released.
pub mod payment {
    pub mod v1 {
        tonic::include_proto!("tercet.payment.v1");
    }
}

/// The package `tercet.events.v1` as it was released.
pub mod events {
    pub mod v1 {
        tonic::include_proto!("tercet.events.v1");
        tonic::include_proto!("tercet.events.v1.serde");
    }
}

/// The package `tercet.saga.v1`, with `SagaAdminService` as it was released.
pub mod saga {
    pub use tercet_protocol::v1;
}
