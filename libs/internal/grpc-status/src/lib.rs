//! gRPC errors with machine-readable details: builds and reads the standard `google.rpc` messages (AIP-193).
//!
//! A plain gRPC status has a code and a text. With these details an error also has a stable reason, and names the
//! invalid fields, the resource, the failed precondition and the time after which to retry.
//!
//! # Guarantees
//!
//! - [`ErrorInfo`](tonic_types::ErrorInfo) with reason and domain is always among the details. Clients match on those
//!   two, never on the message.
//! - A [`Reason`] is `UPPER_SNAKE_CASE`. In a `const`, the compiler checks it.
//! - [`FieldViolations`] reports *all* invalid fields of a request together.
//! - [`decode`] reads what [`Problem`] wrote, and accepts a status without details. [`is_transient`] says which codes
//!   may be retried.
//!
//! # Example
//!
//! ```rust
//! use std::time::Duration;
//! use tercet_grpc_status::{Code, ErrorDomain, FieldViolations, Problem, Reason, decode};
//!
//! const DOMAIN: ErrorDomain = ErrorDomain::new("example.com");
//! const INVALID_REQUEST: Reason = Reason::new("INVALID_REQUEST");
//! const KEY_IN_FLIGHT: Reason = Reason::new("IDEMPOTENCY_KEY_IN_FLIGHT");
//!
//! fn check(quantity: i32) -> Result<(), FieldViolations> {
//!     let mut violations = FieldViolations::default();
//!     violations.check(quantity >= 1, "lines[0].quantity", "must be 1 or more");
//!     violations.into_result()
//! }
//!
//! let status = check(0).map_err(|violations| violations.into_problem(DOMAIN, INVALID_REQUEST).into_status());
//! assert_eq!(status.unwrap_err().code(), Code::InvalidArgument);
//!
//! let status = Problem::new(DOMAIN, Code::Aborted, KEY_IN_FLIGHT, "the first call is still running")
//!     .retry_after(Duration::from_secs(1))
//!     .into_status();
//! assert_eq!(decode(&status).retry_after, Some(Duration::from_secs(1)));
//! ```
//!
//! grpcurl shows the details if the server's reflection has the `google.rpc` types,
//! [`tonic_types::pb::FILE_DESCRIPTOR_SET`].

#![warn(missing_docs)]

mod code;
mod decoded;
mod problem;
mod proxy;
mod reason;
mod transient;
mod violations;

pub use code::code_name;
pub use decoded::{Decoded, Precondition, Resource, causes, decode};
pub use problem::Problem;
pub use proxy::ProxyAnswer;
pub use reason::{ErrorDomain, Reason};
pub use tonic::Code;
pub use transient::is_transient;
pub use violations::{FieldViolations, Violation};
