//! PostgreSQL and the broker: given ones, or private ones for the duration of the command.

use std::time::Duration;

use anyhow::Context as _;
use clap::ValueEnum;
use futures::future::OptionFuture;
use tercet_client::screen::Screen;
use tercet_connect::{Variables, postgres::normalize};
use tercet_testbed::{
    delay_proxy::DelayProxy,
    local::{LocalKafka, LocalPostgres, PostgresOptions},
};

use crate::stack::Broker;

/// For the pools of four services, the audit, and clients from outside.
const CONNECTIONS_MAX: u16 = 200;

/// The broker for the events.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum BrokerKind {
    /// A small one in its own process: starts quickly, keeps records in memory only
    Embedded,
    /// A real Kafka: the one of --kafka-brokers, or a private one, which needs Java
    Kafka,
}

/// Who publishes the outboxes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Relay {
    /// The relay in each service
    #[value(name = "relay")]
    Own,
    /// Debezium, in a private Kafka Connect; it needs a real Kafka, and Maven the first time
    Debezium,
}

impl Relay {
    pub(crate) fn postgres_settings(self) -> &'static [&'static str] {
        match self {
            Self::Own => &[],
            Self::Debezium => &["wal_level=logical"],
        }
    }
}

/// The servers to use.
#[derive(Debug, Clone)]
pub struct ServerOptions {
    /// A running PostgreSQL, as a superuser. Without it, a private one is started.
    pub postgres_url: Option<String>,
    /// The broker.
    pub broker: BrokerKind,
    /// A running Kafka. Without it, a private one is started.
    pub kafka_brokers: Option<String>,
}

/// The servers. Private ones are stopped when this is dropped.
#[derive(Debug)]
pub(crate) struct Servers {
    pub(crate) postgres_url: String,
    pub(super) broker: Broker,
    pub(super) postgres: Option<LocalPostgres>,
    pub(crate) kafka: Option<LocalKafka>,
    _proxy: Option<DelayProxy>,
}

impl Servers {
    /// The main process of the private PostgreSQL, parent of all its sessions.
    pub(crate) fn postgres_pid(&self) -> Option<u32> {
        self.postgres.as_ref().map(LocalPostgres::pid)
    }

    /// The process of the private Kafka.
    pub(crate) fn kafka_pid(&self) -> Option<u32> {
        self.kafka.as_ref().and_then(LocalKafka::pid)
    }

    /// `database_delay` is added to each round trip through `postgres_url`.
    pub(crate) async fn start(
        options: ServerOptions,
        relay: Relay,
        database_delay: Duration,
        screen: &Screen,
    ) -> anyhow::Result<Self> {
        let postgres = PostgresOptions {
            connections_max: CONNECTIONS_MAX,
            counts_statements: true,
        };
        let has_postgres = options.postgres_url.is_some();
        let has_kafka = options.broker == BrokerKind::Embedded || options.kafka_brokers.is_some();
        // Concurrently: initdb and the JVM take seconds.
        let (postgres, kafka) = tokio::join!(
            OptionFuture::from((!has_postgres).then(|| {
                let server = LocalPostgres::start_with(postgres, relay.postgres_settings());
                show_start("private PostgreSQL", server, LocalPostgres::url, screen)
            })),
            OptionFuture::from((!has_kafka).then(|| {
                let server = LocalKafka::start();
                show_start("private Kafka", server, LocalKafka::brokers, screen)
            }))
        );
        let (postgres, kafka) = (postgres.transpose()?, kafka.transpose()?);
        let own = postgres.as_ref().map(|own| own.url().to_owned());
        let brokers = kafka.as_ref().map(|own| own.brokers().to_owned());
        // sqlx alone would not verify a CA that the URL or PGSSLROOTCERT names.
        let given = options
            .postgres_url
            .map(|url| normalize(&url, &Variables::from_env()));
        let given = given.transpose().context("--postgres-url")?;
        let mut postgres_url = own.or(given).unwrap_or_default();
        let proxy = (!database_delay.is_zero())
            .then(|| DelayProxy::insert(&mut postgres_url, database_delay));
        Ok(Self {
            _proxy: proxy.transpose()?,
            postgres_url,
            broker: match brokers.or(options.kafka_brokers) {
                Some(brokers) if options.broker == BrokerKind::Kafka => Broker::Kafka(brokers),
                _ => Broker::Embedded,
            },
            postgres,
            kafka,
        })
    }
}

/// Shows the start of a server, and its address without a login.
pub(crate) async fn show_start<S>(
    name: &str,
    start: impl Future<Output = anyhow::Result<S>>,
    address: fn(&S) -> &str,
    screen: &Screen,
) -> anyhow::Result<S> {
    let progress = screen.progress(name);
    let started = start.await;
    match &started {
        Ok(server) => progress.done(address(server).rsplit('@').next().unwrap_or_default()),
        Err(_) => progress.failed(),
    }
    started
}
