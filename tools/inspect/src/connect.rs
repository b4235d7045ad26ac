//! Connections to PostgreSQL, Kafka and the card processor, with the same variables as the services.

use std::time::Duration;

use rdkafka::ClientConfig;
use sqlx::{PgConnection, postgres::PgConnectOptions};
use tercet_connect::{
    Variables,
    kafka::{KafkaConsumer, KafkaSettings},
    postgres,
};
pub use tercet_processor::client as gateway;

/// For a connection, or a first answer. With TLS and a password that takes up to 16 round trips, of 200 ms from a
/// distant laptop.
pub(crate) const ANSWER_WITHIN: Duration = Duration::from_secs(4);
const KAFKA_REFUSES_WITHIN: Duration = Duration::from_secs(3);

pub(crate) fn database_options(url: &str) -> sqlx::Result<PgConnectOptions> {
    postgres::options(url).map_err(sqlx::Error::config)
}

pub async fn database(url: &str) -> sqlx::Result<PgConnection> {
    postgres::connect(url).await
}

/// The settings of Kafka clients. With TLS or SASL it blocks for one connection, so that a refusal is an
/// error with its reason and not a timeout.
pub(crate) fn kafka_settings(brokers: &str) -> anyhow::Result<KafkaSettings> {
    let settings = KafkaSettings::read(&Variables::from_env())?;
    match settings.refusal(brokers, KAFKA_REFUSES_WITHIN) {
        Some(refusal) => anyhow::bail!("cannot connect to Kafka at {brokers}: {refusal}"),
        None => Ok(settings),
    }
}

/// The configuration of a Kafka client with the settings of the environment. It is not enough for OAUTHBEARER.
pub fn kafka(brokers: &str) -> anyhow::Result<ClientConfig> {
    Ok(kafka_settings(brokers)?.client_config(brokers))
}

/// A consumer that never joins `group` and commits nothing. librdkafka requires a group, and ACLs may limit its name.
pub fn kafka_consumer(
    brokers: &str,
    group: &str,
    configure: impl FnOnce(&mut ClientConfig),
) -> anyhow::Result<KafkaConsumer> {
    let settings = kafka_settings(brokers)?;
    let mut config = settings.client_config(brokers);
    config
        .set("group.id", group)
        .set("enable.auto.commit", "false")
        .set("allow.auto.create.topics", "false");
    configure(&mut config);
    Ok(settings.consumer(&config)?)
}
