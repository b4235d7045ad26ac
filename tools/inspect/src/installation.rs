//! Whether the running services use these databases, or belong to another installation on the same topics.

use sqlx::PgConnection;
use tercet_client::service::Service;
use tercet_connect::{
    Variables,
    kafka::{KafkaSettings, Members, Place, Verdict},
};
use tercet_model::installation::{Installation, group_name};

use crate::endpoints::Endpoints;

/// The services whose instances are members of a consumer group.
pub const WITH_GROUP: [Service; 2] = [Service::Order, Service::Payment];

/// Compares the members of the service's group with its database. `Unknown` if Kafka does not list them.
pub async fn verdict(
    endpoints: &Endpoints,
    service: Service,
    connection: &mut PgConnection,
) -> anyhow::Result<Verdict> {
    let kafka = KafkaSettings::read(&Variables::from_env())?;
    let group = group_name(&endpoints.topic_prefix, service.facts().name);
    let Members::Listed(members) = kafka.members(&endpoints.brokers, &group).await else {
        return Ok(Verdict::Unknown);
    };
    let installation = Installation::find(connection).await?;
    let is_marked = installation.is_some_and(|it| it.is_restored);
    // After the members, so that each one that uses this database has a session in it.
    let location = Place::read(connection).await?;
    Ok(location.judge(&members, "", is_marked))
}
