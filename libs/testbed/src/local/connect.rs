use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use anyhow::Context as _;
use nix::sys::signal::Signal;
use tempfile::TempDir;

use super::daemon::Daemon;
use super::{free_port, jars, programs};
use crate::process::Ready;

const READY_WITHIN: Duration = Duration::from_mins(3);

/// A private Kafka Connect with Debezium's connector for PostgreSQL: one worker in distributed mode. The drop stops
/// it. Its topics stay.
#[derive(Debug)]
pub struct LocalConnect {
    java: PathBuf,
    libs: PathBuf,
    address: SocketAddr,
    // Dropped in this order: the worker stops before its folder is removed.
    worker: Option<Box<Daemon>>,
    folder: TempDir,
}

impl LocalConnect {
    /// Starts it and waits until it takes connectors. `name` is its group, and the start of its topics' names.
    ///
    /// # Errors
    /// Java is missing, the jars cannot be downloaded, or it does not start; the error shows the end of its log.
    pub async fn start(brokers: &str, name: &str) -> anyhow::Result<Self> {
        Self::start_with(brokers, name, &jars::DEBEZIUM).await
    }

    /// The same with the oldest Debezium that the outbox supports.
    ///
    /// # Errors
    /// As for [`start`](Self::start).
    pub async fn start_oldest(brokers: &str, name: &str) -> anyhow::Result<Self> {
        Self::start_with(brokers, name, &jars::OLDEST_DEBEZIUM).await
    }

    async fn start_with(brokers: &str, name: &str, debezium: &jars::Jars) -> anyhow::Result<Self> {
        let mut connect = Self {
            java: programs::java()?,
            libs: jars::kafka_jars().await?,
            address: ([127, 0, 0, 1], free_port()).into(),
            worker: None,
            folder: tempfile::Builder::new()
                .prefix("tercet-connect-")
                .tempdir()?,
        };
        let plugin = debezium.get().await?;
        let plugins = connect.folder.path().join("plugins");
        std::fs::create_dir(&plugins)?;
        std::os::unix::fs::symlink(plugin, plugins.join("debezium"))?;
        let settings = settings(brokers, name, connect.address, &plugins);
        std::fs::write(connect.folder.path().join("worker.properties"), settings)?;
        connect.resume().await?;
        Ok(connect)
    }

    /// Kills it with SIGKILL. Its connectors continue after [`resume`](Self::resume).
    pub fn kill(&mut self) {
        self.worker = None;
    }

    /// Starts it again with the same address.
    ///
    /// # Errors
    /// It does not start; the error shows the end of its log.
    pub async fn resume(&mut self) -> anyhow::Result<()> {
        self.kill();
        let mut java = Command::new(&self.java);
        java.args([
            "-Xms64m",
            "-Xmx512m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
        ])
        .args(["-Dlog4j2.level=WARN", "-cp"])
        .arg(self.libs.join("*"))
        .args([
            "org.apache.kafka.connect.cli.ConnectDistributed",
            "worker.properties",
        ])
        .current_dir(self.folder.path());
        let worker = Daemon::start("Kafka Connect", java, self.folder.path(), Signal::SIGKILL)?;
        let health = Ready::Http {
            address: self.address,
            path: "/health".to_owned(),
        };
        let worker = self.worker.insert(Box::new(worker));
        worker
            .wait_ready(READY_WITHIN, async || health.probe().await)
            .await
    }

    /// Waits until it exits, without stopping it.
    ///
    /// # Errors
    /// It is not running.
    pub async fn wait_for_exit(&mut self) -> anyhow::Result<ExitStatus> {
        let worker = self
            .worker
            .as_mut()
            .context("Kafka Connect is not running")?;
        worker.wait_for_exit().await
    }

    /// Its REST API.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Its process id, while it is running.
    pub fn pid(&self) -> Option<u32> {
        self.worker.as_deref().map(Daemon::pid)
    }
}

/// The times are short, so that a restarted worker soon replaces its former self.
fn settings(brokers: &str, name: &str, address: SocketAddr, plugins: &Path) -> String {
    format!(
        "bootstrap.servers={brokers}
listeners=http://{address}
group.id={name}.connect
config.storage.topic={name}.connect.configs
offset.storage.topic={name}.connect.offsets
status.storage.topic={name}.connect.status
config.storage.replication.factor=-1
offset.storage.replication.factor=-1
status.storage.replication.factor=-1
offset.storage.partitions=1
status.storage.partitions=1
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
offset.flush.interval.ms=1000
session.timeout.ms=6000
heartbeat.interval.ms=1000
scheduled.rebalance.max.delay.ms=0
plugin.path={}
plugin.discovery=service_load
",
        plugins.display()
    )
}
