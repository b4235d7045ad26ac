//! The gRPC server of every service.
//!
//! [`GrpcServer`] adds health checks, reflection and limits to a service's own methods. Every call gets a deadline, a
//! trace span and metrics, and counts towards the limit of concurrent calls. Failed calls are logged.

mod admission;
mod builder;
mod call;
mod connection;
mod current_call;
pub mod deadline;
mod errors;
mod health;
mod in_flight;
mod incoming;
#[cfg(feature = "json")]
mod json;
mod limits;
mod reflection;
mod responses;

pub(crate) use builder::Reserved;
pub use builder::{GrpcServer, ServeError, bind};
pub(crate) use current_call::CurrentCall;
pub use errors::{internal, unavailable};
pub use incoming::http_listener;
#[cfg(feature = "json")]
pub use json::JsonApi;
pub use limits::{Limits, MESSAGE_BYTES_MAX};
pub use tercet_grpc_status::ErrorDomain;

use tercet_grpc_status::Reason;

/// The deadline passed before the call finished.
pub const DEADLINE_EXCEEDED: Reason = Reason::new("DEADLINE_EXCEEDED");
/// Too many calls are in progress.
pub const OVERLOADED: Reason = Reason::new("OVERLOADED");
/// The caller has made too many calls in the last second.
pub const RATE_LIMITED: Reason = Reason::new("RATE_LIMITED");
/// The call has no valid token or client certificate.
pub const UNAUTHENTICATED: Reason = Reason::new("UNAUTHENTICATED");
/// The token's key is not known, and the issuer's keys cannot be fetched.
pub const KEYS_UNAVAILABLE: Reason = Reason::new("KEYS_UNAVAILABLE");
/// The caller may not make this call.
pub const PERMISSION_DENIED: Reason = Reason::new("PERMISSION_DENIED");
/// The request has no message, or one that is not valid protobuf.
pub const MESSAGE_MALFORMED: Reason = Reason::new("MESSAGE_MALFORMED");
/// The message has more than [`MESSAGE_BYTES_MAX`] bytes.
pub const MESSAGE_TOO_LARGE: Reason = Reason::new("MESSAGE_TOO_LARGE");
/// The method does not exist, or the message's compression is not supported.
pub const UNIMPLEMENTED: Reason = Reason::new("UNIMPLEMENTED");
/// The same call may succeed later, unchanged.
pub const TEMPORARILY_UNAVAILABLE: Reason = Reason::new("TEMPORARILY_UNAVAILABLE");
/// An error of the server.
pub const INTERNAL: Reason = Reason::new("INTERNAL");
