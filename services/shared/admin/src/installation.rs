//! A service's first look at the identity of its database.

use sqlx::PgPool;
use tercet_crash_point::durable;
use tercet_model::{
    installation::{HEADER, Installation},
    outbox::used_topic,
};
use tercet_service_kit::{
    installation::{Entry, Group, Role},
    startup::Startup,
};

/// Waits until the identity can be read, and adds it to the service's events. Call it before the relay starts. `None`
/// if the shutdown began first.
pub async fn open_installation(startup: &mut Startup, pool: &PgPool) -> Option<Installation> {
    let open = || async { Installation::open(&mut *pool.acquire().await?).await };
    let installation = startup.retry(open, |_| true).await.ok()??;
    if installation.is_restored {
        tracing::warn!(
            "database was restored or copied; run tercet recover, or tercet detach on a copy"
        );
    }
    startup.add_event_header(HEADER, installation.id.to_string());
    Some(installation)
}

/// [`open_installation`] for a service whose timers could give up or refund what the backup has left open. `pause` is
/// as for [`Installation::pause_if_restored`]. Call it before the workers start.
pub async fn open_and_pause(
    startup: &mut Startup,
    pool: &PgPool,
    pause: &'static str,
) -> Option<Installation> {
    let installation = open_installation(startup, pool).await?;
    let pause = || async {
        let mut tx = pool.begin().await?;
        Installation::pause_if_restored(&mut tx, pause).await?;
        durable("installation.pause", tx.commit()).await
    };
    startup.retry(pause, |_| true).await.ok()??;
    Some(installation)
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

async fn or_refuse<T>(
    startup: &mut Startup,
    pool: &PgPool,
    result: Result<T, String>,
) -> Option<T> {
    match result {
        Ok(value) => Some(value),
        Err(reason) => {
            startup.refuse(pool, reason).await;
            None
        }
    }
}
