use std::process::Command;
use std::time::Duration;

use anyhow::ensure;
use nix::sys::signal::Signal;
use tempfile::TempDir;

use super::daemon::Daemon;
use super::{free_port, programs};
use crate::process::Ready;

/// It builds itself first, which takes a minute of CPU time.
const READY_WITHIN: Duration = Duration::from_mins(10);

/// A private Keycloak in development mode, with one realm. The drop stops it and removes its data.
#[derive(Debug)]
pub struct LocalKeycloak {
    url: String,
    // Dropped in this order: the server stops before its folder is removed.
    _server: Daemon,
    _folder: TempDir,
}

impl LocalKeycloak {
    /// Starts it with the realm `name`, imported from `json`, and waits until the realm answers.
    ///
    /// # Errors
    /// It is not installed, or does not start; the error shows the end of its log.
    pub async fn start(name: &str, json: &str) -> anyhow::Result<Self> {
        let installed = programs::cache()?.join("keycloak");
        ensure!(
            installed.exists(),
            "Keycloak is missing: scripts/setup.sh keycloak"
        );
        let folder = tempfile::Builder::new()
            .prefix("tercet-keycloak-")
            .tempdir()?;
        // It writes into its own installation.
        let home = folder.path().join("keycloak");
        let mut copy = tokio::process::Command::new("cp");
        let copied = copy.arg("-RL").arg(&installed).arg(&home).status().await?;
        ensure!(copied.success(), "cannot copy {}", installed.display());
        let imports = home.join("data/import");
        std::fs::create_dir_all(&imports)?;
        std::fs::write(imports.join(format!("{name}-realm.json")), json)?;

        let port = free_port();
        let mut command = Command::new(home.join("bin/kc.sh"));
        command
            .args(["start-dev", "--import-realm", "--http-host=127.0.0.1"])
            .arg(format!("--http-port={port}"))
            .env("JAVA_OPTS_KC_HEAP", "-Xms64m -Xmx512m")
            .env("JAVA_OPTS_APPEND", "-XX:TieredStopAtLevel=1");
        let mut server = Daemon::start("Keycloak", command, folder.path(), Signal::SIGKILL)?;
        let realm = Ready::Http {
            address: ([127, 0, 0, 1], port).into(),
            path: format!("/realms/{name}"),
        };
        server
            .wait_ready(READY_WITHIN, async || realm.probe().await)
            .await?;
        Ok(Self {
            url: format!("http://127.0.0.1:{port}"),
            _server: server,
            _folder: folder,
        })
    }

    /// The base of `/realms/…` and `/admin/realms/…`.
    pub fn url(&self) -> &str {
        &self.url
    }
}
