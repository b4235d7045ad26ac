//! A `PgBouncer` in front of a PostgreSQL server.

use std::{fmt::Write as _, fs, net::SocketAddr, path::Path, time::Duration};

use anyhow::Context as _;
use tempfile::TempDir;
use url::Url;

use super::{
    built, free_port,
    postgres::{private_folder, unprivileged_user},
};
use crate::process::{Process, ProcessOptions, Ready};

/// Stopped when it is dropped.
#[derive(Debug)]
pub struct LocalPgBouncer {
    process: Process,
    address: SocketAddr,
    _folder: TempDir,
}

impl LocalPgBouncer {
    /// For the user of `server_url`, and for `roles` whose passwords are their names. It has its defaults, but for
    /// the lines in `settings`.
    pub async fn start(server_url: &str, roles: &[String], settings: &str) -> anyhow::Result<Self> {
        let (owner, server) = (unprivileged_user()?, Url::parse(server_url)?);
        let folder = private_folder("tercet-pgbouncer-", owner.as_ref())?;
        let (path, port) = (folder.path(), free_port());
        let mut users = format!(
            "\"{}\" \"{}\"\n",
            server.username(),
            server.password().unwrap_or_default()
        );
        for role in roles {
            writeln!(users, "\"{role}\" \"{role}\"")?;
        }
        fs::write(path.join("users"), users)?;
        let user = owner.map_or_else(String::new, |owner| format!("user = {}", owner.name));
        let settings = format!(
            "[databases]\n* = host={} port={}\n[pgbouncer]\n{settings}\n{user}\n\
             listen_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n\
             auth_type = plain\nauth_file = {}/users\n",
            server.host_str().unwrap_or_default(),
            server.port().unwrap_or(5432),
            path.display()
        );
        fs::write(path.join("pgbouncer.ini"), settings)?;
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        let mut process = Process::start(ProcessOptions {
            name: "PgBouncer".to_owned(),
            program: built("pgbouncer").context("run scripts/setup.sh pgbouncer")?,
            arguments: vec![format!("{}/pgbouncer.ini", path.display())],
            variables: Vec::new(),
            log: path.join("log"),
            ready: Ready::Tcp(address),
        })?;
        process.wait_ready(Duration::from_mins(1)).await?;
        Ok(Self {
            process,
            address,
            _folder: folder,
        })
    }

    /// Where clients connect.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The same user and database, through the pooler.
    pub fn url(&self, direct: &str) -> String {
        let direct = Url::parse(direct).expect("a valid URL");
        format!(
            "postgres://{}:{}@{}{}",
            direct.username(),
            direct.password().unwrap_or_default(),
            self.address,
            direct.path()
        )
    }

    /// Its log file.
    pub fn log(&self) -> &Path {
        self.process.log()
    }
}
