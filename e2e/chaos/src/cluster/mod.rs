//! The system under test: two instances of each service, three brokers, PostgreSQL with a standby, the card
//! processor's simulator, and a proxy on every link.

mod addresses;
mod clocks;
mod debezium;
mod kafka;
mod network;
mod postgres;
mod services;
mod setup;

use std::{
    fs,
    path::{Path, PathBuf},
};

use tercet_testbed::process::{Process, ProcessOptions, Ready};
use tokio::sync::Mutex;

pub(crate) use addresses::{BROKERS, INSTANCES, Instance, Link, PROCESSOR, Server};
pub(crate) use clocks::{Clock, faketime_library};
pub(crate) use kafka::Kafka;
pub(crate) use network::{Cut, Network, Way, toxiproxy_program};
pub(crate) use postgres::Postgres;
pub(crate) use services::{Services, Tercet};
pub(crate) use setup::Setup;

use self::debezium::Debezium;

/// For all data and logs. It is in memory, and exists only inside the namespaces.
pub(crate) const FOLDER: &str = "/dev/shm/tercet-chaos";

/// Concurrent faults concern different servers, so none waits for a lock.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) network: Network,
    pub(crate) kafka: Mutex<Kafka>,
    pub(crate) postgres: Mutex<Postgres>,
    pub(crate) debezium: Option<Mutex<Debezium>>,
    pub(crate) services: Services,
    pub(crate) tercet: Tercet,
}

impl Cluster {
    pub(crate) async fn start(setup: &Setup) -> anyhow::Result<Self> {
        fs::create_dir_all(logs())?;
        let tercet = Tercet::new(setup.tercet.clone());
        let network = Network::start().await?;
        let database = async {
            let postgres = Postgres::start(setup.is_synchronous, setup.has_debezium).await?;
            let urls = tercet.create_databases(&postgres).await?;
            anyhow::Ok((postgres, urls))
        };
        let (kafka, (postgres, urls)) = tokio::try_join!(Kafka::start(), database)?;
        tercet.run(&postgres, &["topic", "create"]).await?;
        let debezium = if setup.has_debezium {
            Some(Mutex::new(Debezium::start(&postgres).await?))
        } else {
            None
        };
        let cluster = Self {
            network,
            kafka: Mutex::new(kafka),
            postgres: Mutex::new(postgres),
            debezium,
            services: Services::start(&tercet, setup, &urls)?,
            tercet,
        };
        cluster.restore().await?;
        Ok(cluster)
    }

    /// Waits until every server is ready and every replica is in sync. Builds a new standby if there is none.
    pub(crate) async fn restore(&self) -> anyhow::Result<()> {
        let (mut postgres, mut kafka) = (self.postgres.lock().await, self.kafka.lock().await);
        let services = self.services.wait_ready();
        tokio::try_join!(postgres.restore(), kafka.wait_in_sync(), services)?;
        if let Some(debezium) = &self.debezium {
            let debezium = debezium.lock().await;
            debezium.restore(&self.network, &postgres).await?;
        }
        Ok(())
    }
}

/// The folder of all logs.
pub(crate) fn logs() -> PathBuf {
    path("logs")
}

/// A file or folder of the run.
pub(crate) fn path(name: &str) -> PathBuf {
    Path::new(FOLDER).join(name)
}

fn start_process(
    name: &str,
    program: &Path,
    arguments: Vec<String>,
    variables: Vec<(String, String)>,
    ready: Ready,
) -> anyhow::Result<Process> {
    Process::start(ProcessOptions {
        name: name.to_owned(),
        program: program.to_owned(),
        arguments,
        variables,
        log: logs().join(format!("{name}.log")),
        ready,
    })
}
