//! The steps of [`enter`](crate::enter), as 0.1.10 had them.

use sqlx::PgPool;
use tercet_model::{installation::Installation, outbox::used_topic};
use tercet_service_kit::{
    installation::{Entry, Group, Role},
    startup::Startup,
};

use crate::installation::{open, or_refuse};

/// Waits until the identity can be read, and adds it to the service's events. `None` if the shutdown began first.
pub async fn open_installation(startup: &mut Startup, pool: &PgPool) -> Option<Installation> {
    open(startup, pool, None).await
}

/// The same, and runs `pause` once after each restore.
pub async fn open_and_pause(
    startup: &mut Startup,
    pool: &PgPool,
    pause: &'static str,
) -> Option<Installation> {
    open(startup, pool, Some(pause)).await
}

/// Refuses a service that would publish to another installation's topic. Call it before the relay starts. `None` at
/// the shutdown, which a refused service waits for.
pub async fn check_topic(
    startup: &mut Startup,
    pool: &PgPool,
    installation: Installation,
    brokers: &str,
    topic: &str,
) -> Option<Role> {
    let identity = installation.id.to_string();
    let role = startup.claim_topic(pool, brokers, topic, &identity).await?;
    if !installation.is_restored {
        return or_refuse(startup, pool, role).await;
    }
    if role != Ok(Role::Established) {
        // Its pending events name the original's topic, whatever the prefix is now.
        let read = || async { used_topic(&mut *pool.acquire().await?, topic).await };
        let used = startup.retry(read, |_| true).await.ok()??;
        if let Some(used) = used.filter(|it| it != topic) {
            let reason = format!(
                "this database is a copy that published to {used}; run tercet detach, or set TOPIC_PREFIX back"
            );
            return or_refuse(startup, pool, Err(reason)).await;
        }
    }
    or_refuse(startup, pool, role.and(Ok(Role::Restored))).await
}

/// Refuses a service whose group another installation uses. Call it before the workers start. `None` as for
/// [`check_topic`].
pub async fn enter_group(startup: &mut Startup, pool: &PgPool, group: Group) -> Option<Entry> {
    let entry = startup.enter_group(pool, group).await?;
    or_refuse(startup, pool, entry).await
}
