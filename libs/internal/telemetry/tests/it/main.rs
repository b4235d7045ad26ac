//! The logs, spans and metrics of a program. Each test starts this test binary again as that program, because
//! telemetry is set up once per process, by environment variables.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests"
)]

mod collector;
mod export;
mod logs;
mod meter_provider;
mod program;
