//! The system as `docker compose` runs it.

mod debezium;
mod every_service;
mod file;
mod mini;
mod observability;
pub(crate) mod readme;
mod tls;
