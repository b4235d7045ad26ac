//! Starts PostgreSQL, Kafka and other servers from programs installed on this machine, for `testbed exec`, tests and the demo.
//!
//! Each server has a free port on the loopback, its own folder, which is removed with it, and its own process group.
//! So Ctrl-C stops the program that uses the server first, whose drop then stops the server. If that program is
//! killed, an [`OrphanGuard`](crate::process::OrphanGuard) stops the server.

mod connect;
mod daemon;
pub(crate) mod docker;
mod frozen;
mod jaeger;
mod jars;
mod kafka;
mod keycloak;
mod nginx;
mod pgbouncer;
mod ports;
pub(crate) mod postgres;
mod programs;
mod shared;

pub use connect::LocalConnect;
pub use docker::DockerPostgres;
pub use frozen::Frozen;
pub use jaeger::LocalJaeger;
pub use jars::{debezium_jars, kafka_jars};
pub use kafka::LocalKafka;
pub use keycloak::LocalKeycloak;
pub use nginx::LocalNginx;
pub use pgbouncer::LocalPgBouncer;
pub use ports::free_port;
pub use postgres::{LocalPostgres, PostgresOptions};
pub use programs::{JAVA_MIN, POSTGRES_MIN, built, java, maven, postgres_bin};
pub(crate) use shared::Shared;
