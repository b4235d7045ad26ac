//! A running stack.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::ExitStatus,
    sync::Mutex,
    time::Duration,
};

use anyhow::Context as _;
use futures::future;
use tercet_inspect::topics;
use tercet_testbed::{
    local::{LocalConnect, free_port},
    process::{Process, ProcessOptions, Ready},
};

use super::{
    Broker, Databases, Part, Programs, StackOptions, environment::Wiring, logins, ports::Ports,
};

const READY_WITHIN: Duration = Duration::from_mins(3);
const STOP_WITHIN: Duration = Duration::from_secs(25);

/// A step of a stack's start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage<'a> {
    /// It begins.
    Begins(&'a str),
    /// It is done.
    Done(&'a str),
}

/// The whole system. Its processes are killed when this is dropped, and when this process dies.
#[derive(Debug)]
pub struct Stack {
    programs: Programs,
    pub(crate) options: StackOptions,
    pub(crate) databases: Databases,
    pub(crate) brokers: String,
    ports: Ports,
    processes: BTreeMap<Part, Process>,
    pub(crate) supervised_pids: Mutex<BTreeMap<Part, Option<u32>>>,
    /// Kafka Connect, if Debezium publishes the events.
    pub connect: Option<LocalConnect>,
    /// Also while the supervisor has borrowed `connect`.
    pub(crate) connect_url: Option<String>,
}

impl Stack {
    /// Creates databases and topics, starts all parts, and waits until they are ready.
    pub async fn start(options: StackOptions) -> anyhow::Result<Self> {
        Self::start_watched(options, |_| ()).await
    }

    /// As [`start`](Self::start). Calls `watch` at each step.
    pub async fn start_watched(
        options: StackOptions,
        watch: impl FnMut(Stage<'_>),
    ) -> anyhow::Result<Self> {
        Self::start_with(Programs::find()?, options, watch).await
    }

    /// As [`start_watched`](Self::start_watched), with these programs.
    pub async fn start_with(
        programs: Programs,
        options: StackOptions,
        mut watch: impl FnMut(Stage<'_>),
    ) -> anyhow::Result<Self> {
        fs::create_dir_all(&options.directory)
            .with_context(|| format!("cannot create {}", options.directory.display()))?;

        watch(Stage::Begins("databases"));
        let databases = Databases::create(&options).await?;
        watch(Stage::Done("databases"));

        let ports = Ports::choose(&options, free_port);
        let mut stack = Self {
            programs,
            brokers: match &options.broker {
                Broker::Kafka(brokers) => brokers.clone(),
                Broker::Embedded => ports.address(Part::Broker).to_string(),
            },
            options,
            databases,
            ports,
            processes: BTreeMap::new(),
            supervised_pids: Mutex::default(),
            connect: None,
            connect_url: None,
        };
        stack.start_broker(&mut watch).await?;
        if stack.options.has_debezium() {
            watch(Stage::Begins("Kafka Connect"));
            stack.start_connect().await?;
            watch(Stage::Done("Kafka Connect"));
        }
        watch(Stage::Begins("services"));
        stack.start_together(stack.services()).await?;
        watch(Stage::Done("services"));
        Ok(stack)
    }

    async fn start_broker(&mut self, watch: &mut impl FnMut(Stage<'_>)) -> anyhow::Result<()> {
        let (what, parts) = match self.options.broker {
            Broker::Embedded => ("embedded broker", vec![Part::Broker]),
            Broker::Kafka(_) => ("topics", Vec::new()),
        };
        watch(Stage::Begins(what));
        if parts.is_empty() {
            topics::create_missing(
                &self.brokers,
                &self.options.name,
                topics::DEFAULT_PARTITIONS,
            )
            .await?;
        }
        self.start_together(parts).await?;
        watch(Stage::Done(what));
        Ok(())
    }

    fn services(&self) -> Vec<Part> {
        let services = Part::services(self.options.order_instances);
        services.chain([Part::Gateway]).collect()
    }

    /// Starts `parts` concurrently and waits until they are ready.
    async fn start_together(&mut self, parts: Vec<Part>) -> anyhow::Result<()> {
        let mut started = Vec::new();
        for part in parts {
            started.push((part, Process::start(self.process_options(part)?)?));
        }
        let waits = started
            .iter_mut()
            .map(|(_, process)| process.wait_ready(READY_WITHIN));
        future::try_join_all(waits).await?;
        self.processes.extend(started);
        Ok(())
    }

    fn process_options(&self, part: Part) -> anyhow::Result<ProcessOptions> {
        let wiring = Wiring {
            options: &self.options,
            databases: &self.databases,
            brokers: &self.brokers,
            ports: &self.ports,
        };
        let ready = match part.service() {
            Some(_) => Ready::Http {
                address: self.ports.admin_address(part),
                path: "/readyz?all".to_owned(),
            },
            None if part == Part::Broker => Ready::Tcp(self.ports.address(part)),
            None => Ready::Http {
                address: self.ports.address(part),
                path: "/healthz".to_owned(),
            },
        };
        let (program, arguments) = self.programs.command(part, &self.options.directory)?;
        Ok(ProcessOptions {
            name: part.to_string(),
            program,
            arguments,
            variables: wiring.variables(part),
            log: self.options.directory.join(format!("{part}.log")),
            ready,
        })
    }

    /// Sends SIGKILL and waits until the process has exited.
    pub async fn kill9(&mut self, part: Part) -> anyhow::Result<()> {
        self.process(part)?.kill().await
    }

    /// Sends SIGTERM and waits until the process has exited. One that does not is killed, which is an error.
    pub async fn terminate(&mut self, part: Part) -> anyhow::Result<ExitStatus> {
        self.process(part)?.terminate(STOP_WITHIN).await
    }

    /// Restarts a part and waits until it is ready. If it is running, it is killed first.
    pub async fn restart(&mut self, part: Part) -> anyhow::Result<()> {
        self.restart_unready(part).await?;
        if part.service().is_none() {
            return self.process(part)?.wait_ready(READY_WITHIN).await;
        }
        // Its database may have been restored, and the recovery needs the running service.
        let ready = Ready::Http {
            address: self.ports.admin_address(part),
            path: "/readyz?all&exclude=recovery".to_owned(),
        };
        self.process(part)?.wait_until(&ready, READY_WITHIN).await
    }

    /// As [`restart`](Self::restart), without waiting: it may lack a server that it needs.
    pub async fn restart_unready(&mut self, part: Part) -> anyhow::Result<()> {
        self.process(part)?.restart().await
    }

    /// Waits until a part exits, for example at a crash point, without stopping it.
    pub async fn wait_for_exit_within(
        &mut self,
        part: Part,
        within: Duration,
    ) -> anyhow::Result<ExitStatus> {
        self.process(part)?.wait_for_exit_within(within).await
    }

    /// Sends SIGSTOP: the part stops, with its connections open, until [`unfreeze`](Self::unfreeze).
    pub fn freeze(&mut self, part: Part) -> anyhow::Result<()> {
        self.process(part)?.freeze()
    }

    /// Sends SIGCONT: a frozen part continues.
    pub fn unfreeze(&mut self, part: Part) -> anyhow::Result<()> {
        self.process(part)?.unfreeze()
    }

    /// The running parts and their process ids.
    pub fn processes(&self) -> impl Iterator<Item = (Part, u32)> {
        let running = self.processes.iter();
        running.filter_map(|(part, process)| Some((*part, process.pid()?)))
    }

    /// Whether a part is running.
    pub fn is_running(&mut self, part: Part) -> bool {
        self.processes
            .get_mut(&part)
            .is_some_and(Process::is_running)
    }

    /// Sets an environment variable of a part for its next start. `None` removes it.
    pub fn set_variable(
        &mut self,
        part: Part,
        name: &str,
        value: Option<&str>,
    ) -> anyhow::Result<()> {
        let process = self.process(part)?;
        match value {
            Some(value) => process.set_variable(name, value),
            None => process.remove_variable(name),
        }
        Ok(())
    }

    /// Shuts all parts down, services first. One that does not exit in time is killed, which is an error.
    pub async fn stop_all(&mut self) -> anyhow::Result<()> {
        let mut processes = std::mem::take(&mut self.processes);
        // The services need the broker and the card processor until they have exited.
        let last: Vec<_> = [Part::Broker, Part::Gateway]
            .into_iter()
            .filter_map(|part| processes.remove(&part))
            .collect();
        for mut group in [processes.into_values().collect(), last] {
            let ends = group
                .iter_mut()
                .map(|process| process.terminate(STOP_WITHIN));
            let ended: Vec<_> = future::join_all(ends).await;
            ended.into_iter().collect::<anyhow::Result<Vec<_>>>()?;
        }
        Ok(())
    }

    /// Call it when the broker was removed: [`remove`](Self::remove) then does not delete its topics.
    pub fn forget_broker(&mut self) {
        self.options.broker = Broker::Embedded;
    }

    /// Shuts all parts down and removes databases and topics. The run directory stays.
    pub async fn remove(mut self) -> anyhow::Result<()> {
        self.stop_all().await?;
        self.stop_connect().await?;
        let topics = async {
            match &self.options.broker {
                Broker::Kafka(brokers) => topics::delete(brokers, &self.options.name).await,
                Broker::Embedded => Ok(()),
            }
        };
        let databases = self.databases.drop_all(&self.options.postgres_url);
        future::try_join(topics, databases).await?;
        logins::drop_all(&self.options.postgres_url, &self.databases).await
    }

    /// Lends the processes to the supervisor, until [`take_back`](Self::take_back).
    pub fn lend_processes(&mut self) -> BTreeMap<Part, Process> {
        std::mem::take(&mut self.processes)
    }

    /// Ends the loan.
    pub fn take_back(&mut self, processes: BTreeMap<Part, Process>) {
        self.processes = processes;
    }

    /// The options it was started with.
    pub fn options(&self) -> &StackOptions {
        &self.options
    }

    /// Its databases.
    pub fn databases(&self) -> &Databases {
        &self.databases
    }

    /// Its brokers, as `host:port,…`.
    pub fn brokers(&self) -> &str {
        &self.brokers
    }

    /// The first part of its topics' names.
    pub fn topic_prefix(&self) -> &str {
        &self.options.name
    }

    /// The main address of a part: gRPC for the services, HTTP for the card processor.
    pub fn address(&self, part: Part) -> SocketAddr {
        self.ports.address(part)
    }

    /// The main address of a part as a URL.
    pub fn url(&self, part: Part) -> String {
        self.ports.url(part)
    }

    /// The address of a service's /metrics, /healthz and /readyz.
    pub fn admin_address(&self, part: Part) -> SocketAddr {
        self.ports.admin_address(part)
    }

    /// The log of a part.
    pub fn log(&self, part: Part) -> PathBuf {
        self.options.directory.join(format!("{part}.log"))
    }

    /// The run directory, with all logs.
    pub fn directory(&self) -> &Path {
        &self.options.directory
    }

    fn process(&mut self, part: Part) -> anyhow::Result<&mut Process> {
        self.processes
            .get_mut(&part)
            .with_context(|| format!("the stack has no {part}"))
    }
}
