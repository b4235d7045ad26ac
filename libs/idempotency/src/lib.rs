#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod calls;
mod claim;
mod error;
mod fingerprint;
mod key;
mod known;
mod purge;
mod single_flight;

pub use calls::{Calls, StoredResponse};
pub use claim::{Begin, Claim, FOREVER, begin, begin_all, complete, complete_all, release_all};
pub use error::Error;
pub use fingerprint::{Fingerprint, RequestHash};
pub use key::{Key, KeyError};
pub use known::are_known;
pub use purge::purge;
pub use single_flight::{Flight, SingleFlight};

/// This SQL creates the table `idempotency_keys`. Copy it into a migration of your service.
pub const SCHEMA: &str = include_str!("../schema.sql");
