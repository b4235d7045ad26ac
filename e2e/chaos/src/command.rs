//! Runs a program to its end.

use std::process::Stdio;

use anyhow::{Context as _, ensure};
use tokio::process::Command;

/// Its standard output. If it fails, the error has all its output.
pub(crate) async fn output(command: &mut Command) -> anyhow::Result<String> {
    let program = command.as_std().get_program().display().to_string();
    let ended = command.stdin(Stdio::null()).kill_on_drop(true).output();
    let ended = (ended.await).with_context(|| format!("cannot start {program}"))?;
    let [stdout, stderr] = [&ended.stdout, &ended.stderr].map(|it| String::from_utf8_lossy(it));
    ensure!(
        ended.status.success(),
        "{program} failed ({}): {}",
        ended.status,
        format!("{stdout}{stderr}").trim()
    );
    Ok(stdout.into_owned())
}
