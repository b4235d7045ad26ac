//! Servers in containers, for a machine that has Docker but not their programs.
//!
//! They are started by the `docker` command. testcontainers would lengthen the demo's first build, and leave the
//! container behind if the demo is killed.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use nix::sys::signal::Signal;
use sqlx::{Connection, PgConnection};
use tempfile::TempDir;
use uuid::Uuid;

use super::daemon::Daemon;
use super::postgres::{HOST_AUTHENTICATION, private_folder, superuser_url};
use super::{PostgresOptions, free_port, programs};
use crate::postgres::random_password;

/// As in the Compose files.
pub(crate) const POSTGRES_IMAGE: &str = "postgres:17";
pub(crate) const KAFKA_IMAGE: &str = "apache/kafka:4.3.1";
const READY_WITHIN: Duration = Duration::from_mins(2);

/// Arguments: the container's name, then those of `docker create`. SIGTERM removes the container. The shell handles a
/// signal only after `docker create` has ended, so no container appears after its removal.
const RUN: &str = r#"
name=$1; shift
trap 'docker rm --force --volumes "$name"' EXIT
trap exit TERM
docker create --name "$name" "$@" || exit
docker start --attach "$name" &
wait $!
"#;

/// A private PostgreSQL server in a container. The drop removes it with its data.
#[derive(Debug)]
#[non_exhaustive]
pub struct DockerPostgres {
    url: String,
    // Dropped in this order: the container is removed before its log.
    container: Daemon,
    folder: TempDir,
}

impl DockerPostgres {
    /// Whether PostgreSQL is not installed, and Docker is running.
    pub async fn is_needed() -> bool {
        programs::lacks_postgres() && is_running().await
    }

    /// `None` unless it [is needed](Self::is_needed). The returned future starts it with these settings, such as
    /// `wal_level=logical`, and waits until it accepts connections. So a caller can show the progress of that alone.
    ///
    /// # Errors
    /// The image cannot be downloaded, or the server does not start; the error shows the end of its log.
    pub async fn start_if_needed(
        settings: &[&str],
    ) -> Option<impl Future<Output = anyhow::Result<Self>>> {
        if Self::is_needed().await {
            Some(Box::pin(Self::start(settings)))
        } else {
            None
        }
    }

    async fn start(settings: &[&str]) -> anyhow::Result<Self> {
        let (folder, password) = (
            private_folder("tercet-postgres-", None)?,
            random_password()?,
        );
        // In a file, because every account can read a command's arguments.
        let variables = folder.path().join("variables");
        std::fs::write(&variables, format!("POSTGRES_PASSWORD={password}\n"))?;
        let (port, connections) = (free_port(), PostgresOptions::default().connections_max);
        let options = [
            publish(port, 5432),
            format!("--env=POSTGRES_HOST_AUTH_METHOD={HOST_AUTHENTICATION}"),
            format!("--env-file={}", variables.display()),
        ];
        let mut arguments = vec![format!("--max_connections={connections}")];
        arguments.extend(settings.iter().map(|setting| format!("--{setting}")));
        let mut container = start(POSTGRES_IMAGE, &options, &arguments, folder.path()).await?;
        let url = superuser_url(&password, port);
        let probe = async || PgConnection::connect(&url).await?.close().await;
        container.wait_ready(READY_WITHIN, probe).await?;
        Ok(Self {
            url,
            container,
            folder,
        })
    }

    /// Its address and its process, whose guard then removes the folder.
    pub(super) fn into_daemon(mut self) -> (String, Daemon) {
        self.folder.disable_cleanup(true);
        (self.url, self.container)
    }

    /// Its URL, with the superuser and its random password.
    pub fn url(&self) -> &str {
        &self.url
    }
}

/// Starts a Kafka like [`LocalKafka`](super::LocalKafka). Returns its address and its process.
pub(super) async fn kafka() -> anyhow::Result<(String, Daemon)> {
    let mut folder = tempfile::Builder::new().prefix("tercet-kafka-").tempdir()?;
    let port = free_port();
    let brokers = format!("127.0.0.1:{port}");
    // The same port inside, because the broker also connects to the address that it advertises.
    let mut options = vec![publish(port, port)];
    let properties = super::kafka::settings("", port, 9093, Path::new("/var/lib/kafka/data"));
    for (name, value) in properties.lines().filter_map(|it| it.split_once('=')) {
        let name = name.to_uppercase().replace('.', "_");
        options.push(format!("--env=KAFKA_{name}={value}"));
    }
    let mut container = start(KAFKA_IMAGE, &options, &[], folder.path()).await?;
    let probe = async || crate::kafka::check(&brokers).await;
    container.wait_ready(READY_WITHIN, probe).await?;
    folder.disable_cleanup(true);
    Ok((brokers, container))
}

pub(super) async fn is_running() -> bool {
    docker(&["version"]).await.is_ok()
}

/// The option that makes a container's port available on the loopback.
pub(super) fn publish(port: u16, container_port: u16) -> String {
    format!("--publish=127.0.0.1:{port}:{container_port}")
}

/// Downloads a missing image first, so that a slow network does not count as a slow start.
pub(super) async fn start(
    image: &'static str,
    options: &[String],
    arguments: &[String],
    folder: &Path,
) -> anyhow::Result<Daemon> {
    if docker(&["image", "inspect", image]).await.is_err() {
        docker(&["pull", image]).await?;
    }
    let name = format!("tercet-{}", Uuid::now_v7().simple());
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", RUN, "container", &name]);
    shell.args(options).arg(image).args(arguments);
    Daemon::start(image, shell, folder, Signal::SIGTERM)
}

async fn docker(arguments: &[&str]) -> anyhow::Result<()> {
    let mut docker = tokio::process::Command::new("docker");
    docker
        .args(arguments)
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let output = docker.output().await.context("cannot start docker")?;
    let (line, error) = (arguments.join(" "), String::from_utf8_lossy(&output.stderr));
    ensure!(output.status.success(), "docker {line}: {}", error.trim());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    #[ignore = "needs the system in Docker: make compose-e2e"]
    async fn servers_work_until_they_are_dropped() {
        let postgres = DockerPostgres::start(&["wal_level=logical"]).await.unwrap();
        let mut conn = PgConnection::connect(postgres.url()).await.unwrap();
        let level = || sqlx::query_scalar::<_, String>("SHOW wal_level");
        assert_eq!(level().fetch_one(&mut conn).await.unwrap(), "logical");
        let (brokers, broker) = kafka().await.unwrap();

        drop((postgres, broker));
        level().fetch_one(&mut conn).await.unwrap_err();
        std::net::TcpStream::connect(brokers).unwrap_err();
    }
}
