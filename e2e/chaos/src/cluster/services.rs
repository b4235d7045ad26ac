//! The services and the card processor's simulator, and the operator's commands. Time limits have their defaults.

use std::{collections::BTreeMap, fmt::Display, net::SocketAddr, path::PathBuf};

use anyhow::Context as _;
use tercet_client::service::Service;
use tercet_testbed::{
    postgres::{create_roles, create_service_database},
    process::{Process, Ready},
};
use tokio::{
    process::Command,
    sync::{Mutex, MutexGuard},
};

use super::{
    Clock, Postgres, Setup,
    addresses::{self, Instance, Listener, PROCESSOR},
    path, start_process,
};
use crate::{command, wait::WAIT_MAX};

const WEBHOOK_SECRET: &str = "whsec_chaos";

type Variables = Vec<(String, String)>;
/// With each service's restricted role, on the first primary.
type DatabaseUrls = BTreeMap<Service, String>;

/// The program `tercet`.
#[derive(Debug)]
pub(crate) struct Tercet(PathBuf);

impl Tercet {
    pub(super) fn new(program: PathBuf) -> Self {
        Self(program)
    }

    /// Runs an operator's command, past all proxies, and returns its output.
    pub(crate) async fn run(
        &self,
        postgres: &Postgres,
        arguments: &[&str],
    ) -> anyhow::Result<String> {
        command::output(&mut self.command(postgres, arguments)).await
    }

    pub(crate) fn command(&self, postgres: &Postgres, arguments: &[&str]) -> Command {
        let mut variables = vec![
            set("KAFKA_BROKERS", Listener::Internal.list()),
            set("PAYMENT_GATEWAY_URL", url(PROCESSOR)),
            // At the default, reading the processor's records of a long run takes minutes.
            set("TERCET_GATEWAY_RATE", 100),
        ];
        for service in Service::ALL {
            let (facts, instance) = (service.facts(), Instance::first(service));
            variables.extend([
                set(facts.client_url_variable, url(instance.grpc())),
                set(&service.variable("ADMIN_ADDR"), instance.admin()),
                set(&service.variable("DATABASE_URL"), postgres.url(facts.name)),
            ]);
        }
        let mut command = Command::new(&self.0);
        command.args(arguments).envs(variables);
        command
    }

    /// Creates and migrates the databases.
    pub(super) async fn create_databases(
        &self,
        postgres: &Postgres,
    ) -> anyhow::Result<DatabaseUrls> {
        let (server, mut urls) = (postgres.url("postgres"), BTreeMap::new());
        create_roles(&server).await?;
        for service in Service::ALL {
            let name = service.facts().name;
            let database = create_service_database(&server, name, name).await?;
            let mut migrate = Command::new(&self.0);
            migrate.args(["serve", name]);
            migrate.envs(variables(Instance::first(service), &database.service_url));
            migrate.env(service.variable("MIGRATE"), "only");
            migrate.env(service.variable("MIGRATE_URL"), &database.owner_url);
            command::output(&mut migrate).await?;
            urls.insert(service, database.service_url);
        }
        Ok(urls)
    }

    fn serve(
        &self,
        name: &str,
        what: &str,
        variables: Variables,
        admin: SocketAddr,
    ) -> anyhow::Result<Process> {
        let arguments = vec!["serve".to_owned(), what.to_owned()];
        start_process(name, &self.0, arguments, variables, ready(admin))
    }
}

#[derive(Debug)]
pub(crate) struct Services {
    instances: BTreeMap<Instance, Mutex<Process>>,
    pub(crate) processor: Mutex<Process>,
}

impl Services {
    pub(super) fn start(
        tercet: &Tercet,
        setup: &Setup,
        urls: &DatabaseUrls,
    ) -> anyhow::Result<Self> {
        let mut instances = BTreeMap::new();
        for (service, database_url) in urls {
            for instance in Instance::of(*service) {
                let (name, what) = (instance.to_string(), service.facts().name);
                let mut variables = variables(instance, database_url);
                variables.extend(Clock::Instance(instance).variables()?);
                variables.extend(
                    setup
                        .has_debezium
                        .then(|| set("OUTBOX_PUBLISHER", "debezium")),
                );
                let base = setup.base.as_ref();
                let process = match base.filter(|_| instance != Instance::first(*service)) {
                    Some(folder) => {
                        let program = folder.join(service.facts().program);
                        start_process(
                            &name,
                            &program,
                            Vec::new(),
                            variables,
                            ready(instance.admin()),
                        )?
                    }
                    None => tercet.serve(&name, what, variables, instance.admin())?,
                };
                instances.insert(instance, Mutex::new(process));
            }
        }
        let webhooks = url(Instance::first(Service::Payment).webhooks());
        let variables = vec![
            set("GATEWAY_ADDR", PROCESSOR),
            set("GATEWAY_DATA_DIR", path("processor").display()),
            set("GATEWAY_WEBHOOK_URL", webhooks + "/webhooks/card-processor"),
            set("GATEWAY_WEBHOOK_SECRET", WEBHOOK_SECRET),
        ];
        let processor = tercet.serve("processor", "gateway-sim", variables, PROCESSOR)?;
        Ok(Self {
            instances,
            processor: Mutex::new(processor),
        })
    }

    pub(crate) async fn process(
        &self,
        instance: Instance,
    ) -> anyhow::Result<MutexGuard<'_, Process>> {
        let process = self.instances.get(&instance);
        let process = process.with_context(|| format!("there is no {instance}"))?;
        Ok(process.lock().await)
    }

    /// An error if one has exited: nothing but a fault may end a service.
    pub(super) async fn wait_ready(&self) -> anyhow::Result<()> {
        for process in self.instances.values().chain([&self.processor]) {
            process.lock().await.wait_ready(WAIT_MAX).await?;
        }
        Ok(())
    }
}

fn variables(instance: Instance, database_url: &str) -> Variables {
    let service = instance.service;
    let [server, proxy] =
        [addresses::postgres(0), instance.database_proxy()].map(|it| it.to_string());
    let mut variables = vec![
        set(&service.variable("GRPC_ADDR"), instance.grpc()),
        set(&service.variable("ADMIN_ADDR"), instance.admin()),
        set(
            &service.variable("DATABASE_URL"),
            database_url.replace(&server, &proxy),
        ),
        set(&service.variable("MIGRATE"), "off"),
        set("KAFKA_BROKERS", Listener::ClientProxy.list()),
        set("INSTANCE_ID", instance),
    ];
    if service == Service::Order {
        variables.extend(Service::participants().map(|participant| {
            let urls = Instance::of(participant).map(|it| url(it.grpc_proxy()));
            let urls = urls.collect::<Vec<_>>().join(",");
            set(participant.facts().participant_url_variable, urls)
        }));
    }
    if service == Service::Payment {
        variables.extend([
            set("PAYMENT_GATEWAY_URL", url(instance.processor_proxy())),
            set("PAYMENT_GATEWAY_KEY", "sk_test_chaos"),
            set("PAYMENT_WEBHOOK_ADDR", instance.webhooks()),
            set("PAYMENT_WEBHOOK_SECRET", WEBHOOK_SECRET),
            // A killed simulator loses webhooks, and the run does not wait five minutes for the next poll.
            set("PAYMENT_EVENT_POLL_MS", 5_000),
        ]);
    }
    variables
}

fn ready(address: SocketAddr) -> Ready {
    let path = "/readyz".to_owned();
    Ready::Http { address, path }
}

fn set(name: &str, value: impl Display) -> (String, String) {
    (name.to_owned(), value.to_string())
}

fn url(address: SocketAddr) -> String {
    format!("http://{address}")
}
