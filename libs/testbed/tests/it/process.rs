//! A process can be waited for, killed, terminated and restarted.

use std::net::TcpListener;
use std::os::unix::process::ExitStatusExt;
use std::time::Duration;

use tercet_testbed::local::free_port;
use tercet_testbed::process::{Process, ProcessOptions, Ready};

const SOON: Duration = Duration::from_mins(1);

fn shell(script: &str, ready: Ready) -> (tempfile::TempDir, Process) {
    let directory = tempfile::tempdir().unwrap();
    let process = Process::start(ProcessOptions {
        name: "shell".into(),
        program: "/bin/sh".into(),
        arguments: vec!["-c".into(), script.into()],
        variables: vec![("WORD".into(), "hello".into())],
        log: directory.path().join("shell.log"),
        ready,
    });
    (directory, process.unwrap())
}

/// Ready immediately, because the test itself listens.
fn listening() -> (TcpListener, Ready) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let ready = Ready::Tcp(listener.local_addr().unwrap());
    (listener, ready)
}

/// Never ready: the port is reserved for this test, which does not listen.
fn not_listening() -> Ready {
    Ready::Tcp(([127, 0, 0, 1], free_port()).into())
}

#[tokio::test]
async fn an_early_exit_is_an_error_with_the_log() {
    let (_directory, mut process) = shell("echo $WORD world; exit 3", not_listening());
    let error = process.wait_ready(SOON).await.unwrap_err().to_string();
    assert!(error.contains("exit status: 3"), "{error}");
    assert!(error.contains("hello world"), "{error}");
}

#[tokio::test]
async fn a_process_that_is_not_ready_in_time_is_an_error() {
    let (_directory, mut process) = shell("sleep 600", not_listening());
    let error = process
        .wait_ready(Duration::from_millis(50))
        .await
        .unwrap_err();
    assert!(
        error.to_string().contains("is not ready after 50ms"),
        "{error}"
    );
}

#[tokio::test]
async fn a_restarted_process_appends_to_its_log() {
    let (_listener, ready) = listening();
    let (_directory, mut process) = shell("echo started; exec sleep 600", ready);
    process.wait_ready(SOON).await.unwrap();
    let first = process.pid();
    wait_for_log(&process, "started\n").await;
    process.kill().await.unwrap();
    assert!(!process.is_running());
    process.restart().await.unwrap();
    process.wait_ready(SOON).await.unwrap();
    assert_ne!(process.pid(), first);
    wait_for_log(&process, "started\nstarted\n").await;
}

#[tokio::test]
async fn terminate_sends_sigterm_and_kills_after_the_timeout() {
    let (_listener, ready) = listening();
    let (_directory, mut process) = shell("exec sleep 600", ready.clone());
    let status = process.terminate(SOON).await.unwrap();
    assert_eq!(status.signal(), Some(15));
    let script = "trap '' TERM; echo started; while :; do sleep 1; done";
    let (_directory, mut process) = shell(script, ready);
    wait_for_log(&process, "started\n").await;
    let error = process
        .terminate(Duration::from_millis(50))
        .await
        .unwrap_err();
    assert!(error.to_string().contains("did not exit"), "{error}");
    assert!(!process.is_running());
}

async fn wait_for_log(process: &Process, text: &str) {
    tercet_testbed::eventually(text, SOON, async || {
        let log = std::fs::read_to_string(process.log()).unwrap();
        (log == text).then_some(())
    })
    .await;
}
