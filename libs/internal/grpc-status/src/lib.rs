#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod code;
mod decoded;
mod problem;
mod reason;
mod transient;
mod violations;

pub use code::code_name;
pub use decoded::{Decoded, Precondition, Resource, decode};
pub use problem::Problem;
pub use reason::{ErrorDomain, Reason};
pub use tonic::Code;
pub use transient::is_transient;
pub use violations::{FieldViolations, Violation};
