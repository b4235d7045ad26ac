//! The servers of a plain `cargo test`. Each test has a cache of its own, and so its own server.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use sqlx::{Connection, PgConnection};
use tercet_testbed::{eventually, postgres};

const SOON: Duration = Duration::from_mins(1);

#[test]
#[ignore = "a process that the other tests start"]
#[expect(clippy::print_stdout, reason = "the test reads its output")]
fn user() {
    if std::env::var_os("TERCET_TEST_IS_USER").is_some() {
        println!("\nuses {}", postgres::server_url());
        std::io::stdin().lines().next();
    }
}

/// A test program, which is killed when this is dropped.
struct User(Child);

impl User {
    fn start(cache: &Path, idle_seconds: &str) -> Self {
        let child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "shared::user", "--ignored", "--nocapture"])
            .env_remove(postgres::SERVER_VARIABLE)
            .env("TERCET_CACHE", cache)
            .env("TERCET_TEST_IDLE_SECONDS", idle_seconds)
            .env("TERCET_TEST_IS_USER", "yes")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn();
        Self(child.unwrap())
    }

    fn url(&mut self) -> String {
        let mut output = BufReader::new(self.0.stdout.as_mut().unwrap()).lines();
        let url = output.find_map(|line| Some(line.unwrap().strip_prefix("uses ")?.to_owned()));
        url.expect("the user got no server")
    }

    /// The data folder, which unlike the port differs between any two servers.
    async fn server(&mut self) -> PathBuf {
        data_of(&self.url()).await
    }
}

impl Drop for User {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

async fn data_of(url: &str) -> PathBuf {
    let mut connection = PgConnection::connect(url).await.unwrap();
    let data = sqlx::query_scalar::<_, String>("SHOW data_directory");
    data.fetch_one(&mut connection).await.unwrap().into()
}

async fn wait_for_users(data: &Path, count: usize) {
    eventually(&format!("it has {count} users"), SOON, async || {
        let users = data.with_file_name("users").read_dir().unwrap();
        (users.count() == count).then_some(())
    })
    .await;
}

/// The file by which later programs find the server.
fn record(cache: &Path) -> PathBuf {
    let files = cache.join("servers").read_dir().unwrap();
    let mut files = files.map(|file| file.unwrap().path());
    files.find(|file| file.extension().is_none()).unwrap()
}

async fn removed(path: &Path) {
    let what = format!("{} is removed", path.display());
    eventually(&what, SOON, async || (!path.exists()).then_some(())).await;
}

#[tokio::test]
async fn concurrent_programs_share_a_server_that_ends_after_the_last() {
    let cache = tempfile::tempdir().unwrap();
    let mut first = [(); 2].map(|()| User::start(cache.path(), "0"));
    let data = first[0].server().await;
    assert_eq!(first[1].server().await, data);
    let mut last = User::start(cache.path(), "0");
    let url = last.url();

    drop(first);
    wait_for_users(&data, 1).await;
    // Nothing must happen, for longer than the keeper needs to act.
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(data_of(&url).await, data);
    drop(last);
    removed(data.parent().unwrap()).await;
}

#[tokio::test]
async fn later_run_uses_the_server_again_unless_it_has_died() {
    let cache = tempfile::tempdir().unwrap();
    let data = User::start(cache.path(), "600").server().await;
    wait_for_users(&data, 0).await;
    assert_eq!(User::start(cache.path(), "600").server().await, data);

    let pid = std::fs::read_to_string(data.join("postmaster.pid")).unwrap();
    let pid = pid.lines().next().unwrap().parse().unwrap();
    kill(Pid::from_raw(pid), Signal::SIGQUIT).unwrap();
    removed(&data.join("postmaster.pid")).await;
    assert_ne!(User::start(cache.path(), "0").server().await, data);
    removed(data.parent().unwrap()).await;
}

#[tokio::test]
async fn server_with_too_many_clients_is_not_replaced() {
    let cache = tempfile::tempdir().unwrap();
    let mut first = User::start(cache.path(), "0");
    let url = first.url();
    // This role gets the error code of a full server.
    let create = sqlx::query("CREATE ROLE limited LOGIN PASSWORD 'limited' CONNECTION LIMIT 0");
    let mut connection = PgConnection::connect(&url).await.unwrap();
    create.execute(&mut connection).await.unwrap();
    let limited = format!(
        "postgres://limited:limited@{}",
        url.split_once('@').unwrap().1
    );
    let record = record(cache.path());
    let mode = std::os::unix::fs::MetadataExt::mode(&record.metadata().unwrap());
    assert_eq!(mode & 0o077, 0, "the record has a password");
    let text = std::fs::read_to_string(&record).unwrap();
    std::fs::write(&record, text.replace(&url, &limited)).unwrap();

    assert_eq!(User::start(cache.path(), "0").url(), limited);
}

#[tokio::test]
async fn hour_old_server_is_replaced_only_when_unused() {
    let cache = tempfile::tempdir().unwrap();
    let mut first = User::start(cache.path(), "600");
    let data = first.server().await;
    let record = std::fs::File::open(record(cache.path())).unwrap();
    let started = record.metadata().unwrap().modified().unwrap();
    record
        .set_modified(started - Duration::from_mins(61))
        .unwrap();
    assert_eq!(User::start(cache.path(), "0").server().await, data);

    drop(first);
    wait_for_users(&data, 0).await;
    assert_ne!(User::start(cache.path(), "0").server().await, data);
    removed(data.parent().unwrap()).await;
}
