//! nginx on the loopback.

use std::{fs, net::SocketAddr, time::Duration};

use anyhow::Context as _;
use tempfile::TempDir;

use super::{built, free_port};
use crate::process::{Process, ProcessOptions, Ready};

/// One server of nginx, which stops when it is dropped.
#[derive(Debug)]
pub struct LocalNginx {
    address: SocketAddr,
    _process: Process,
    _folder: TempDir,
}

impl LocalNginx {
    /// Starts it with these parameters of `listen`, such as `http2`, and these directives for all paths.
    pub async fn start(listen: &str, location: &str) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir()?;
        let (path, address) = (
            folder.path(),
            SocketAddr::from(([127, 0, 0, 1], free_port())),
        );
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let temporary = temporary
            .map(|module| format!("{module}_temp_path {module};"))
            .concat();
        let config = format!(
            "daemon off; master_process off; pid pid; events {{}}
             http {{ access_log off; {temporary} server {{ listen {address} {listen}; location / {{ {location} }} }} }}"
        );
        fs::write(path.join("nginx.conf"), config)?;
        let arguments = [
            "-p",
            &path.to_string_lossy(),
            "-c",
            "nginx.conf",
            "-e",
            "stderr",
        ];
        let mut process = Process::start(ProcessOptions {
            name: "nginx".to_owned(),
            program: built("nginx").context("run scripts/setup.sh nginx")?,
            arguments: arguments.map(str::to_owned).into(),
            variables: Vec::new(),
            log: path.join("log"),
            ready: Ready::Tcp(address),
        })?;
        process.wait_ready(Duration::from_mins(1)).await?;
        Ok(Self {
            address,
            _process: process,
            _folder: folder,
        })
    }

    /// Returns the URL at which clients reach it.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}
