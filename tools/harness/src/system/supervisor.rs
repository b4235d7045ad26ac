//! Restarts every process of a system that exits, at the same address and with the same settings, as a
//! deployment's supervisor does.

use std::{os::unix::process::ExitStatusExt as _, process::ExitStatus, time::Duration};

use futures::{FutureExt as _, future};
use nix::sys::signal::Signal;
use tercet_client::{
    failure::Failure,
    remote::Remote,
    screen::{Screen, seconds},
};
use tercet_testbed::{
    local::{LocalConnect, LocalKafka, LocalPostgres},
    process::Process,
};
use tokio::time::{Instant, sleep};

use super::{System, restarts::Restarts};
use crate::stack::{Part, Stack};

/// About six seconds of restarts: another program may hold the port for a moment.
const ATTEMPTS_MAX: u32 = 6;
const READY_WITHIN: Duration = Duration::from_mins(3);
const POLL_EVERY: Duration = Duration::from_millis(20);

impl System {
    /// Runs `work` and restarts every process that exits meanwhile.
    ///
    /// # Errors
    /// A process cannot be restarted. `work` is then cancelled.
    pub(crate) async fn supervised<T>(
        &mut self,
        screen: &Screen,
        work: impl AsyncFnOnce(&Stack) -> T,
    ) -> Result<T, Failure> {
        let mut processes = self.stack.lend_processes();
        let mut connect = self.stack.connect.take();
        let done = {
            let mut supervised = Vec::new();
            for (part, process) in &mut processes {
                self.stack.set_supervised_pid(*part, process.pid());
                supervised.push(match part.service() {
                    Some(_) => {
                        Supervised::Service(*part, Box::new(self.stack.remote(*part)?), process)
                    }
                    None => Supervised::Helper(*part, process),
                });
            }
            supervised.extend(self.servers.postgres.as_mut().map(Supervised::Postgres));
            supervised.extend(self.servers.kafka.as_mut().map(Supervised::Kafka));
            supervised.extend(connect.as_mut().map(Supervised::Connect));
            let runs = supervised
                .iter_mut()
                .map(|process| process.keep_running(&self.stack, screen).boxed_local());
            tokio::select! {
                done = work(&self.stack) => Ok(done),
                (error, ..) = future::select_all(runs) => Err(error.into()),
            }
        };
        self.stack.take_back(processes);
        self.stack.connect = connect;
        done
    }
}

/// A process that is restarted when it exits.
enum Supervised<'a> {
    Service(Part, Box<Remote>, &'a mut Process),
    Helper(Part, &'a mut Process),
    Postgres(&'a mut LocalPostgres),
    Kafka(&'a mut LocalKafka),
    Connect(&'a mut LocalConnect),
}

impl Supervised<'_> {
    /// Restarts it whenever it exits. Returns when that fails.
    async fn keep_running(&mut self, stack: &Stack, screen: &Screen) -> anyhow::Error {
        let warn = |line: &str| screen.message(&screen.message_style().warn(line));
        let mut restarts = Restarts::default();
        let mut started = Instant::now();
        loop {
            let exit = match self.wait_for_exit().await {
                Ok(status) => format!("{} {}", self.name(), cause_of(status)),
                Err(error) => return error,
            };
            self.report_pid(stack);
            let exited = Instant::now();
            let mut attempt = 1;
            loop {
                sleep(restarts.pause(started.elapsed())).await;
                started = Instant::now();
                let restarted = self.restart().await;
                self.report_pid(stack);
                match restarted {
                    Ok(()) => break,
                    Err(error) if attempt == ATTEMPTS_MAX => {
                        return error.context(format!("{exit} and cannot be restarted"));
                    }
                    Err(_) => warn(&format!(
                        "{exit}; restart failed, attempt {attempt} of {ATTEMPTS_MAX}"
                    )),
                }
                attempt += 1;
            }
            let (took, lost) = (seconds(exited.elapsed()), self.lost_data());
            warn(&format!("{exit}; restarted, ready after {took}{lost}"));
        }
    }

    fn report_pid(&self, stack: &Stack) {
        if let Self::Service(part, _, process) | Self::Helper(part, process) = self {
            stack.set_supervised_pid(*part, process.pid());
        }
    }

    fn name(&self) -> String {
        match self {
            Self::Service(_, _, process) | Self::Helper(_, process) => process.name().to_owned(),
            Self::Postgres(_) => "PostgreSQL".to_owned(),
            Self::Kafka(_) => "Kafka".to_owned(),
            Self::Connect(_) => "Kafka Connect".to_owned(),
        }
    }

    async fn wait_for_exit(&mut self) -> anyhow::Result<ExitStatus> {
        match self {
            Self::Service(_, _, process) | Self::Helper(_, process) => {
                process.wait_for_exit().await
            }
            Self::Postgres(postgres) => postgres.wait_for_exit().await,
            Self::Kafka(kafka) => kafka.wait_for_exit().await,
            Self::Connect(connect) => connect.wait_for_exit().await,
        }
    }

    /// Starts it and waits until it is ready.
    async fn restart(&mut self) -> anyhow::Result<()> {
        match self {
            Self::Service(_, remote, process) => {
                process.restart().await?;
                // It is ready only when its consumer has joined its group, and the embedded broker keeps the dead
                // consumer's place for a while. Orders do not need to wait for that.
                tokio::select! {
                    ready = process.wait_ready(READY_WITHIN) => ready,
                    () = wait_until_serving(remote) => Ok(()),
                }
            }
            Self::Helper(_, process) => {
                process.restart().await?;
                process.wait_ready(READY_WITHIN).await
            }
            Self::Postgres(postgres) => postgres.resume().await,
            Self::Kafka(kafka) => kafka.resume().await,
            Self::Connect(connect) => connect.resume().await,
        }
    }

    /// The data that a restart loses, for the log line.
    fn lost_data(&self) -> &'static str {
        match self {
            Self::Helper(Part::Broker, _) => {
                "; its records are lost, so the sagas resend commands whose outcomes they had not read"
            }
            _ => "",
        }
    }
}

async fn wait_until_serving(service: &Remote) {
    while !service.serves().await {
        sleep(POLL_EVERY).await;
    }
}

fn cause_of(status: ExitStatus) -> String {
    let signal = status.signal().map(Signal::try_from);
    match (signal, status.code()) {
        (Some(Ok(signal)), _) => format!("was killed ({signal})"),
        (_, Some(code)) => format!("exited with code {code}"),
        _ => format!("exited ({status})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_line_has_the_signal_or_the_exit_code() {
        assert_eq!(cause_of(ExitStatus::from_raw(9)), "was killed (SIGKILL)");
        let code_1 = ExitStatus::from_raw(1 << 8);
        assert_eq!(cause_of(code_1), "exited with code 1");
    }
}
