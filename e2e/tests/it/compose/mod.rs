//! The system as `docker compose` runs it.

mod file;
mod readme;
mod tls;
