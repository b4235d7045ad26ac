//! The process aborts or stops at the selected point: each test runs this binary as a child process.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::{
    io::{BufRead as _, BufReader},
    os::{fd::OwnedFd, unix::net::UnixDatagram},
    process::{Command, ExitStatus, Stdio},
};

use tercet_crash_point::{STOP_VARIABLE, VARIABLE, around_blocking};

const SIGABRT: i32 = 6;

#[test]
#[ignore = "the other tests run it as a child process"]
fn child() {
    around_blocking("first", || eprintln!("first done"));
    around_blocking("second", || eprintln!("second done"));
    around_blocking("second", || eprintln!("second done again"));
}

fn run_child(crash_at: &str) -> (ExitStatus, String) {
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "child", "--ignored", "--nocapture"])
        .env(VARIABLE, crash_at)
        .output()
        .unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status, String::from_utf8_lossy(&text).into_owned())
}

#[cfg(unix)]
fn signal_of(status: ExitStatus) -> Option<i32> {
    std::os::unix::process::ExitStatusExt::signal(&status)
}

#[test]
fn process_aborts_at_the_selected_point() {
    let (status, stderr) = run_child("first.before");
    assert_eq!(signal_of(status), Some(SIGABRT));
    assert!(
        stderr.contains("crash point first.before reached"),
        "{stderr}"
    );
    assert!(!stderr.contains("first done"), "{stderr}");
}

#[test]
fn process_aborts_after_the_action() {
    let (status, stderr) = run_child("first.after");
    assert_eq!(signal_of(status), Some(SIGABRT));
    assert!(stderr.contains("first done"), "{stderr}");
}

#[test]
fn process_aborts_at_the_nth_time() {
    assert_eq!(signal_of(run_child("second.before:2").0), Some(SIGABRT));
    assert!(run_child("second.before:3").0.success());
}

#[test]
fn unknown_point_never_aborts() {
    assert!(run_child("elsewhere.before").0.success());
}

#[test]
fn list_prints_each_point_once_and_never_aborts() {
    let (status, stderr) = run_child("list");
    assert!(status.success());
    let points: Vec<&str> = stderr
        .lines()
        .filter_map(|line| line.strip_prefix("crash point ")?.strip_suffix(" passed"))
        .collect();
    assert_eq!(
        points,
        [
            "first.before",
            "first.after",
            "second.before",
            "second.after"
        ]
    );
}

/// A service's log lines go to the same file, from other threads.
#[test]
fn each_line_is_one_write() {
    for (crash_at, line) in [
        ("list", "crash point first.before passed\n"),
        (
            "first.before",
            "crash point first.before reached (time 1): aborting\n",
        ),
    ] {
        // Each write is a datagram of its own.
        let (writes, stderr) = UnixDatagram::pair().unwrap();
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "child", "--ignored", "--nocapture"])
            .env(VARIABLE, crash_at)
            .stdout(Stdio::null())
            .stderr(OwnedFd::from(stderr))
            .spawn()
            .unwrap();
        let mut first = [0; 100];
        let length = writes.recv(&mut first).unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(String::from_utf8_lossy(first.get(..length).unwrap()), line);
    }
}

#[test]
fn process_stops_and_continues_after_sigcont() {
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "child", "--ignored", "--nocapture"])
        .env(STOP_VARIABLE, "first.before")
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut line = String::new();
    let mut stderr = BufReader::new(child.stderr.take().unwrap());
    stderr.read_line(&mut line).unwrap();
    assert!(line.contains("first.before reached"), "{line}");
    let pid = child.id().to_string();
    let is_stopped = || {
        let state = Command::new("ps")
            .args(["-o", "stat=", "-p", &pid])
            .output();
        state.unwrap().stdout.contains(&b'T')
    };
    while !is_stopped() {
        std::thread::yield_now();
    }
    assert_eq!(child.try_wait().unwrap(), None);
    assert!(
        Command::new("kill")
            .args(["-CONT", &pid])
            .status()
            .unwrap()
            .success()
    );
    assert!(child.wait().unwrap().success());
}
