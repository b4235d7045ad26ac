//! The engine on a real PostgreSQL, with scripted participants.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_methods,
    reason = "a panic is how a test fails"
)]

mod backlog;
mod batches;
mod cancel;
mod epochs;
mod intervene;
mod isolation;
mod outcomes;
mod participants_fn;
mod paused;
mod registry;
mod shutdown;

mod sleep;
mod support;
mod timers;
mod trip;
mod unresponsive;
mod versions;
