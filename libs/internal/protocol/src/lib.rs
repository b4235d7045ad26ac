//! The Protobuf package `tercet.saga.v1` in Rust: a command's context and ack, the service of a participant without a
//! `.proto` file, and the administration of sagas. It does not depend on the shop's packages. Two fields of the admin
//! API are still named after orders: `order_id` is the same as `subject_id`, and `order_end` is an alternative to
//! `end`.
//!
//! ```rust
//! use tercet_protocol::{command::command_id, v1::Direction};
//!
//! let id = command_id(uuid::Uuid::nil(), "book-room", Direction::Backward);
//! assert!(id.ends_with(":book-room:backward"));
//! ```
//!
//! The module `v1` has the whole package as ordinary prost types. Messages can gain fields, so end a struct literal
//! with `..Default::default()`.
//!
//! `docs/reference/protocol.md` defines what the messages mean, and `tercet-sdk` implements it. The folder `proto`
//! links to the repository's definitions, so that a package of this crate contains them.

pub mod command;
pub mod request;
pub mod wkt;

use tercet_grpc_status::ErrorDomain;

/// The commands of sagas, their outcomes, and the administration of sagas.
pub mod v1 {
    tonic::include_proto!("tercet.saga.v1");
}

/// Its descriptors, for gRPC reflection.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/saga.binpb"));

/// `ErrorInfo.domain` of every error. Must not change: clients match on it.
pub const ERROR_DOMAIN: &str = "tercet.dev";

/// The page of an `ErrorInfo.reason` is this path in the repository, followed by the reason and `.md`.
pub const ERROR_PAGES: &str = "docs/errors/";

/// The domain of all errors, with their pages.
pub const ERRORS: ErrorDomain = ErrorDomain::new(ERROR_DOMAIN).with_help_pages(ERROR_PAGES);

/// The role of a person who runs the system.
pub const OPERATOR: &str = "operator";

/// The metadata key with which an operator acts on a restored database before its recovery. Its value is `true`.
pub const ACCEPT_RESTORED: &str = "tercet-accept-restored";

/// The role of the service that sends the commands of sagas.
pub const ORCHESTRATOR: &str = "orchestrator";
