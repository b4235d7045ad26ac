//! A service's first look at the identity of its database.

use sqlx::PgPool;
use tercet_crash_point::durable;
use tercet_model::installation::{HEADER, Installation};
use tercet_service_kit::startup::Startup;

/// Waits until the identity can be read, and adds it to the service's events. Call it before the relay starts. `None`
/// if the shutdown began first.
pub async fn open_installation(startup: &mut Startup, pool: &PgPool) -> Option<Installation> {
    let open = || async { Installation::open(&mut *pool.acquire().await?).await };
    let installation = startup.retry(open, |_| true).await.ok()??;
    if installation.is_restored {
        tracing::warn!("database was restored or copied; run tercet recover");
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
