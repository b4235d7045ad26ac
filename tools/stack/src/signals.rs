//! Kills and pauses parts while the supervisor has borrowed their processes.

use anyhow::Context as _;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use super::{Part, Stack};

/// A stopped process. The drop lets it continue.
#[derive(Debug)]
pub struct Paused<'a>(&'a Stack, Part);

impl Stack {
    /// The supervisor calls it when a process has exited or started, so that no other process gets a signal.
    pub fn set_supervised_pid(&self, part: Part, pid: Option<u32>) {
        if let Ok(mut pids) = self.supervised_pids.lock() {
            pids.insert(part, pid);
        }
    }

    /// The supervisor restarts it.
    pub fn kill_supervised(&self, part: Part) -> anyhow::Result<()> {
        self.signal(part, Signal::SIGKILL)
    }

    /// Stops the process until the result is dropped.
    pub fn pause_supervised(&self, part: Part) -> anyhow::Result<Paused<'_>> {
        self.signal(part, Signal::SIGSTOP)?;
        Ok(Paused(self, part))
    }

    fn signal(&self, part: Part, signal: Signal) -> anyhow::Result<()> {
        let pids = self.supervised_pids.lock().ok();
        let pid = pids.and_then(|it| *it.get(&part)?);
        let pid = pid.with_context(|| format!("{part} is being restarted"))?;
        Ok(kill(Pid::from_raw(pid.try_into()?), signal)?)
    }
}

impl Drop for Paused<'_> {
    fn drop(&mut self) {
        // It may have been killed meanwhile.
        let _ = self.0.signal(self.1, Signal::SIGCONT);
    }
}
