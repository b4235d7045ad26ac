//! What every program has: a database with an outbox and an inbox, a topic for
//! its events, and a gRPC port.

use std::{env, net::SocketAddr, time::Duration};

use anyhow::{Context, Result, ensure};
use futures::future::join;
use rdkafka::ClientConfig;
use sqlx::{PgPool, query, query_scalar, raw_sql};
use tonic::service::Routes;
use tracing::warn;

use crate::outbox::{self, Event};
use crate::{consumer, grpc, inbox, polling::repeat, producer, relay, trace};

pub const ORDER: Program = Program { name: "order", port: 7101 };
pub const PAYMENT: Program = Program { name: "payment", port: 7102 };
pub const INVENTORY: Program = Program { name: "inventory", port: 7103 };

/// The programs whose replies the saga reads.
pub const PARTICIPANTS: &[Program] = &[PAYMENT, INVENTORY];

/// More than one, so that a slow event does not delay all others.
const RELAYS: usize = 4;
const PAUSE_BEFORE_REJOINING: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
pub struct Program {
    pub name: &'static str,
    port: u16,
}

impl Program {
    /// On this machine, unless a variable such as `ORDER_ADDR` says otherwise.
    pub fn address(self) -> Result<SocketAddr> {
        let name = format!("{}_ADDR", self.name.to_uppercase());
        match env::var(&name) {
            Ok(text) => text.parse().context(format!("{name} must be IP:PORT")),
            Err(_) => Ok(([127, 0, 0, 1], self.port).into()),
        }
    }

    pub fn topic(self) -> String {
        let prefix = env::var("TOPIC_PREFIX").unwrap_or("shop".to_owned());
        format!("{prefix}.{}", self.name)
    }
}

pub fn variable(name: &str) -> Result<String> {
    env::var(name).with_context(|| format!("set {name}: see README.md"))
}

/// A program that has started.
pub struct Service {
    pub db: PgPool,
    program: Program,
    kafka: ClientConfig,
}

impl Service {
    pub async fn start(program: Program, schema: &[&'static str]) -> Result<Self> {
        trace::init(program.name)?;

        let mut kafka = ClientConfig::new();
        kafka.set("bootstrap.servers", variable("KAFKA_BROKERS")?);

        let db = PgPool::connect(&variable("DATABASE_URL")?)
            .await
            .context("cannot connect to PostgreSQL: check DATABASE_URL")?;
        create_tables(&db, program.name, schema).await?;

        Ok(Self { db, program, kafka })
    }

    /// Runs the gRPC server, the relay, and the program's own `loops`.
    pub async fn serve(&self, api: Routes, loops: impl Future) -> Result<()> {
        let producer = producer::settings(self.kafka.clone()).create()?;
        let topic = self.program.topic();
        let send = |event| producer::send(&producer, &topic, event);
        let relays = repeat(RELAYS, || relay::pass(&self.db, send));

        tokio::select! {
            result = grpc::serve(self.program.address()?, api) => result,
            _ = Box::pin(join(relays, loops)) => unreachable!("relays never end"),
        }
    }

    /// Handles the events of `source` for ever. Call it once for each source.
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

        loop {
            let Err(error) = consumer::run(&settings, &topic, &handle).await;
            warn!(topic, "consumer failed, will restart: {error:#}");
            tokio::time::sleep(PAUSE_BEFORE_REJOINING).await;
        }
    }
}

/// Only in an empty database: the listings have no migrations.
async fn create_tables(
    db: &PgPool,
    program: &str,
    schema: &[&'static str],
) -> Result<()> {
    // Copies that start together take turns.
    let mut tx = db.begin().await?;
    query("SELECT pg_advisory_xact_lock(0)").execute(&mut *tx).await?;

    let sql = "SELECT to_regclass('owner') IS NOT NULL";
    if query_scalar(sql).fetch_one(&mut *tx).await? {
        // Our relay would move another program's events to the wrong topic.
        let owner: String =
            query_scalar("SELECT program FROM owner").fetch_one(&mut *tx).await?;
        ensure!(owner == program, "the database is {owner}'s: check DATABASE_URL");
        return Ok(());
    }

    let sql = "CREATE TABLE owner AS SELECT $1 AS program";
    query(sql).bind(program).execute(&mut *tx).await?;
    for script in [&[outbox::SCHEMA, inbox::SCHEMA], schema].concat() {
        raw_sql(script).execute(&mut *tx).await?;
    }
    Ok(tx.commit().await?)
}
