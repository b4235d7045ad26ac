//! TLS, credentials and roles, against real servers on the loopback. Each wrong certificate or credential must be
//! named with the variable to check. The right settings are the examples of docs/operate/connect.md.

mod access;
mod collector;
mod customers;
mod environment;
mod exposure;
pub(crate) mod files;
mod grpc;
mod identity;
pub(crate) mod kafka;
mod kafka_access;
mod kafka_replicas;
mod keycloak;
mod pgbouncer;
mod postgres;
mod processor;
mod provider;
mod recover;
mod scene;
mod setup;
pub(crate) mod tokens;
