//! Every package with all its fields and RPCs: `order::v1` is the package `tercet.order.v1`.
//!
//! The messages of `order`, `payment` and `events`, and most of `SagaAdminService`, can gain fields.
//! Other crates therefore build them with [`message!`](crate::message).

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

/// The package `tercet.saga.v1`, which every saga uses.
pub mod saga {
    pub use tercet_protocol::current::v1;
}

// A module for each other package, such as `inventory::v1` for `tercet.inventory.v1`.
include!(concat!(env!("OUT_DIR"), "/packages.rs"));
