use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep, timeout};

use super::{OrphanGuard, Ready, log};

const PROBE_EVERY: Duration = Duration::from_millis(20);
const LOG_LINES_SHOWN: usize = 20;

/// How to run a program.
#[derive(Debug, Clone)]
pub struct ProcessOptions {
    /// Its name in errors.
    pub name: String,
    /// The program.
    pub program: PathBuf,
    /// Its arguments.
    pub arguments: Vec<String>,
    /// Environment variables, added to those of this process. Later ones override earlier ones.
    pub variables: Vec<(String, String)>,
    /// The file for stdout and stderr. Restarts append to it.
    pub log: PathBuf,
    /// How to check that it is ready.
    pub ready: Ready,
}

/// A running program. It is killed when this is dropped, and when this process dies.
#[derive(Debug)]
pub struct Process {
    options: ProcessOptions,
    child: Child,
    _guard: OrphanGuard,
}

impl Process {
    /// Starts the program. [`wait_ready`](Self::wait_ready) waits until it is ready.
    ///
    /// # Errors
    /// The program cannot be started, or its log cannot be opened.
    pub fn start(options: ProcessOptions) -> anyhow::Result<Self> {
        let (child, guard) = spawn(&options)?;
        Ok(Self {
            options,
            child,
            _guard: guard,
        })
    }

    /// Waits until the program is ready, at most `within`.
    ///
    /// # Errors
    /// It exited, or is not ready in time. The error shows the end of its log.
    pub async fn wait_ready(&mut self, within: Duration) -> anyhow::Result<()> {
        self.wait_until(&self.options.ready.clone(), within).await
    }

    /// The same with another condition than that of its options.
    ///
    /// # Errors
    /// Those of [`wait_ready`](Self::wait_ready).
    pub async fn wait_until(&mut self, ready: &Ready, within: Duration) -> anyhow::Result<()> {
        let deadline = Instant::now() + within;
        loop {
            if let Some(status) = self.child.try_wait()? {
                bail!(self.with_log(&format!("{} exited ({status})", self.options.name)));
            }
            let Err(why) = ready.probe().await else {
                return Ok(());
            };
            if Instant::now() >= deadline {
                let name = &self.options.name;
                bail!(self.with_log(&format!("{name} is not ready after {within:?}: {why}")));
            }
            sleep(PROBE_EVERY).await;
        }
    }

    /// Sends SIGKILL and waits until the process has exited.
    ///
    /// # Errors
    /// It cannot be waited for.
    pub async fn kill(&mut self) -> anyhow::Result<()> {
        self.child
            .kill()
            .await
            .with_context(|| format!("cannot kill {}", self.options.name))
    }

    /// Sends SIGTERM and waits until the process has exited. After `within` it is killed.
    ///
    /// # Errors
    /// It had to be killed.
    pub async fn terminate(&mut self, within: Duration) -> anyhow::Result<ExitStatus> {
        if let Some(pid) = self.pid() {
            // It fails if the process has exited, which wait() returns.
            let _ = kill(Pid::from_raw(pid.cast_signed()), Signal::SIGTERM);
        }
        if let Ok(status) = timeout(within, self.child.wait()).await {
            return Ok(status?);
        }
        self.kill().await?;
        let name = &self.options.name;
        bail!(self.with_log(&format!(
            "{name} did not exit within {within:?} after SIGTERM"
        )))
    }

    /// Sends SIGSTOP: the process stops, with its connections open, until [`unfreeze`](Self::unfreeze).
    ///
    /// # Errors
    /// It is not running.
    pub fn freeze(&self) -> anyhow::Result<()> {
        self.signal(Signal::SIGSTOP)
    }

    /// Sends SIGCONT: a frozen process continues.
    ///
    /// # Errors
    /// It is not running.
    pub fn unfreeze(&self) -> anyhow::Result<()> {
        self.signal(Signal::SIGCONT)
    }

    fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        let name = &self.options.name;
        let pid = self
            .pid()
            .with_context(|| format!("{name} is not running"))?;
        kill(Pid::from_raw(pid.cast_signed()), signal)
            .with_context(|| format!("cannot send {signal} to {name}"))
    }

    /// Starts the program again with the same options. If it is running, it is killed first.
    ///
    /// # Errors
    /// As for [`kill`](Self::kill) and [`start`](Self::start).
    pub async fn restart(&mut self) -> anyhow::Result<()> {
        if self.is_running() {
            self.kill().await?;
        }
        *self = Self::start(self.options.clone())?;
        Ok(())
    }

    /// Sets an environment variable for the next start.
    pub fn set_variable(&mut self, name: &str, value: &str) {
        self.remove_variable(name);
        self.options
            .variables
            .push((name.to_owned(), value.to_owned()));
    }

    /// Removes an environment variable for the next start.
    pub fn remove_variable(&mut self, name: &str) {
        self.options.variables.retain(|(known, _)| known != name);
    }

    /// Whether the process is running.
    pub fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Waits until it exits, for example at a crash point, without stopping it.
    ///
    /// # Errors
    /// It is still running after `within`.
    pub async fn wait_for_exit_within(&mut self, within: Duration) -> anyhow::Result<ExitStatus> {
        match timeout(within, self.child.wait()).await {
            Ok(status) => Ok(status?),
            Err(_) => bail!("{} is still running after {within:?}", self.options.name),
        }
    }

    /// Waits until it exits, without stopping it.
    ///
    /// # Errors
    /// It cannot be waited for.
    pub async fn wait_for_exit(&mut self) -> anyhow::Result<ExitStatus> {
        Ok(self.child.wait().await?)
    }

    /// Its name in errors.
    pub fn name(&self) -> &str {
        &self.options.name
    }

    /// Its process id, while it is running.
    pub fn pid(&self) -> Option<u32> {
        self.child.id()
    }

    /// The file with its output.
    pub fn log(&self) -> &Path {
        &self.options.log
    }

    fn with_log(&self, what: &str) -> String {
        let path = self.options.log.display();
        let tail = log::tail(&self.options.log, LOG_LINES_SHOWN);
        format!("{what}; the end of {path}:\n{tail}")
    }
}

fn spawn(options: &ProcessOptions) -> anyhow::Result<(Child, OrphanGuard)> {
    let output = log::open(&options.log)?;
    let child = Command::new(&options.program)
        .args(&options.arguments)
        .envs(options.variables.iter().map(|(name, value)| (name, value)))
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output)
        // Its own group, so that Ctrl-C stops this process first, which then stops the program.
        .process_group(0)
        .kill_on_drop(true)
        .spawn()
        .with_context(|| format!("cannot start {}", options.program.display()))?;
    let pid = child.id().context("the process exited immediately")?;
    Ok((child, OrphanGuard::new(pid)?))
}
