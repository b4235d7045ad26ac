//! Whether a service uses a database.

use std::time::Duration;

use sqlx::PgConnection;
use tercet_client::service::Service;
use tercet_model::outbox::recent_relays;
use tokio::time::{Instant, sleep};

const SESSIONS_END_WITHIN: Duration = Duration::from_secs(5);
const POLL_EVERY: Duration = Duration::from_millis(250);

/// The time in which the sessions of a service end that has just been stopped.
pub(crate) struct Grace(Instant);

impl Grace {
    pub(crate) fn begin() -> Self {
        Self(Instant::now())
    }

    /// Pauses, and returns whether to look again.
    pub(crate) async fn wait(&self) -> bool {
        sleep(POLL_EVERY).await;
        self.0.elapsed() < SESSIONS_END_WITHIN
    }
}

/// The names of the other sessions that have the service's role or the caller's. Monitoring and Debezium have others.
pub(crate) async fn instances(
    service: Service,
    database: &mut PgConnection,
    own_pids: &[i32],
) -> sqlx::Result<Vec<String>> {
    let grace = Grace::begin();
    loop {
        let names = sqlx::query_scalar(
            "SELECT DISTINCT coalesce(nullif(application_name, ''), usename::text) FROM pg_stat_activity
              WHERE datname = current_database() AND usename::text IN (session_user, $1) AND pid <> ALL ($2 || pg_backend_pid())",
        );
        let names = names.bind(format!("{service}_service")).bind(own_pids);
        let names: Vec<String> = names.fetch_all(&mut *database).await?;
        if names.is_empty() {
            return renewing_relays(database).await;
        }
        if !grace.wait().await {
            return Ok(names);
        }
    }
}

/// Behind a pooler, a service may have only sessions that the caller has used too. But its relay renews a lease five
/// times within its length, and registers each second while Debezium publishes. A recent renewal alone shows nothing,
/// because a new copy has that of its original.
pub(crate) async fn renewing_relays(database: &mut PgConnection) -> sqlx::Result<Vec<String>> {
    let before = recent_relays(database).await?;
    let Some(seconds_left) = before.iter().map(|it| it.2).reduce(f64::max) else {
        return Ok(Vec::new());
    };
    sleep(Duration::from_secs_f64(
        (seconds_left / 2.0).clamp(2.0, 60.0),
    ))
    .await;
    let mut after = recent_relays(database).await?;
    after.retain(|(_, until, _)| before.iter().all(|it| it.1 != *until));
    Ok(after.into_iter().map(|(name, ..)| name).collect())
}
