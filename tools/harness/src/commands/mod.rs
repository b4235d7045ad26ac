//! The commands for development machines, one file each.

mod broker;
mod demo;
mod load;

use clap::Subcommand;
use tercet_client::{failure::Failure, screen::Screen, service::Service};

/// A command and its options.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run the whole system: place thirteen orders that finish in different ways, and audit the result
    Demo(demo::Demo),
    /// Measure throughput, latencies and CPU time under load
    Load(load::Load),
    /// Run a small Kafka broker for development, which keeps records in memory only
    Broker(broker::Broker),
}

impl Command {
    /// Runs the command.
    pub async fn run(self, screen: &Screen) -> Result<(), Failure> {
        if !matches!(self, Self::Broker(_)) {
            tercet_connect::environment::remove(is_for_another_system);
        }
        match self {
            Self::Demo(demo) => demo.run(screen).await,
            Self::Load(load) => load.run(screen).await,
            Self::Broker(broker) => broker.run(screen).await,
        }
    }
}

/// The shell may have the settings of a deployment. The private servers have no TLS and their own passwords.
fn is_for_another_system(variable: &str) -> bool {
    let starts_with = |prefixes: &[&str]| prefixes.iter().any(|it| variable.starts_with(it));
    let is_own = |service: Service| variable.starts_with(&service.variable(""));
    starts_with(&[
        "PG",
        "OUTBOX_PUBLISHER",
        "AUTH_",
        "GRPC_TLS_",
        "KAFKA_SASL_",
        "KAFKA_SSL_",
        "KAFKA_SECURITY_",
        "TERCET_OAUTH_",
        "TERCET_TOKEN",
    ]) || (Service::ALL.into_iter().any(is_own) && variable.ends_with("_FILE"))
}
