//! The packages that have grown since they were released, with all their fields and RPCs.
//!
//! These types can gain fields, so other crates build them with [`message!`](crate::message). The types at the crate's
//! root stay as they were released. Both are the same on the wire.

pub use tercet_protocol::current::convert;

/// The package `tercet.order.v1`.
pub mod order {
    pub mod v1 {
        tonic::include_proto!("current/tercet.order.v1");
    }
}

/// The package `tercet.payment.v1`.
pub mod payment {
    pub mod v1 {
        tonic::include_proto!("current/tercet.payment.v1");
    }
}

/// The package `tercet.events.v1`.
pub mod events {
    pub mod v1 {
        tonic::include_proto!("current/tercet.events.v1");
        tonic::include_proto!("current/tercet.events.v1.serde");
    }
}

/// The administration of sagas, in the package `tercet.saga.v1`.
pub mod saga {
    pub use tercet_protocol::current::v1;
}
