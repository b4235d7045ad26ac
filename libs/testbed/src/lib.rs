//! Real PostgreSQL and real Kafka for tests.
//!
//! The first test that needs a server starts it, and later runs use it again. `testbed exec -- CMD` starts private ones,
//! and names them in [`postgres::SERVER_VARIABLE`] and [`kafka::BROKERS_VARIABLE`].
//!
//! In a test, [`postgres::TestDatabase`] is a separate
//! database, [`kafka`] creates and reads topics, [`process::Process`] runs a service that can be killed,
//! [`network_proxy::NetworkProxy`] simulates network faults, [`eventually`] waits for a condition, and
//! [`retry_transient`] repeats a call that a busy service has rejected.
//!
//! Functions for tests panic, like assertions. Those that start programs ([`local`], [`process`]) return errors, because
//! the demo uses them, too.

#![warn(missing_docs)]
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::missing_panics_doc,
    reason = "test support: it panics like an assertion"
)]

pub mod backends;
pub mod delay_proxy;
mod eventually;
pub mod exec;
pub mod kafka;
pub mod local;
mod measurements;
pub mod network_proxy;
pub mod postgres;
pub mod process;
mod retry;
mod until;

pub use eventually::eventually;
pub use measurements::{SOAK_VARIABLE, print_line, seconds, short_or_long};
pub use retry::retry_transient;
pub use until::until;
