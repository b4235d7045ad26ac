//! Crashes and races that happen every time.

use std::{cell::Cell, fmt};

use anyhow::{Result, bail};
use futures::future::try_join_all;
use tokio::sync::watch;

use super::Db;

#[derive(Debug)]
struct Crash;

impl fmt::Display for Crash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the process crashed")
    }
}

/// Leaves the function as a killed process would: an open transaction rolls back, and local variables are lost.
pub(crate) fn crash_if(is_now: bool) -> Result<()> {
    if is_now {
        bail!(Crash);
    }
    Ok(())
}

/// Crashes as [`crash_if`] does, without a condition.
pub(crate) fn crash_now() -> Result<()> {
    bail!(Crash)
}

/// Runs a process that must crash.
pub(crate) async fn crashes(process: impl Future<Output = Result<()>>) -> Result<()> {
    match process.await {
        Err(error) if error.is::<Crash>() => Ok(()),
        Err(error) => Err(error),
        Ok(()) => bail!("the planned crash did not happen"),
    }
}

/// The point at which the workers of a [`race`] meet.
#[derive(Debug, Default)]
pub(crate) struct Pause {
    arrived: Cell<usize>,
    is_over: watch::Sender<bool>,
}

impl Pause {
    /// Waits until every worker is here, or waits for a lock. Later calls return immediately.
    pub(crate) async fn until_all_are_here(&self) {
        self.arrived.set(self.arrived.get() + 1);
        // `self` has the sender, so the channel cannot close.
        let _ = self.is_over.subscribe().wait_for(|it| *it).await;
    }
}

/// Runs `count` workers concurrently, each with its number. Each must reach the pause.
pub(crate) async fn race<T>(
    db: &Db,
    count: usize,
    worker: impl AsyncFn(usize, &Pause) -> Result<T>,
) -> Result<Vec<T>> {
    const BLOCKED: &str = "SELECT count(*) FROM pg_stat_activity
                            WHERE datname = current_database() AND pg_blocking_pids(pid) <> '{}'";
    let pause = Pause::default();
    let end_pause = async {
        while pause.arrived.get() + usize::try_from(db.number(BLOCKED).await?)? < count {}
        pause.is_over.send_replace(true);
        Ok(())
    };
    let workers = try_join_all((0..count).map(|number| worker(number, &pause)));
    Ok(tokio::try_join!(workers, end_pause)?.0)
}
