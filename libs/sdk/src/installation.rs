//! Keeps a service away from the topic and the replies of another installation with the same topic prefix.

use futures::FutureExt as _;
use sqlx::{AssertSqlSafe, PgPool};
use tercet_connect::kafka::INSTALLATION_HEADER;
use tercet_service_kit::{
    database::is_transient,
    installation::{Claim, Membership},
    startup::Startup,
};
use tokio::sync::watch;

use crate::{config::Config, database::STOPPED, error::Result};

/// The table of the libraries' migrations, and whether there are sagas.
const STATE: &str = "SELECT coalesce(to_regclass('_migrations')::text, '_sqlx_migrations'), EXISTS (SELECT FROM sagas)";

/// Call it before the relay starts. Returns how the consumer joins its group, if the service `consumes` replies.
pub(crate) async fn enter(
    startup: &mut Startup,
    config: &Config,
    pool: &PgPool,
    instance: &str,
    consumes: bool,
) -> Result<Option<watch::Receiver<Membership>>> {
    if !config.has_broker() {
        return Ok(None);
    }
    // An orchestrator may work for years without an event of its own, so its sagas count too.
    let (identity, is_established) = match startup.retry(|| read(pool), is_transient).boxed().await
    {
        Ok(found) => {
            let (identity, has_sagas) = found.ok_or(STOPPED)?;
            startup.add_event_header(INSTALLATION_HEADER, identity.clone());
            (identity, has_sagas)
        }
        Err(error) => {
            tracing::warn!(%error, "cannot read the database's identity: events get no ce_installation");
            (String::new(), true)
        }
    };
    let topic = config.topic_of(config.name);
    let mut claim = Claim::new(&config.brokers, instance, identity, topic);
    claim.is_established = is_established;
    claim.group = consumes.then(|| config.consumer_group());
    let membership = startup.enter(pool, claim).await.ok_or(STOPPED)??;
    Ok(consumes.then_some(membership))
}

/// The identity is derived from the time of the first migration, so that every backup has the same one.
async fn read(pool: &PgPool) -> sqlx::Result<(String, bool)> {
    let (table, has_sagas): (String, bool) = sqlx::query_as(STATE).fetch_one(pool).await?;
    let select = AssertSqlSafe(format!(
        "SELECT left(encode(sha256(timestamptz_send(min(installed_on))), 'hex'), 32)::uuid::text FROM {table}"
    ));
    let identity: String = sqlx::query_scalar(select).fetch_one(pool).await?;
    Ok((identity, has_sagas))
}
