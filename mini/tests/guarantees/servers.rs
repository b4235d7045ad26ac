//! PostgreSQL and Kafka for one test: those that `POSTGRES_URL` and `KAFKA_BROKERS`
//! name, or else containers, which are removed when the test ends.

use std::{any::Any, env, time::Duration};

use anyhow::{Context, Result};
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::{ClientConfig, client::DefaultClientContext};
use reqwest::Url;
use sqlx::{Postgres, migrate::MigrateDatabase};
use testcontainers::{ImageExt, runners::AsyncRunner};
use testcontainers_modules::kafka::apache::{KAFKA_PORT, Kafka};
use testcontainers_modules::postgres;

/// testcontainers reads no Docker context, in which Colima and others name their socket.
const NO_DOCKER: &str = "start Docker; if it runs, export DOCKER_HOST=$(docker context \
    inspect -f '{{.Endpoints.docker.Host}}'); or set POSTGRES_URL and KAFKA_BROKERS";

/// The default of a minute is too short on a busy machine.
const STARTUP: Duration = Duration::from_mins(5);

pub struct Servers {
    postgres: Url,
    pub brokers: String,
    _containers: Vec<Box<dyn Any>>,
}

impl Servers {
    /// Starts the servers that the environment does not name.
    pub async fn start() -> Result<Self> {
        let mut containers: Vec<Box<dyn Any>> = Vec::new();

        let postgres = if let Ok(url) = env::var("POSTGRES_URL") {
            url
        } else {
            let image = postgres::Postgres::default().with_tag("17");
            let image = image.with_startup_timeout(STARTUP);
            let container = image.start().await.context(NO_DOCKER)?;
            // In a dev container, that is not the loopback.
            let host = container.get_host().await?;
            let port = container.get_host_port_ipv4(5432).await?;
            containers.push(Box::new(container));
            format!("postgres://postgres:postgres@{host}:{port}")
        };

        let brokers = if let Ok(brokers) = env::var("KAFKA_BROKERS") {
            brokers
        } else {
            let image = Kafka::default().with_jvm_image().with_tag("4.3.1");
            let image = image.with_env_var("KAFKA_HEAP_OPTS", "-Xmx256m");
            let image = image.with_startup_timeout(STARTUP);
            let container = image.start().await.context(NO_DOCKER)?;
            let host = container.get_host().await?;
            let port = container.get_host_port_ipv4(KAFKA_PORT).await?;
            containers.push(Box::new(container));
            format!("{host}:{port}")
        };

        let postgres = postgres.parse().context("POSTGRES_URL is no URL")?;
        Ok(Self { postgres, brokers, _containers: containers })
    }

    /// Replaces the database of an earlier run, and returns its URL.
    pub async fn empty_database(&self, name: &str) -> Result<String> {
        let mut url = self.postgres.clone();
        url.set_path(name);

        Postgres::drop_database(url.as_str()).await.with_context(|| {
            format!("cannot replace {name}: check POSTGRES_URL")
        })?;
        Postgres::create_database(url.as_str()).await?;
        Ok(url.into())
    }

    /// Creates a topic with one partition.
    pub async fn create_topic(&self, name: &str) -> Result<()> {
        let admin: AdminClient<DefaultClientContext> =
            ClientConfig::new().set("bootstrap.servers", &self.brokers).create()?;
        let topic = NewTopic::new(name, 1, TopicReplication::Fixed(1));

        let failure = || format!("cannot create {name}: check KAFKA_BROKERS");
        let answer = admin.create_topics([&topic], &AdminOptions::new()).await;
        for result in answer.with_context(failure)? {
            result.map_err(|(_, code)| code).with_context(failure)?;
        }
        Ok(())
    }
}
