//! PostgreSQL with one standby. Each of the two nodes has a file system of its own, in memory.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Write as _},
    net::SocketAddr,
    os::unix::fs::chown,
    path::PathBuf,
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::statvfs::statvfs,
    unistd::{User, geteuid},
};
use sqlx::{Connection as _, PgConnection};
use tercet_client::service::Service;
use tercet_testbed::local;
use tokio::{process::Command, task::spawn_blocking};

use super::{Clock, addresses, logs, path};
use crate::{command, wait::until};

/// A limit: only the pages in use take memory.
const DISK_BYTES: u64 = 16 << 30;
/// What a disk has left before it is filled. More than PostgreSQL writes while it is being shrunk.
const FREE_BYTES: u64 = 48 << 20;

const SETTINGS: &str = "
listen_addresses = '127.0.0.1,127.0.0.2'
unix_socket_directories = ''
max_connections = 400
max_wal_size = 256MB
wal_keep_size = 128MB
wal_retrieve_retry_interval = 200ms
";

#[derive(Debug)]
pub(crate) struct Postgres {
    bin: PathBuf,
    /// PostgreSQL refuses to run as root.
    user: Option<User>,
    is_synchronous: bool,
    /// Node 0 or 1.
    primary: u16,
    has_standby: bool,
}

impl Postgres {
    /// Starts the primary. [`restore`](Self::restore) adds the standby.
    pub(super) async fn start(is_synchronous: bool, is_logical: bool) -> anyhow::Result<Self> {
        let user = geteuid()
            .is_root()
            .then(|| User::from_name("postgres")?.context("there is no user postgres"));
        let postgres = Self {
            bin: local::postgres_bin()?,
            user: user.transpose()?,
            is_synchronous,
            primary: 0,
            has_standby: false,
        };
        for node in [0, 1] {
            fs::create_dir(disk(node))?;
            mount(node, &format!("size={DISK_BYTES}")).await?;
            File::create(log(node))?;
            let owner = postgres.user.as_ref().map(|it| it.uid.as_raw());
            chown(log(node), owner, None)?;
        }
        let options = ["-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C"];
        postgres.run("initdb", 0, &options).await?;
        let settings = data(0).join("postgresql.conf");
        let mut settings = OpenOptions::new().append(true).open(settings)?;
        settings.write_all(SETTINGS.as_bytes())?;
        if is_logical {
            writeln!(settings, "wal_level = logical")?;
        }
        postgres.start_node(0).await?;
        Ok(postgres)
    }

    pub(crate) fn primary(&self) -> SocketAddr {
        addresses::postgres(self.primary)
    }

    /// Where the standby connects.
    pub(crate) fn replication(&self) -> SocketAddr {
        addresses::replication(self.primary)
    }

    /// A database on the primary, as the superuser and without a proxy.
    pub(crate) fn url(&self, database: &str) -> String {
        format!("postgres://postgres@{}/{database}", self.primary())
    }

    /// Crashes the primary and promotes the standby.
    pub(crate) async fn fail_over(&mut self) -> anyhow::Result<()> {
        let old = self.primary;
        self.pg_ctl(old, &["stop", "--mode=immediate"]).await?;
        (self.primary, self.has_standby) = (1 - old, false);
        self.pg_ctl(self.primary, &["promote"]).await
    }

    pub(crate) async fn connect(&self) -> sqlx::Result<PgConnection> {
        PgConnection::connect(&self.url("postgres")).await
    }

    /// Runs `pg_dump` or `pg_restore` as the database's owner.
    pub(crate) async fn run_as_owner(
        &self,
        program: &str,
        service: Service,
        arguments: &[&str],
    ) -> anyhow::Result<()> {
        let url = format!("postgres://{service}_owner@{}/{service}", self.primary());
        let mut command = Command::new(self.bin.join(program));
        command::output(command.args(["--dbname", &url]).args(arguments)).await?;
        Ok(())
    }

    /// Shrinks the primary's file system to a little more than its contents, and fills the rest.
    pub(crate) async fn fill_disk(&self) -> anyhow::Result<()> {
        let usage = statvfs(&disk(self.primary))?;
        #[allow(clippy::useless_conversion, reason = "32 bits on macOS")]
        let used = u64::from(usage.blocks() - usage.blocks_free()) * usage.fragment_size();
        mount(self.primary, &format!("remount,size={}", used + FREE_BYTES)).await?;
        let mut ballast = File::create(self.ballast())?;
        match spawn_blocking(move || io::copy(&mut io::repeat(0), &mut ballast)).await? {
            Err(error) if error.kind() != ErrorKind::StorageFull => Err(error.into()),
            _ => Ok(()),
        }
    }

    pub(crate) async fn free_disk(&self) -> anyhow::Result<()> {
        mount(self.primary, &format!("remount,size={DISK_BYTES}")).await?;
        Ok(fs::remove_file(self.ballast())?)
    }

    /// How often the primary has logged a full disk.
    pub(crate) fn disk_errors(&self) -> anyhow::Result<usize> {
        let text = fs::read(log(self.primary))?;
        let text = String::from_utf8_lossy(&text);
        Ok(text.matches("No space left on device").count())
    }

    /// Waits until the primary runs and the standby has every commit.
    pub(super) async fn restore(&mut self) -> anyhow::Result<()> {
        if !self.has_standby {
            self.add_standby().await?;
        }
        until("PostgreSQL has a standby in sync", async || {
            let connection = self.connect().await;
            // It exits if its disk is full during crash recovery.
            if connection.is_err() && self.pg_ctl(self.primary, &["status"]).await.is_err() {
                self.start_node(self.primary).await?;
            }
            let mut connection = connection?;
            let wanted = if self.is_synchronous { "sync" } else { "async" };
            let state =
                "SELECT FROM pg_stat_replication WHERE application_name = 'walreceiver' AND state = 'streaming' AND sync_state = $1";
            let standby = sqlx::query(state).bind(wanted);
            let standby = standby.fetch_optional(&mut connection).await?;
            ensure!(standby.is_some(), "no standby is streaming");
            // This commit returns when a synchronous standby also has those from before it was one.
            let write = sqlx::query("SELECT pg_logical_emit_message(true, 'chaos', '')");
            write.execute(&mut connection).await?;
            Ok(connection.close().await?)
        })
        .await
    }

    /// The copy is made before commits wait for a standby. So after its promotion it takes writes alone, until the next
    /// standby is there, as with Patroni's `synchronous_mode`.
    async fn add_standby(&mut self) -> anyhow::Result<()> {
        let (node, source) = (1 - self.primary, self.replication());
        if data(node).exists() {
            spawn_blocking(move || fs::remove_dir_all(data(node))).await??;
        }
        let source = format!("--dbname=postgres://postgres@{source}");
        let options = [&source, "-R", "--checkpoint=fast", "--no-manifest"];
        self.run("pg_basebackup", node, &options).await?;
        self.start_node(node).await?;
        self.has_standby = true;
        if self.is_synchronous {
            let mut connection = self.connect().await?;
            for sql in [
                // Not `*`: a connector would count as a standby.
                "ALTER SYSTEM SET synchronous_standby_names = 'walreceiver'",
                "SELECT pg_reload_conf()",
            ] {
                sqlx::raw_sql(sql).execute(&mut connection).await?;
            }
            connection.close().await?;
        }
        Ok(())
    }

    async fn start_node(&self, node: u16) -> anyhow::Result<()> {
        let port = format!("--options=-p {}", addresses::postgres(node).port());
        let log = format!("--log={}", log(node).display());
        self.pg_ctl(node, &["start", &port, &log]).await
    }

    async fn pg_ctl(&self, node: u16, arguments: &[&str]) -> anyhow::Result<()> {
        self.run("pg_ctl", node, arguments).await
    }

    async fn run(&self, program: &str, node: u16, arguments: &[&str]) -> anyhow::Result<()> {
        let mut command = Command::new(self.bin.join(program));
        command.arg("-D").arg(data(node)).args(arguments);
        command.current_dir(disk(node)).env("PGCTLTIMEOUT", "180");
        if arguments.first() == Some(&"start") {
            command.envs(Clock::Database.variables()?);
        }
        if let Some(user) = &self.user {
            command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
        }
        command::output(&mut command).await?;
        Ok(())
    }

    fn ballast(&self) -> PathBuf {
        disk(self.primary).join("ballast")
    }
}

async fn mount(node: u16, options: &str) -> anyhow::Result<()> {
    let arguments = ["-t", "tmpfs", "-o", options, "tmpfs"];
    command::output(Command::new("mount").args(arguments).arg(disk(node))).await?;
    Ok(())
}

fn disk(node: u16) -> PathBuf {
    path(&format!("postgres-{node}"))
}

fn data(node: u16) -> PathBuf {
    disk(node).join("data")
}

fn log(node: u16) -> PathBuf {
    logs().join(format!("postgres-{node}.log"))
}
