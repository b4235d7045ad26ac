//! `scripts/requirements.sh` on other systems. The whole `PATH` is a folder of the test, so a program that is not in it
//! is not installed.

use std::{fs, os::unix::fs::symlink, process::Command};

use tempfile::TempDir;
use tercet_testbed::local::{JAVA_MIN, POSTGRES_MIN};

use crate::layers::root;

struct Machine(TempDir);

impl Machine {
    /// Of an ordinary user, with a package manager that runs `script`.
    fn with(manager: &str, script: &str) -> Self {
        let machine = Self(TempDir::new().unwrap());
        symlink("/bin/bash", machine.0.path().join("bash")).unwrap();
        machine.program("id", "echo 1000");
        machine.program("uname", "echo Linux");
        machine.program("sudo", r#""$@""#);
        machine.program(manager, script);
        machine
    }

    /// Written by another process. A file that this one had open could be inherited by the child of another test, and
    /// Linux would then refuse to run it.
    fn program(&self, name: &str, script: &str) {
        let write = r#"printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1""#;
        let mut shell = Command::new("sh");
        shell.args(["-c", write, "-", name, script]);
        assert!(shell.current_dir(&self.0).status().unwrap().success());
    }

    /// Whether all of these work in the end, and the message.
    fn check(&self, names: &str, install: &str) -> (bool, String) {
        let output = Command::new(root().join("scripts/requirements.sh"))
            .args(names.split(' '))
            .env_clear()
            .env("PATH", self.0.path())
            .env("TERCET_POSTGRES_BIN", self.0.path())
            .env("TERCET_INSTALL", install)
            .current_dir(&self.0)
            .output()
            .unwrap();
        (
            output.status.success(),
            String::from_utf8(output.stderr).unwrap(),
        )
    }
}

#[test]
fn one_line_installs_all_that_is_missing() {
    for (manager, line) in [
        (
            "apt-get",
            "sudo apt-get update && sudo apt-get install -y --no-install-recommends gcc libc6-dev g++ postgresql maven",
        ),
        (
            "dnf",
            "sudo dnf install -y gcc gcc-c++ postgresql-server postgresql-contrib maven",
        ),
        (
            "pacman",
            "sudo pacman -S --needed --noconfirm gcc postgresql maven",
        ),
        ("brew", "brew install postgresql@17 maven"),
    ] {
        let machine = Machine::with(manager, ": >installed");
        machine.program("curl", "");
        let (works, message) = machine.check("cc c++ curl postgres maven", "");
        assert!(
            !works && message.contains(&format!("\n  {line}\n")),
            "{message}"
        );
        let has_installed = fs::exists(machine.0.path().join("installed")).unwrap();
        assert!(!has_installed, "{manager} ran without consent");
    }
}

#[test]
fn placeholder_or_old_version_counts_as_missing() {
    let machine = Machine::with("brew", "");
    for (name, program, script, expected) in [
        (
            "java",
            "java",
            "echo 'Unable to locate a Java Runtime.' >&2; exit 1",
            false,
        ),
        ("java", "java", "echo openjdk 11.0.2 2019-01-15", false),
        ("java", "java", "echo openjdk 25 2025-09-16", true),
        (
            "postgres",
            "postgres",
            "echo 'postgres (PostgreSQL) 14.9'",
            false,
        ),
        (
            "postgres",
            "postgres",
            "echo 'postgres (PostgreSQL) 17.2 (Homebrew)'",
            true,
        ),
        ("rust", "cargo", "echo cargo 1.85.0", false),
        ("rust", "cargo", "echo cargo 1.200.0", true),
    ] {
        machine.program(program, script);
        let (works, message) = machine.check(name, "no");
        assert_eq!(works, expected, "{script}: {message}");
    }
}

#[test]
fn only_compose_5_needs_buildx() {
    let machine = Machine::with("brew", "");
    for (compose, buildx, expected) in [
        ("2.26.1-4", "false", true),
        ("5.0.1", "false", false),
        ("dev", "echo github.com/docker/buildx 0.13.1+ds1", false),
        (
            "5.0.1",
            "echo github.com/docker/buildx v0.17.0 Homebrew",
            true,
        ),
        ("5.0.1", "echo github.com/docker/buildx v1.0.0 abc", true),
    ] {
        let docker = format!("case $1 in compose) echo {compose} ;; buildx) {buildx} ;; esac");
        machine.program("docker", &docker);
        let (works, message) = machine.check("compose buildx", "no");
        assert_eq!(works, expected, "{docker}: {message}");
        assert_eq!(message.contains("brew install docker-buildx"), !expected);
    }
}

#[test]
fn installed_programs_are_tried_again() {
    for (version, expected) in [(21, true), (11, false)] {
        let machine = Machine::with("dnf", ": >installed");
        machine.program(
            "java",
            &format!("[ -f installed ] && echo openjdk {version}"),
        );
        let (works, message) = machine.check("java", "yes");
        assert_eq!(works, expected, "{message}");
    }
}

#[test]
fn minimum_versions_are_those_of_the_testbed() {
    let machine = Machine::with("brew", "");
    for (name, minimum) in [("java", JAVA_MIN), ("postgres", POSTGRES_MIN)] {
        machine.program(name, &format!("echo {minimum}"));
        let (works, message) = machine.check(name, "no");
        assert!(works, "{message}");
        machine.program(name, &format!("echo {}", minimum - 1));
        let (works, message) = machine.check(name, "no");
        assert!(
            !works && message.contains(&format!("{minimum} or newer")),
            "{name}: {message}"
        );
    }
}

#[test]
fn make_takes_options_with_common_names_only_from_its_command_line() {
    for (target, name) in [
        ("listings", "RULES"),
        ("lab", "NAME"),
        ("check-all", "JOBS"),
    ] {
        let mut make = Command::new("make");
        make.current_dir(root()).env_remove("MAKEFLAGS");
        make.args(["--dry-run", target]).env(name, "chosen");
        let is_taken = |make: &mut Command| {
            String::from_utf8_lossy(&make.output().unwrap().stdout).contains("chosen")
        };
        assert!(!is_taken(&mut make), "{name}");
        assert!(is_taken(make.arg(format!("{name}=chosen"))), "{name}");
    }
}

#[test]
fn make_gives_testcontainers_the_socket_of_the_docker_context() {
    let machine = Machine::with("docker", "echo unix:///colima.sock");
    machine.program("cargo", r#"echo "$1 at $DOCKER_HOST""#);
    let mut make = Command::new("make");
    make.current_dir(root()).env_clear();
    make.env(
        "PATH",
        format!("{}:/usr/bin:/bin", machine.0.path().display()),
    );
    make.args([
        "test",
        "--old-file=setup",
        "CARGO=cargo",
        "TERCET_CONTAINERS=1",
    ]);
    let output = make.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.contains("run at unix:///colima.sock"), "{output:?}");
}

/// In a dev container, the ports of other containers are not on the loopback.
#[test]
fn tests_of_mini_assume_no_host_for_their_containers() {
    let source = fs::read_to_string(root().join("mini/tests/guarantees/servers.rs")).unwrap();
    assert_eq!(
        source.matches(".get_host()").count(),
        source.matches(".get_host_port").count()
    );
    assert!(!source.contains("127.0.0.1") && !source.contains("localhost"));
}

#[test]
fn switch_of_make_can_be_set_to_off() {
    for value in ["1", "0", "n", "no", "No", "false", "off", "OFF"] {
        let mut make = Command::new("make");
        make.current_dir(root()).env_remove("MAKEFLAGS");
        make.args(["--dry-run", "demo", &format!("KEEP={value}")]);
        let commands = String::from_utf8(make.output().unwrap().stdout).unwrap();
        assert_eq!(commands.contains("--keep"), value == "1", "{value}");
    }
}

#[test]
fn benchmark_of_the_shop_gets_its_arguments() {
    let Machine(target) = Machine::with("tercet", r#"echo "$@""#);
    symlink(".", target.path().join("release")).unwrap();
    let mut bench = Command::new(root().join("scripts/bench.sh"));
    bench
        .env_clear()
        .envs([("PATH", "/usr/bin:/bin"), ("CARGO", "true")]);
    bench.env("CARGO_TARGET_DIR", target.path());
    let output = bench.args(["scenarios", "--seconds=24"]).output().unwrap();
    let arguments = String::from_utf8_lossy(&output.stdout);
    assert!(arguments.contains(" --seconds=24 "), "{output:?}");
}
