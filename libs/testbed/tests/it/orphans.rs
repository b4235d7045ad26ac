//! Started processes do not outlive a killed parent. The parent is this test binary.

use std::io::{BufRead, BufReader};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use sqlx::PgPool;
use tercet_testbed::eventually;
use tercet_testbed::local::{LocalPostgres, PostgresOptions, free_port};
use tercet_testbed::process::{Process, ProcessOptions, Ready};

const SOON: Duration = Duration::from_mins(1);

#[tokio::test]
#[ignore = "a process that the other test kills"]
#[expect(clippy::print_stdout, reason = "the test reads its output")]
async fn parent() {
    let server = LocalPostgres::start(PostgresOptions::default())
        .await
        .unwrap();
    let pool = PgPool::connect(server.url()).await.unwrap();
    let data = sqlx::query_scalar::<_, String>("SHOW data_directory");
    let data = PathBuf::from(data.fetch_one(&pool).await.unwrap());
    let child = Process::start(ProcessOptions {
        name: "shell".into(),
        program: "/bin/sh".into(),
        // It has a child process, and only SIGKILL stops it.
        arguments: vec!["-c".into(), "trap '' HUP TERM; sleep 600; sleep 600".into()],
        variables: Vec::new(),
        log: data.with_file_name("shell.log"), // removed with the data
        ready: Ready::Tcp(([127, 0, 0, 1], free_port()).into()),
    });
    let pid = child.as_ref().unwrap().pid().unwrap();
    println!("\nstarted {pid} {} {}", server.pid(), data.display());
    std::future::pending::<()>().await;
}

#[tokio::test]
async fn children_and_their_data_are_removed_after_their_parent_was_killed() {
    // SIGHUP is what a closed terminal sends.
    for signal in [Signal::SIGKILL, Signal::SIGHUP] {
        let mut parent = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "orphans::parent", "--ignored", "--nocapture"])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut output = BufReader::new(parent.stdout.take().unwrap()).lines();
        let started =
            output.find_map(|line| Some(line.unwrap().strip_prefix("started ")?.to_owned()));
        let started = started.expect("the parent did not start");
        let mut parts = started.splitn(3, ' ');
        let groups = [parts.next().unwrap(), parts.next().unwrap()];
        let data = PathBuf::from(parts.next().unwrap());
        for group in groups {
            assert!(is_running(group), "{group}");
        }

        kill(Pid::from_raw(parent.id().cast_signed()), signal).unwrap();
        assert_eq!(parent.wait().unwrap().signal(), Some(signal as i32));
        eventually("the children have exited", SOON, async || {
            (!groups.into_iter().any(is_running)).then_some(())
        })
        .await;
        let folder: &Path = data.parent().unwrap();
        eventually("the data is removed", SOON, async || {
            (!folder.exists()).then_some(())
        })
        .await;
    }
}

/// Whether the process group has a process that is not a zombie.
fn is_running(group: &str) -> bool {
    let listed = Command::new("ps")
        .args(["-A", "-o", "pgid=,stat="])
        .output();
    let listed = String::from_utf8(listed.unwrap().stdout).unwrap();
    listed.lines().any(|line| {
        let mut fields = line.split_ascii_whitespace();
        fields.next() == Some(group) && fields.next().is_some_and(|it| !it.starts_with('Z'))
    })
}
