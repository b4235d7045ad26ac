//! TLS, credentials and roles, against real servers on the loopback. Each wrong certificate or credential must be
//! named with the variable to check. The right settings are the examples of docs/connect.md.

mod access;
mod collector;
mod environment;
pub(crate) mod files;
mod grpc;
mod kafka;
mod postgres;
mod processor;
mod scene;
pub(crate) mod tokens;
