use std::fs::Permissions;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, User, geteuid};
use sqlx::{Connection, PgConnection};
use tempfile::TempDir;

use super::daemon::{Daemon, end_of};
use super::{Frozen, free_port, programs};
use crate::postgres::{random_password, split_password};
use crate::process::log;

const READY_WITHIN: Duration = Duration::from_mins(1);
/// PostgreSQL refuses to run as root, and runs as this user instead.
const USER: &str = "postgres";
/// Every login needs its password. The loopback needs no SCRAM, which is slow in a client that is not optimised.
pub(crate) const HOST_AUTHENTICATION: &str = "password";

/// How to run the server.
#[derive(Debug, Clone)]
pub struct PostgresOptions {
    /// Enough for the pools of many concurrent tests.
    pub connections_max: u16,
    /// Whether to count statements with `pg_stat_statements`, if that extension is installed.
    pub counts_statements: bool,
}

impl Default for PostgresOptions {
    fn default() -> Self {
        Self {
            connections_max: 400,
            counts_statements: false,
        }
    }
}

/// A private PostgreSQL server with the durability settings of production. The drop stops it, waits until it has
/// exited, and removes its data.
#[derive(Debug)]
pub struct LocalPostgres {
    url: String,
    // Dropped in this order: the server stops before its folder is removed.
    server: Daemon,
    cluster: Cluster,
}

/// Everything that is needed to start the server, also again.
#[derive(Debug)]
struct Cluster {
    bin: PathBuf,
    /// The user it runs as, if not the current one.
    user: Option<User>,
    port: u16,
    /// The superuser's.
    password: String,
    options: PostgresOptions,
    settings: &'static [&'static str],
    folder: TempDir,
}

impl LocalPostgres {
    /// Whether PostgreSQL is installed.
    pub fn is_installed() -> bool {
        programs::postgres_bin().is_ok()
    }

    /// Creates a cluster, starts the server and waits until it accepts connections.
    ///
    /// # Errors
    /// PostgreSQL is not installed, or does not start; the error shows the end of its log.
    pub async fn start(options: PostgresOptions) -> anyhow::Result<Self> {
        Self::start_with(options, &[]).await
    }

    /// The same with more settings, such as `wal_level=logical`.
    ///
    /// # Errors
    /// Those of [`start`](Self::start).
    pub async fn start_with(
        options: PostgresOptions,
        settings: &'static [&'static str],
    ) -> anyhow::Result<Self> {
        let mut cluster = Cluster::create(options, password_of_this_process()?).await?;
        cluster.settings = settings;
        Self::of(cluster).await
    }

    /// Another server on a base backup of this one, like a promoted standby or the snapshot of a disk.
    ///
    /// # Errors
    /// The backup fails, or the server does not start.
    pub async fn snapshot(&self) -> anyhow::Result<Self> {
        let cluster = Cluster::empty(self.cluster.options.clone(), self.cluster.password.clone())?;
        let (url, _) = split_password(&self.url)?;
        let arguments = ["--checkpoint=fast", "--dbname", &url];
        cluster.run("pg_basebackup", &arguments).await?;
        Self::of(cluster).await
    }

    /// Starts a standby that streams from `primary_url`, whose `application_name` becomes its name.
    ///
    /// # Errors
    /// The backup fails, or the server does not start.
    pub async fn standby(&self, primary_url: &str) -> anyhow::Result<Self> {
        let cluster = Cluster::empty(self.cluster.options.clone(), self.cluster.password.clone())?;
        let (url, _) = split_password(primary_url)?;
        let arguments = [
            "--checkpoint=fast",
            "--write-recovery-conf",
            "--dbname",
            &url,
        ];
        cluster.run("pg_basebackup", &arguments).await?;
        Self::of(cluster).await
    }

    /// Stops this server, and starts another on the result of `pg_upgrade`, which also works within one version.
    ///
    /// # Errors
    /// The upgrade fails, or the server does not start.
    pub async fn upgrade(mut self) -> anyhow::Result<Self> {
        kill(Pid::from_raw(self.pid().try_into()?), Signal::SIGINT)?;
        self.wait_for_exit().await?;
        let cluster =
            Cluster::create(self.cluster.options.clone(), self.cluster.password.clone()).await?;
        let bin = format!("--old-bindir={}", cluster.bin.display());
        let data = format!("--old-datadir={}", self.cluster.data().display());
        cluster.run("pg_upgrade", &[&bin, &data]).await?;
        Self::of(cluster).await
    }

    async fn of(cluster: Cluster) -> anyhow::Result<Self> {
        let mut postgres = Self {
            url: superuser_url(&cluster.password, cluster.port),
            server: cluster.start_server()?,
            cluster,
        };
        postgres.wait_ready().await?;
        Ok(postgres)
    }

    /// Starts the server again with the same address and data.
    ///
    /// # Errors
    /// It does not start; the error shows the end of its log.
    pub async fn resume(&mut self) -> anyhow::Result<()> {
        self.server = self.cluster.start_server()?;
        self.wait_ready().await
    }

    /// Waits until the server exits, without stopping it. If only a session's process is killed, the server recovers
    /// and does not exit.
    ///
    /// # Errors
    /// It cannot be waited for.
    pub async fn wait_for_exit(&mut self) -> anyhow::Result<ExitStatus> {
        self.server.wait_for_exit().await
    }

    /// Its URL, with the superuser and its random password.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The id of its main process, the parent of all sessions.
    pub fn pid(&self) -> u32 {
        self.server.pid()
    }

    /// Stops the server and all its sessions (SIGSTOP) until the returned value is dropped.
    ///
    /// # Errors
    /// Its processes cannot be listed or stopped.
    pub fn freeze(&self) -> anyhow::Result<Frozen> {
        Frozen::with_children(self.pid())
    }

    /// Its address and its process, whose guard then removes the folder.
    pub(super) fn into_daemon(mut self) -> (String, Daemon) {
        self.cluster.folder.disable_cleanup(true);
        (self.url, self.server)
    }

    async fn wait_ready(&mut self) -> anyhow::Result<()> {
        let probe = async || PgConnection::connect(&self.url).await?.close().await;
        self.server.wait_ready(READY_WITHIN, probe).await
    }
}

impl Cluster {
    async fn create(options: PostgresOptions, password: String) -> anyhow::Result<Self> {
        let cluster = Self::empty(options, password)?;
        let file = cluster.folder.path().join("password");
        std::fs::write(&file, &cluster.password)?;
        // For the server's user, whatever the umask. No other can enter the folder.
        std::fs::set_permissions(&file, Permissions::from_mode(0o644))?;
        let arguments = [
            "--pwfile=password",
            "--auth-host",
            HOST_AUTHENTICATION,
            // Only `pg_upgrade` opens a Unix socket, in that folder.
            "--auth-local=trust",
            "--encoding=UTF8",
            // The C locale sorts strings equally on every machine.
            "--locale=C",
        ];
        cluster.run("initdb", &arguments).await?;
        Ok(cluster)
    }

    fn empty(options: PostgresOptions, password: String) -> anyhow::Result<Self> {
        let bin = programs::postgres_bin()?;
        let user = unprivileged_user()?;
        let folder = private_folder("tercet-postgres-", user.as_ref())?;
        Ok(Self {
            bin,
            user,
            port: free_port(),
            password,
            options,
            settings: &[],
            folder,
        })
    }

    /// Runs a program that fills the data folder.
    async fn run(&self, name: &str, arguments: &[&str]) -> anyhow::Result<()> {
        let log = self.folder.path().join(format!("{name}.log"));
        let output = log::open(&log)?;
        let status = tokio::process::Command::from(self.program(name))
            .arg("-D")
            .arg(self.data())
            // `--no-sync` concerns this program only: the server itself syncs its writes as usual.
            .args(["-U", "postgres", "--no-sync"])
            .args(arguments)
            .env("PGPASSWORD", &self.password)
            .stdout(output.try_clone()?)
            .stderr(output)
            .process_group(0)
            .kill_on_drop(true)
            .status()
            .await
            .with_context(|| format!("cannot start {name}"))?;
        if !status.success() {
            bail!("{name} failed ({status}){}", end_of(&log));
        }
        Ok(())
    }

    fn start_server(&self) -> anyhow::Result<Daemon> {
        let mut server = self.program("postgres");
        server.arg("-D").arg(self.data());
        for setting in [
            format!("port={}", self.port),
            "listen_addresses=127.0.0.1".to_owned(),
            "unix_socket_directories=".to_owned(),
            format!("max_connections={}", self.options.connections_max),
        ] {
            server.args(["-c", &setting]);
        }
        for setting in self.settings {
            server.args(["-c", setting]);
        }
        if self.options.counts_statements && programs::has_statement_counter(&self.bin) {
            server.args(["-c", "shared_preload_libraries=pg_stat_statements"]);
        }
        // SIGQUIT: immediate shutdown. The data is removed anyway.
        Daemon::start("PostgreSQL", server, self.folder.path(), Signal::SIGQUIT)
    }

    fn program(&self, name: &str) -> Command {
        let mut command = Command::new(self.bin.join(name));
        // That user may have no access to the current folder.
        command.current_dir(self.folder.path());
        // On macOS the server exits without a valid locale, and a shell over SSH may name one that is not installed.
        command.env("LC_ALL", "C");
        if let Some(user) = &self.user {
            command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
        }
        command
    }

    fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }
}

/// All its servers have the same one, so that a test can move an address from one to another.
fn password_of_this_process() -> anyhow::Result<String> {
    static PASSWORD: OnceLock<String> = OnceLock::new();
    let fresh = random_password()?;
    Ok(PASSWORD.get_or_init(|| fresh).clone())
}

pub(crate) fn superuser_url(password: &str, port: u16) -> String {
    format!("postgres://postgres:{password}@127.0.0.1:{port}/postgres")
}

/// A temporary folder that only `owner` can enter, or else only the current user.
pub(super) fn private_folder(prefix: &str, owner: Option<&User>) -> anyhow::Result<TempDir> {
    let folder = tempfile::Builder::new()
        .prefix(prefix)
        .permissions(Permissions::from_mode(0o700))
        .tempdir()?;
    if let Some(owner) = owner {
        chown(
            folder.path(),
            Some(owner.uid.as_raw()),
            Some(owner.gid.as_raw()),
        )?;
    }
    Ok(folder)
}

pub(super) fn unprivileged_user() -> anyhow::Result<Option<User>> {
    if !geteuid().is_root() {
        return Ok(None);
    }
    let user = User::from_name(USER)?;
    let user = user.context("PostgreSQL refuses to run as root, and there is no user postgres")?;
    Ok(Some(user))
}
