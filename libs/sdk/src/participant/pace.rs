//! The rate and the pauses of another system, which all replicas share in the table `tercet_paces`.

use std::time::Duration;

use sqlx::{PgConnection, PgPool};
use tercet_crash_point::durable;

/// A "not now" may be about its own call alone, such as one seller's account, and that seller may have many calls. So
/// the others wait for no longer than this.
const PAUSE_OF_OTHERS_MAX: Duration = Duration::from_secs(1);
/// A rate already keeps the calls within the system's limit, and only one call begins between two pauses. So a run of
/// that seller's calls would stall all others, unless the pauses are this far apart.
const BETWEEN_PAUSES_WITH_RATE: Duration = Duration::from_secs(10);

/// The pace of one system.
pub(super) struct SharedPace {
    /// The keys of its rows. They are sorted, so that all replicas lock them in one order.
    pub(super) handlers: Vec<String>,
    /// The shortest time between two calls. It is zero without a rate.
    pub(super) interval: Duration,
}

impl SharedPace {
    /// Takes the next turn. Returns false if another replica has taken it.
    pub(super) async fn take_turn(&self, conn: &mut PgConnection) -> sqlx::Result<bool> {
        if self.interval.is_zero() {
            return Ok(true);
        }
        let upsert = sqlx::query(
            "INSERT INTO tercet_paces AS pace SELECT unnest($1::text[]), statement_timestamp()
                 ON CONFLICT (handler) DO UPDATE SET last_call = excluded.last_call
              WHERE greatest(pace.last_call + make_interval(secs => $2), pace.next_call) > excluded.last_call IS NOT TRUE",
        );
        let upsert = upsert
            .bind(&self.handlers)
            .bind(self.interval.as_secs_f64());
        Ok(upsert.execute(conn).await?.rows_affected() == self.handlers.len() as u64)
    }

    /// Holds back the other calls after a "not now". If that call was put off before, only calls like it wait.
    pub(super) async fn pause(
        &self,
        pool: &PgPool,
        pause: Duration,
        is_repeat: bool,
    ) -> sqlx::Result<()> {
        let upsert = sqlx::query(
            "INSERT INTO tercet_paces AS pace SELECT unnest($1::text[]), NULL, CASE WHEN NOT $3 THEN until END, until
               FROM (SELECT statement_timestamp() + make_interval(secs => $2) AS until) AS it
                 ON CONFLICT (handler) DO UPDATE
                SET next_call = greatest(pace.next_call, excluded.next_call), next_repeat = greatest(pace.next_repeat, excluded.next_repeat)
              WHERE pace.next_repeat + make_interval(secs => $4) > statement_timestamp() IS NOT TRUE",
        );
        let upsert = upsert
            .bind(&self.handlers)
            .bind(pause.min(PAUSE_OF_OTHERS_MAX).as_secs_f64())
            .bind(is_repeat)
            .bind((!self.interval.is_zero()).then_some(BETWEEN_PAUSES_WITH_RATE.as_secs_f64()));
        durable("outside.pause", upsert.execute(pool))
            .await
            .map(drop)
    }
}
