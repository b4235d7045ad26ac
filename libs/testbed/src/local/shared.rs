//! The servers of a plain `cargo test`. The first test that needs one starts it, later test programs find it by a
//! record in Tercet's cache, and it ends when it has not been used for a while.
//!
//! Each process that uses a server creates a file in the server's folder `users`, named by its id. Removing that folder
//! ends the server. The removal fails while there is a file, and no file can be created after it, so a server never
//! ends under a test.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::Context as _;
use sqlx::{Connection as _, PgConnection};

use super::daemon::Daemon;
use super::{DockerPostgres, LocalKafka, LocalPostgres, PostgresOptions, docker, programs};
use crate::{exec, kafka, postgres};

const IDLE_VARIABLE: &str = "TERCET_TEST_IDLE_SECONDS";
const IDLE_SECONDS: u32 = 600;
/// Topics and the databases of failed tests pile up, so an older server is replaced between two test programs.
const AGE_MAX: Duration = Duration::from_hours(1);

/// Arguments: the folder `users`, the server's id, idle seconds. Its output is the pipe of the server's
/// [`OrphanGuard`](crate::process::OrphanGuard), which stops the server and removes its data when this has exited.
const KEEPER: &str = r#"
trap '' HUP
runs() { kill -0 "$1" && ! grep -q '^State:.Z' "/proc/$1/status"; }
idle=0
while [ -d "$1" ] && runs "$2"; do
  for user in "$1"/*; do
    [ -e "$user" ] || continue
    idle=0
    runs "${user##*/}" || rm -f -- "$user"
  done
  [ $((idle += 1)) -le "$3" ] || rmdir -- "$1"
  sleep 1
done
"#;

#[derive(Debug, Clone, Copy)]
pub(crate) enum Shared {
    Postgres,
    Kafka,
}

impl Shared {
    fn variable(self) -> &'static str {
        match self {
            Self::Postgres => postgres::SERVER_VARIABLE,
            Self::Kafka => kafka::BROKERS_VARIABLE,
        }
    }

    /// The address in its variable.
    pub(crate) fn given(self) -> Option<String> {
        programs::variable(self.variable()).map(|it| it.to_string_lossy().into_owned())
    }

    /// Adds to an error that a running server can be used instead.
    pub(crate) fn suggest_given<T>(self, started: anyhow::Result<T>) -> anyhow::Result<T> {
        let variable = self.variable();
        started
            .with_context(|| format!("cannot start a server; set {variable} to use a running one"))
    }

    /// The given address, or else that of the shared server. Blocks while that starts.
    pub(crate) fn address(self) -> String {
        static POSTGRES: OnceLock<anyhow::Result<String>> = OnceLock::new();
        static KAFKA: OnceLock<anyhow::Result<String>> = OnceLock::new();
        if let Some(given) = self.given() {
            return given;
        }
        let address = match self {
            Self::Postgres => &POSTGRES,
            Self::Kafka => &KAFKA,
        };
        // The test's own runtime cannot be blocked on.
        let find = move || tokio::runtime::Runtime::new()?.block_on(self.find_or_start());
        match address.get_or_init(|| self.suggest_given(std::thread::spawn(find).join().unwrap())) {
            Ok(address) => address.clone(),
            Err(error) => panic!("{error:#}"),
        }
    }

    async fn find_or_start(self) -> anyhow::Result<String> {
        let idle_seconds = idle_seconds()?;
        exec::allow_more_open_files().context("cannot raise the limit of open files")?;
        let records = programs::cache()?.join("servers");
        let record = records.join(self.record_name());
        let lock =
            fs::create_dir_all(&records).and_then(|()| File::create(record.with_extension("lock")));
        let lock = lock.with_context(|| format!("cannot write to {}", records.display()))?;
        lock.lock()?;
        if let Some(address) = self.join(&record).await {
            return Ok(address);
        }
        self.start(&record, idle_seconds).await
    }

    /// Each version of PostgreSQL gets its own server.
    fn record_name(self) -> String {
        match self {
            Self::Postgres => {
                let mut hasher = DefaultHasher::new();
                programs::postgres_bin().ok().hash(&mut hasher);
                format!("postgres-{:x}", hasher.finish())
            }
            Self::Kafka => "kafka".to_owned(),
        }
    }

    /// Becomes a user of the recorded server, if that still answers.
    async fn join(self, record: &Path) -> Option<String> {
        let text = fs::read_to_string(record).ok()?;
        let (address, users) = text.split_once('\n')?;
        let started = record.metadata().ok()?.modified().ok()?;
        if started.elapsed().is_ok_and(|age| age > AGE_MAX) {
            let _ = fs::remove_dir(users); // fails while it has a user
        }
        add_user(Path::new(users)).ok()?;
        let is_running = match self {
            Self::Postgres => is_postgres_running(address).await,
            // Not a request: a busy broker that answers late must not be replaced.
            Self::Kafka => tokio::net::TcpStream::connect(address).await.is_ok(),
        };
        is_running.then(|| address.to_owned())
    }

    async fn start(self, record: &Path, idle_seconds: u32) -> anyhow::Result<String> {
        let name = match self {
            Self::Postgres => "PostgreSQL",
            Self::Kafka => "Kafka",
        };
        // Not `eprintln`, whose output a test captures.
        let _ = writeln!(
            std::io::stderr(),
            "testbed: starting {name}; it stops {idle_seconds} s after its last test"
        );
        let (address, daemon) = match self {
            Self::Postgres => match DockerPostgres::start_if_needed(&[]).await {
                Some(start) => start.await?.into_daemon(),
                None => LocalPostgres::start(PostgresOptions::default())
                    .await?
                    .into_daemon(),
            },
            Self::Kafka if !LocalKafka::is_installed() && docker::is_running().await => {
                docker::kafka().await?
            }
            Self::Kafka => LocalKafka::start().await?.into_daemon(),
        };
        let users = daemon.folder().join("users");
        fs::create_dir(&users)?;
        add_user(&users)?;
        start_keeper(daemon, &users, idle_seconds)?;
        // The address has the superuser's password. The mode applies only to a new file.
        let _ = fs::remove_file(record);
        let mut file = File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(record)?;
        write!(file, "{address}\n{}", users.display())?;
        Ok(address)
    }
}

/// An open port is not enough: Docker accepts connections for a server that has ended.
async fn is_postgres_running(url: &str) -> bool {
    match PgConnection::connect(url).await {
        Ok(connection) => {
            let _ = connection.close().await;
            true
        }
        // Class 53 is a lack of resources, such as too many clients. Other codes come from a server that is shutting
        // down, or from another one on that port.
        Err(sqlx::Error::Database(error)) => error.code().is_some_and(|it| it.starts_with("53")),
        Err(_) => false,
    }
}

fn add_user(users: &Path) -> std::io::Result<()> {
    fs::write(users.join(std::process::id().to_string()), "")
}

fn start_keeper(daemon: Daemon, users: &Path, idle_seconds: u32) -> anyhow::Result<()> {
    Command::new("/bin/sh")
        .args(["-c", KEEPER, "testbed-keeper"])
        .arg(users)
        .args([daemon.pid(), idle_seconds].map(|it| it.to_string()))
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(daemon.into_guard_pipe())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()
        .context("cannot start /bin/sh")?;
    Ok(())
}

fn idle_seconds() -> anyhow::Result<u32> {
    let Some(given) = programs::variable(IDLE_VARIABLE) else {
        return Ok(IDLE_SECONDS);
    };
    let given = given.to_string_lossy();
    let seconds = given.trim().parse();
    seconds.with_context(|| format!("{IDLE_VARIABLE} must be a number of seconds, not {given:?}"))
}
