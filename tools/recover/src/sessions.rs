//! Whether a service uses a database.

use std::time::Duration;

use sqlx::PgConnection;
use tercet_client::service::Service;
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
        if names.is_empty() || !grace.wait().await {
            return Ok(names);
        }
    }
}
