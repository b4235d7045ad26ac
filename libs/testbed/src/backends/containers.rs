use anyhow::Context;
use testcontainers::core::IntoContainerPort;
use testcontainers::runners::AsyncRunner;
use testcontainers::{ContainerAsync, Image, ImageExt};
use testcontainers_modules::kafka::apache::{self, Kafka};
use testcontainers_modules::postgres::Postgres;

use crate::local::docker::{KAFKA_IMAGE, POSTGRES_IMAGE};
use crate::local::postgres::{HOST_AUTHENTICATION, superuser_url};
use crate::postgres::random_password;

/// As in [`PostgresOptions`](crate::local::PostgresOptions).
const CONNECTIONS_MAX: &str = "max_connections=400";

/// A server in a container, removed when dropped.
#[derive(Debug)]
pub(super) struct Container {
    address: String,
    _container: Box<dyn std::any::Any + Send + Sync>,
}

impl Container {
    pub(super) fn address(&self) -> &str {
        &self.address
    }
}

pub(super) async fn postgres() -> anyhow::Result<Container> {
    let password = random_password()?;
    let image = Postgres::default()
        .with_password(&password)
        .with_env_var("POSTGRES_HOST_AUTH_METHOD", HOST_AUTHENTICATION)
        .with_tag(tag(POSTGRES_IMAGE))
        .with_cmd(["-c", CONNECTIONS_MAX]);
    let container = image
        .start()
        .await
        .context("cannot start PostgreSQL in a container")?;
    let port = port(&container, 5432).await?;
    Ok(Container {
        address: superuser_url(&password, port),
        _container: Box::new(container),
    })
}

pub(super) async fn kafka() -> anyhow::Result<Container> {
    let image = Kafka::default()
        .with_jvm_image()
        .with_tag(tag(KAFKA_IMAGE))
        .with_env_var("KAFKA_AUTO_CREATE_TOPICS_ENABLE", "false")
        .with_env_var("KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS", "0");
    let container = image
        .start()
        .await
        .context("cannot start Kafka in a container")?;
    let port = port(&container, apache::KAFKA_PORT.as_u16()).await?;
    Ok(Container {
        address: format!("127.0.0.1:{port}"),
        _container: Box::new(container),
    })
}

fn tag(image: &str) -> &str {
    image.rsplit_once(':').expect("the image has a tag").1
}

/// The port on the loopback. `get_host` may return the address of a bridge instead.
async fn port<I: Image>(container: &ContainerAsync<I>, port: u16) -> anyhow::Result<u16> {
    Ok(container.get_host_port_ipv4(port.tcp()).await?)
}
