//! Tercet's contracts: the gRPC services and the events, generated from `proto/tercet/**`.
//! Each package has a module: [`order::v1`] is `tercet.order.v1`.
//!
//! The `serde` implementations of events are ProtoJSON: int64 as strings, times as RFC 3339 with `Z`.
//! Readers ignore unknown fields and unknown enum values, so that old readers accept new events.

pub mod access;
pub mod catalogue;

pub use tercet_protocol::{ACCEPT_RESTORED, ERROR_DOMAIN, ERROR_PAGES, ERRORS, command, wkt};

/// The package `tercet.saga.v1`, which every saga uses.
pub mod saga {
    pub use tercet_protocol::v1;
}

include!(concat!(env!("OUT_DIR"), "/packages.rs"));

/// The descriptors of all packages, for gRPC reflection.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/tercet.binpb"));

/// The events of the order topic, without their package.
pub const ORDER_EVENTS: &[&str] = include!(concat!(env!("OUT_DIR"), "/order_events.rs"));

/// The metadata key of the idempotency key.
pub const IDEMPOTENCY_KEY: &str = "idempotency-key";

/// The metadata key of an operator's name, for requests without such a field. Its value is percent-encoded.
pub const ACTOR: &str = "tercet-actor";

/// The same for the operator's reason.
pub const REASON: &str = "tercet-reason";

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;
