//! Starts a system, and shuts it down.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use tercet_client::{
    failure::Failure,
    ids,
    screen::{Progress, Screen},
    signals,
};

use super::{Relay, ServerOptions, Servers};
use crate::stack::{Broker, Programs, Stack, StackOptions, Stage};

/// The system to start.
#[derive(Debug)]
pub(crate) struct Plan<A> {
    /// Part of the names of databases, topics and run directory, beside a random part.
    pub(crate) name: &'static str,
    pub(crate) servers: ServerOptions,
    pub(crate) relay: Relay,
    /// Added to each round trip to PostgreSQL.
    pub(crate) database_delay: Duration,
    /// Changes the default options of the stack.
    pub(crate) adjust: A,
}

/// A stack and the servers that it needs.
#[derive(Debug)]
pub(crate) struct System {
    pub(crate) stack: Stack,
    // Dropped after the stack, whose services need the servers until they have exited.
    pub(crate) servers: Servers,
    name: &'static str,
    directory: PathBuf,
}

impl System {
    /// Replaces the stack by one with the same options, and with new databases and topics.
    pub(crate) async fn renew(&mut self, programs: Programs) -> anyhow::Result<()> {
        self.stack.stop_all().await?;
        let mut options = self.stack.options().clone();
        options.name = ids::run_name(self.name);
        options.directory = self.directory.join(&options.name);
        let new = Box::pin(Stack::start_with(programs, options, |_| ())).await?;
        std::mem::replace(&mut self.stack, new).remove().await
    }
}

/// Starts a system, runs `work` with it, and shuts it down. Removes its run directory if all went well.
pub(crate) async fn run<T>(
    plan: Plan<impl FnOnce(StackOptions) -> StackOptions>,
    screen: &Screen,
    work: impl AsyncFnOnce(&mut System) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let name = ids::run_name(plan.name);
    let directory = std::env::temp_dir().join(format!("tercet-{name}"));
    let start = Box::pin(start(plan, &name, &directory, screen));
    let started = signals::unless_stopped(start).await?;
    let mut system = started.map_err(|error| start_failed(error, &directory))?;
    let worked = work(&mut system).await;
    let stopped = shut_down(system, screen).await;
    let result = worked.and_then(|done| match stopped {
        Ok(()) => Ok(done),
        Err(error) => Err(error.context("the shutdown failed").into()),
    });
    match result {
        Ok(done) => {
            // A directory that cannot be removed is no reason to fail.
            let _ = std::fs::remove_dir_all(&directory);
            Ok(done)
        }
        Err(failure) => Err(failure.advise(format!("read the logs in {}", directory.display()))),
    }
}

async fn start(
    plan: Plan<impl FnOnce(StackOptions) -> StackOptions>,
    name: &str,
    directory: &Path,
    screen: &Screen,
) -> anyhow::Result<System> {
    let servers = Servers::start(plan.servers, plan.relay, plan.database_delay, screen).await?;
    let broker: Broker = servers.broker.clone();
    let options = StackOptions::new(&servers.postgres_url, broker, name, directory.to_owned());
    let mut options = (plan.adjust)(options);
    options.has_public_logins = false;
    if plan.relay == Relay::Debezium {
        options = options.with_debezium();
    }
    let mut current: Option<Progress> = None;
    let stack = Stack::start_watched(options, |stage| match stage {
        Stage::Begins(step) => current = Some(screen.progress(step)),
        Stage::Done(_) => {
            if let Some(progress) = current.take() {
                progress.done("");
            }
        }
    })
    .await;
    if let Some(progress) = current.take() {
        progress.failed();
    }
    Ok(System {
        stack: stack?,
        servers,
        name: plan.name,
        directory: directory.to_owned(),
    })
}

/// A second SIGINT or SIGTERM kills what is still running.
async fn shut_down(system: System, screen: &Screen) -> anyhow::Result<()> {
    let progress = screen.progress("shut down");
    let stopped = tokio::select! {
        stopped = system.stack.remove() => stopped,
        () = signals::interrupted() => Err(anyhow::anyhow!("interrupted during the shutdown")),
    };
    match &stopped {
        Ok(()) => progress.done(""),
        Err(_) => progress.failed(),
    }
    stopped
}

fn start_failed(error: anyhow::Error, directory: &Path) -> Failure {
    let failure = Failure::from(error.context("the system cannot be started"));
    // An empty directory is removed: no process was started, so there is no log.
    if std::fs::remove_dir(directory).is_err() && directory.exists() {
        failure.advise(format!("read the logs in {}", directory.display()))
    } else {
        failure.advise("tercet doctor checks what is missing")
    }
}
