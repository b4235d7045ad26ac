//! The run's own namespaces: a network with only the loopback, its own mounts, and its own processes.
//!
//! The program starts itself again inside them. When that copy exits, the kernel kills every other process in them,
//! and drops the firewall rules and the file systems. So no signal needs a handler.

use std::{
    env, io,
    os::unix::process::parent_id,
    path::Path,
    process::{self, ExitCode, Stdio},
    thread,
};

use anyhow::{Context as _, ensure};
use nix::unistd::geteuid;
use tercet_testbed::local;
use tokio::process::Command;

use crate::{
    cluster::{self, FOLDER},
    command,
    options::Options,
};

/// Whether this is the copy inside the namespaces. Only there may it mount and change the firewall.
pub(crate) fn is_inside() -> bool {
    parent_id() == 1 && Path::new(FOLDER).is_dir()
}

/// Exits when the copy outside does, also by Ctrl-C or SIGKILL. That closes the standard input.
pub(crate) fn exit_with_parent() {
    thread::spawn(|| {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        process::exit(1);
    });
}

/// Runs this program in new namespaces, with the same arguments.
pub(crate) async fn run_inside(options: &Options) -> anyhow::Result<ExitCode> {
    options.tercet()?;
    options.kinds()?;
    if let Err(error) = command::output(in_namespaces().arg("true")).await {
        let why = format!(
            "cannot create namespaces; it needs Linux, and root or user namespaces: {error:#}"
        );
        ensure!(options.skip_without_namespaces, why);
        println!("chaos: skipped: {why}");
        return Ok(ExitCode::SUCCESS);
    }
    cluster::toxiproxy_program()?;
    cluster::faketime_library()?;
    // A download needs the machine's network.
    local::kafka_jars().await?;
    if options.debezium {
        local::debezium_jars().await?;
    }

    let mut child = in_namespaces()
        .arg(env::current_exe()?)
        .args(env::args_os().skip(1))
        .stdin(Stdio::piped())
        .spawn()
        .context("cannot start unshare")?;
    let _open_until_exit = child.stdin.take();
    let has_passed = child.wait().await?.success();
    Ok(ExitCode::from(u8::from(!has_passed)))
}

/// Takes the program as its next argument.
fn in_namespaces() -> Command {
    let mut unshare = Command::new("unshare");
    if !geteuid().is_root() {
        // Not mapped to root, which PostgreSQL refuses.
        unshare.args(["--user", "--map-current-user", "--keep-caps"]);
    }
    unshare.args(["--net", "--mount", "--ipc", "--pid"]);
    unshare.args(["--fork", "--kill-child", "--mount-proc"]);
    // The shell stays as process 1, to reap PostgreSQL's daemons. `ip` and `nft` are not on every user's PATH.
    let script = format!(
        r#"export PATH="$PATH:/usr/sbin:/sbin"
        ip link set lo up && mount -t tmpfs tmpfs /dev/shm && mkdir -m 755 {FOLDER} && "$@"
        exit"#
    );
    unshare.args(["sh", "-c", &script, "chaos"]);
    unshare
}
