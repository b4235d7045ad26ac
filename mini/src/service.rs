//! What every program has: a database with an outbox and an inbox, a topic for
//! its events, and a gRPC port.

use std::{env, time::Duration};

use anyhow::{Context, Result, ensure};
use opentelemetry_sdk::trace::SdkTracerProvider;
use rdkafka::ClientConfig;
use sqlx::PgPool;
use tokio::{net::TcpListener, task::spawn_blocking, time::sleep};
use tonic::service::Routes;
use tracing::{info, warn};

use crate::{consumer, grpc, migrations, producer, relay, shutdown, trace};
use crate::{outbox::Event, polling::repeat};

pub const ORDER: Program =
    Program { name: "order", api: "shop.Orders", port: 7101 };
pub const PAYMENT: Program =
    Program { name: "payment", api: "shop.Payment", port: 7102 };
pub const INVENTORY: Program =
    Program { name: "inventory", api: "shop.Inventory", port: 7103 };

/// The programs whose replies the saga reads.
pub const PARTICIPANTS: &[Program] = &[PAYMENT, INVENTORY];

/// More than one, so that a slow event does not delay all others.
const RELAYS: usize = 4;
const PAUSE_BEFORE_REJOINING: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
pub struct Program {
    pub name: &'static str,
    /// The name of its service in shop.proto.
    api: &'static str,
    port: u16,
}

impl Program {
    /// Returns where the program is called: on this machine, unless a variable
    /// such as `ORDER_ADDR` says otherwise.
    pub fn address(self) -> Result<String> {
        let name = format!("{}_ADDR", self.name.to_uppercase());
        let address = env::var(&name).unwrap_or(format!("127.0.0.1:{}", self.port));

        let is_valid = address.rsplit_once(':').is_some_and(|(host, port)| {
            !host.is_empty() && !host.contains('/') && port.parse::<u16>().is_ok()
        });
        ensure!(is_valid, "{name} must be HOST:PORT, and is {address:?}");
        Ok(address)
    }

    /// Returns the topic to which the program's outbox is published.
    pub fn topic(self) -> String {
        let prefix = env::var("TOPIC_PREFIX").unwrap_or("shop".to_owned());
        format!("{prefix}.{}", self.name)
    }
}

/// Reads a variable that must be set.
pub fn variable(name: &str) -> Result<String> {
    env::var(name).with_context(|| format!("set {name}: see README.md"))
}

/// Listens at `LISTEN_ADDR`, or else at `default`.
pub async fn listen(default: String) -> Result<TcpListener> {
    let address = env::var("LISTEN_ADDR").unwrap_or(default);
    let listener = TcpListener::bind(&address)
        .await
        .with_context(|| format!("cannot listen at {address}: set LISTEN_ADDR"))?;
    info!(address, "listening");
    Ok(listener)
}

/// A program that has started.
pub struct Service {
    pub db: PgPool,
    program: Program,
    kafka: ClientConfig,
    traces: SdkTracerProvider,
}

impl Service {
    /// Connects to the database, and migrates it.
    pub async fn start(program: Program) -> Result<Self> {
        let traces = trace::init(program.name)?;

        let mut kafka = ClientConfig::new();
        kafka.set("bootstrap.servers", variable("KAFKA_BROKERS")?);

        let db = PgPool::connect(&variable("DATABASE_URL")?)
            .await
            .context("cannot connect to PostgreSQL: check DATABASE_URL")?;
        migrations::run(&db, program.name).await?;

        Ok(Self { db, program, kafka, traces })
    }

    /// Runs the gRPC server, the relay and the program's own `loops`, until each
    /// has finished its work after the shutdown.
    pub async fn serve(&self, api: Routes, loops: impl Future) -> Result<()> {
        shutdown::on_signal()?;
        let listener = listen(self.program.address()?).await?;
        let server = grpc::serve(listener, self.program.api, api);

        let producer = producer::settings(self.kafka.clone()).create()?;
        let topic = self.program.topic();
        let send = |event| producer::send(&producer, &topic, event);
        let relays = repeat(RELAYS, || relay::pass(&self.db, send));

        let background = Box::pin(async { Ok(tokio::join!(relays, loops)) });
        tokio::try_join!(server, background)?;

        let traces = self.traces.clone();
        if let Err(error) = spawn_blocking(move || traces.shutdown()).await? {
            warn!("the last spans were not exported: {error}");
        }
        info!("stopped");
        Ok(())
    }

    /// Handles the events of `source` until the shutdown. Call it once for each.
    pub async fn consume<F>(&self, source: Program, handle: impl Fn(Event) -> F)
    where
        F: Future<Output = Result<()>>,
    {
        let topic = source.topic();
        let group = format!("{topic}.{}", self.program.name);
        let mut settings = consumer::settings(self.kafka.clone(), &group);
        // Under its old name, a restarted process gets its partitions immediately.
        if let Ok(instance) = env::var("INSTANCE") {
            settings.set("group.instance.id", instance);
        }

        while let Err(error) =
            consumer::run(&self.db, &settings, &topic, &handle).await
        {
            warn!(topic, "consumer failed, will restart: {error:#}");
            sleep(PAUSE_BEFORE_REJOINING).await;
        }
    }
}
