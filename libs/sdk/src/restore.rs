//! Notices that the database was restored or copied, and marks its live sagas as [behind](tercet_saga::Saved::behind).
//!
//! A dump or a copy gives a row other internal ids. A failover, a base backup and the snapshot of a disk keep them, and
//! look like a crash of PostgreSQL, which loses nothing. So each replica writes a *beat* every second, and remembers the
//! last one. If that beat is still there, so is all that was committed before it. A replica that has just started
//! remembers none, and assumes a loss. One that finds its beat leaves the gap since then for the others to compare.
//!
//! Until this check has run, [`RESTORED_AT`] fails, and with it each transition that a restore could make wrong.

use std::time::Duration;

use futures::FutureExt as _;
use sqlx::{AssertSqlSafe, PgConnection, PgPool, types::time::OffsetDateTime};
use tercet_crash_point::{commit, durable};
use tercet_error_chain::chain;
use tercet_saga::{CAUGHT_UP, MAY_BE_BEHIND, RESTORED};
use tercet_service_kit::{database::is_transient, owned, startup::Startup, work::repeat};
use tokio::{sync::Mutex, time::sleep};
use uuid::Uuid;

use crate::{database::STOPPED, error::Result};

/// As SQL, the time at which the latest restore was noticed.
pub(crate) const RESTORED_AT: &str = "tercet_restored_at()";

const BEAT_EVERY: Duration = Duration::from_secs(1);
/// For a running replica, which may know that nothing is lost.
const WAIT_FOR_OTHERS: Duration = Duration::from_secs(3);

const OWN_XMIN: &str = "(txid_current() % 4294967296)::text";
const LOCATION: &str = "concat('tercet_lineage'::regclass::oid, '/', (SELECT oid FROM pg_database WHERE datname = current_database()))";

/// Each saga asks its participant now. The raised epoch makes the engine read its timeline, and the late timer says
/// that no engine was running.
const MARK: &str = "
    WITH live AS (SELECT id FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING') ORDER BY id FOR UPDATE),
    marked AS (
        UPDATE sagas SET epoch = epoch + 1, version = version + 1, next_action_at = now() - interval '1 minute',
               wait = CASE WHEN waiting_reason IN ('DELAY', 'DECISION') THEN wait ELSE 'NO_ACK' END,
               stuck_reason = CASE WHEN status = 'RUNNING' AND coalesce(stuck_reason, 'NO_ACK') IN ('NO_ACK', 'TIME_IS_UP') THEN $2
                                   ELSE stuck_reason END
          FROM live WHERE sagas.id = live.id RETURNING sagas.*),
    lines AS (
        INSERT INTO saga_log (saga_id, entry, step, direction, detail)
        SELECT id, entry, step, direction, detail
          FROM marked, (VALUES ('RESUMED', $1), ('STUCK', $2 || ': the saga may have gone on before a restore')) AS line (entry, detail)
         WHERE entry = 'RESUMED' OR stuck_reason = $2)
    SELECT count(*) FROM marked";

/// Checks the database now, and then every second.
pub(crate) async fn watch(startup: &mut Startup, pool: &PgPool) -> Result {
    let first = startup.retry(|| first_check(pool), is_transient);
    let seen = Mutex::new(first.boxed().await?.ok_or(STOPPED)?);
    let (pool, stop) = (pool.clone(), startup.shutdown.workers());
    let checks = async move {
        let round = || async {
            let mut seen = seen.lock().await;
            *seen = check(&pool, Some(*seen))
                .await
                .map_err(|error| chain(&error))?;
            Ok::<_, String>(())
        };
        repeat("restore-check", BEAT_EVERY, round).await;
    };
    startup.tasks.spawn("restore-check", async move {
        stop.run_until_cancelled(Box::pin(checks)).await;
    });
    Ok(())
}

async fn first_check(pool: &PgPool) -> sqlx::Result<OffsetDateTime> {
    let is_in_doubt = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM tercet_lineage_state WHERE is_original AND NOT is_unbroken)",
    );
    if is_in_doubt.fetch_one(pool).await? {
        sleep(WAIT_FOR_OTHERS).await;
    }
    check(pool, None).await
}

/// Writes a beat, and returns it. `seen` is this replica's last one.
async fn check(pool: &PgPool, seen: Option<OffsetDateTime>) -> sqlx::Result<OffsetDateTime> {
    let beat = sqlx::query_scalar(AssertSqlSafe(format!(
        "UPDATE tercet_lineage SET beat_at = greatest(now(), beat_at + interval '1 ms'), written_by = {OWN_XMIN}
          WHERE xmin::text = written_by AND location = {LOCATION} AND EXISTS (TABLE tercet_unbroken) 
            AND (beat_at < $1 OR gap @> $1) IS NOT TRUE
         RETURNING beat_at"
    )));
    if let Some(beat) = durable("restore.beat", beat.bind(seen).fetch_all(pool))
        .await?
        .pop()
    {
        return Ok(beat);
    }
    let pool = pool.clone();
    let judged = owned(async move {
        let mut tx = pool
            .begin_with("BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = 0")
            .await?;
        let judged = judge(&mut tx, seen).await;
        commit("restore.mark", tx, judged).await
    });
    judged.await.map_err(|_| sqlx::Error::WorkerCrashed)?
}

/// Marks the live sagas if the database may have lost commits, and accepts it as it is now.
async fn judge(
    conn: &mut PgConnection,
    seen: Option<OffsetDateTime>,
) -> sqlx::Result<OffsetDateTime> {
    sqlx::query("SELECT FROM tercet_lineage FOR UPDATE")
        .execute(&mut *conn)
        .await?;
    let cause = sqlx::query_scalar::<_, Option<String>>(
        "SELECT CASE WHEN NOT is_original THEN 'it is a copy, or comes from a dump'
                     WHEN beat_at < $1 OR gap @> $1 THEN 'it lacks commits that this replica has made'
                     WHEN NOT is_unbroken AND $1 IS NULL THEN 'its server has crashed or was replaced while no replica was running' END
           FROM tercet_lineage_state",
    );
    let cause = cause.bind(seen).fetch_optional(&mut *conn).await?.flatten();
    if let Some(cause) = &cause {
        // Their sagas may have ended in the lost time. The others are found, and send their commands again.
        let forget = sqlx::query("DELETE FROM tercet_queued_calls");
        forget.execute(&mut *conn).await?;
        let mark = sqlx::query_scalar(MARK).bind(RESTORED).bind(MAY_BE_BEHIND);
        let sagas: i64 = mark.fetch_one(&mut *conn).await?;
        tracing::warn!(
            cause,
            sagas,
            "database marked as restored: see `tercet saga list --stuck`"
        );
    }
    let accept = sqlx::query_scalar(AssertSqlSafe(format!(
        "WITH unbroken AS (INSERT INTO tercet_unbroken DEFAULT VALUES ON CONFLICT DO NOTHING)
         INSERT INTO tercet_lineage AS old VALUES (true, {OWN_XMIN}, {LOCATION}, greatest(now(), $2))
             ON CONFLICT (is_only) DO UPDATE
            SET (written_by, location, beat_at) = (excluded.written_by, excluded.location, greatest(old.beat_at, excluded.beat_at)),
                gap = CASE WHEN $1 THEN NULL WHEN EXISTS (TABLE tercet_unbroken) THEN old.gap
                           ELSE tstzrange(old.beat_at, greatest(old.beat_at, excluded.beat_at), '()') END,
                restored_at = CASE WHEN $1 THEN clock_timestamp() ELSE old.restored_at END
         RETURNING beat_at"
    )));
    accept
        .bind(cause.is_some())
        .bind(seen)
        .fetch_one(conn)
        .await
}

/// Returns whether a participant whose database was restored at this time may have lost rows of the saga.
pub(crate) fn may_have_lost(restored_at: Option<OffsetDateTime>, saga_id: Uuid) -> bool {
    let started = saga_id.get_timestamp().map(|time| time.to_unix());
    let started = started.map_or(0, |(seconds, nanos)| {
        i128::from(seconds) * 1_000_000_000 + i128::from(nanos)
    });
    restored_at.is_some_and(|time| started <= time.unix_timestamp_nanos())
}

/// Returns whether this participant has all its rows of the saga.
pub(crate) async fn is_complete(pool: &PgPool, saga_id: Uuid) -> sqlx::Result<bool> {
    let restored_at = sqlx::query_scalar(AssertSqlSafe(format!("SELECT {RESTORED_AT}")));
    Ok(!may_have_lost(restored_at.fetch_one(pool).await?, saga_id))
}

/// Records that a saga has not gone beyond this command, as its participant has shown. In the next epoch, it gets a
/// refusal again that it has held back.
pub(crate) async fn catch_up(pool: &PgPool, saga_id: Uuid, command_id: &str) -> sqlx::Result<()> {
    let lift = sqlx::query(
        "WITH lifted AS (UPDATE sagas SET stuck_reason = nullif(stuck_reason, $3), epoch = epoch + 1, version = version + 1
                          WHERE id = $1 AND command_id = $2 RETURNING *)
         INSERT INTO saga_log (saga_id, entry, step, direction, detail) SELECT id, 'RESUMED', step, direction, $4 FROM lifted",
    );
    let lift = lift
        .bind(saga_id)
        .bind(command_id)
        .bind(MAY_BE_BEHIND)
        .bind(CAUGHT_UP);
    durable("restore.catch_up", lift.execute(pool))
        .await
        .map(drop)
}
