//! Deletes finished sagas and old guards, and rejects a command whose guards may have been deleted.
//!
//! A participant with a database of its own cannot see whether a saga has finished. Without its guards, an undo would
//! do nothing, and a repeated command would run twice. Three rules prevent both:
//!
//! 1. The guards of a saga are deleted all together, and that commit raises `deleted_guards.newest_saga_id`.
//! 2. [`check`] rejects the commands of a saga that has no guard and is not newer than that. So a saga that has one
//!    guard has all of them. The limit is stored, because the setting can change and can differ between replicas.
//! 3. [`check`] first flags a guard as used, so that none is deleted between the check and the command.

use std::time::Duration;

use sqlx::{PgConnection, PgPool};
use tercet_crash_point::{commit, durable};
use tercet_grpc_status::{Code, Problem, Reason};
use tercet_inbox::ConsumerOptions;
use tercet_protocol::ERRORS;
use tercet_saga_postgres::INBOX_NAME;
use tercet_service_kit::{
    database::is_transient,
    owned,
    server::{internal, unavailable},
    startup::Startup,
    work::{progressed, repeat},
};
use tonic::Status;
use uuid::Uuid;

use crate::error::Error;

const SAGA_TOO_OLD: Reason = Reason::new("SAGA_TOO_OLD");

const DAY: Duration = Duration::from_hours(24);
/// No saga below this age can have lost guards. The rest of the shortest retention allows for clock skew.
const UNCHECKED_AGE: Duration = Duration::from_hours(12);
const PURGE_EVERY: Duration = Duration::from_hours(1);
/// The most sagas in one transaction.
const BATCH: i64 = 200;
/// A UUID v7 has its Unix time in milliseconds above these bits, so ids sort by time.
const BITS_BELOW_TIME: u32 = 80;

/// The next ids after `$1` and before `$2`, from the two primary keys.
const CANDIDATES: &str = "
    (SELECT id FROM sagas WHERE id > $1 AND id < $2 ORDER BY id LIMIT $3)
    UNION ALL
    (SELECT saga_id FROM command_guards WHERE saga_id > $1 AND saga_id < $2 ORDER BY saga_id LIMIT $3)
    ORDER BY 1 LIMIT $3";

/// Locks and returns those of the ids `$1` whose rows have all expired. `$2` are the service's kinds of sagas, and `$3`
/// and `$4` the cutoff as a Unix time and as an id.
///
/// A guard that is locked, or was used since the snapshot, is missing in `guards`, and so keeps its whole saga. The id
/// of its outcome has the time of the decision, which for an approval can be long after the command.
const LOCK_EXPIRED: &str = "
    WITH finished AS MATERIALIZED (
        SELECT id, kind = ANY ($2) AS is_own FROM sagas
         WHERE id = ANY ($1) AND status NOT IN ('RUNNING', 'COMPENSATING') AND updated_at < to_timestamp($3)
           FOR UPDATE SKIP LOCKED
    ), guards AS MATERIALIZED (
        SELECT saga_id FROM command_guards
         WHERE saga_id = ANY ($1) AND greatest(created_at, used_at) < to_timestamp($3)
           AND (undone OR (outcome->>'event_id')::uuid < $4 OR saga_id IN (SELECT id FROM finished WHERE is_own))
           FOR UPDATE SKIP LOCKED
    )
    SELECT id FROM unnest($1::uuid[]) AS candidate (id)
      LEFT JOIN finished USING (id)
      LEFT JOIN (SELECT saga_id AS id, count(*) FROM guards GROUP BY saga_id) AS locked USING (id)
     WHERE (finished.is_own OR locked.count > 0)
       AND (finished.id IS NOT NULL OR (SELECT count(*) FROM sagas WHERE sagas.id = candidate.id) = 0)
       AND coalesce(locked.count, 0) = (SELECT count(*) FROM command_guards WHERE saga_id = candidate.id)";

/// Deletes the guards of the ids `$1`, and their sagas if they are of the kinds `$2`.
const DELETE: &str = "
    WITH own AS (DELETE FROM sagas WHERE id = ANY ($1) AND kind = ANY ($2) RETURNING id),
         timelines AS (DELETE FROM saga_log WHERE saga_id = ANY (ARRAY(SELECT id FROM own))),
         interventions AS (DELETE FROM saga_interventions WHERE saga_id = ANY (ARRAY(SELECT id FROM own))),
         waits AS (DELETE FROM waiting_commands WHERE saga_id = ANY ($1)),
         decisions AS (DELETE FROM tercet_decisions WHERE saga_id = ANY ($1)),
         abandoned AS (DELETE FROM tercet_abandoned WHERE saga_id = ANY ($1)),
         calls AS (DELETE FROM outside_calls WHERE saga_id = ANY ($1)),
         queued AS (DELETE FROM tercet_queued_calls WHERE saga_id = ANY ($1)),
         guards AS (DELETE FROM command_guards WHERE saga_id = ANY ($1) RETURNING saga_id)
    INSERT INTO deleted_guards AS stored (newest_saga_id) SELECT saga_id FROM guards ORDER BY saga_id DESC LIMIT 1
        ON CONFLICT (only_row) DO UPDATE SET newest_saga_id = greatest(stored.newest_saga_id, excluded.newest_saga_id)";

/// Says which inbox rows are the SDK's, and how long they stay at least.
pub(crate) fn set_inbox(options: &mut ConsumerOptions, startup: &Startup) {
    options.inbox_names = vec![INBOX_NAME.to_owned(), crate::start::INBOX_NAME.to_owned()];
    options.keep = startup.retention.inbox;
}

/// Purges now and then every hour. `kinds` are the names of this service's sagas. `purges_inbox` is for a service
/// without a Kafka consumer, which would do that.
pub(crate) fn spawn(
    startup: &mut Startup,
    pool: &PgPool,
    retention: Option<Duration>,
    kinds: Vec<&'static str>,
    purges_inbox: bool,
) {
    let inbox = purges_inbox.then(|| {
        let mut without_topics = ConsumerOptions::new("", "", Vec::new(), "");
        set_inbox(&mut without_topics, startup);
        without_topics
    });
    let purging = purge_regularly(pool.clone(), retention, kinds, inbox);
    let stop = startup.shutdown.intake();
    startup.tasks.intake("retention", async move {
        stop.run_until_cancelled(Box::pin(purging)).await;
    });
}

async fn purge_regularly(
    pool: PgPool,
    retention: Option<Duration>,
    kinds: Vec<&'static str>,
    inbox: Option<ConsumerOptions>,
) {
    let kinds: Vec<String> = kinds.into_iter().map(str::to_owned).collect();
    let round = || async {
        purge(&pool, retention, &kinds, inbox.as_ref())
            .await
            .map_err(|it| it.to_string())
    };
    repeat("retention", PURGE_EVERY, round).await;
}

async fn purge(
    pool: &PgPool,
    retention: Option<Duration>,
    kinds: &[String],
    inbox: Option<&ConsumerOptions>,
) -> Result<(), Error> {
    if let Some(retention) = retention
        && let sagas @ 1.. = purge_sagas(pool, retention.max(DAY), kinds).await?
    {
        tracing::info!(sagas, "rows of old sagas deleted");
    }
    if let Some(options) = inbox
        && let purged @ 1.. = tercet_inbox::purge(pool, options).await?
    {
        tracing::info!(purged, "old inbox rows deleted");
    }
    Ok(())
}

/// What is older than this has expired.
#[derive(Clone, Copy)]
struct Cutoff {
    unix_seconds: f64,
    id: Uuid,
}

/// One pass, in the order of the ids, so that rows that must stay are read only once. Returns the number of sagas.
async fn purge_sagas(pool: &PgPool, retention: Duration, kinds: &[String]) -> Result<usize, Error> {
    let now = sqlx::query_scalar("SELECT extract(epoch FROM now())::float8");
    let now: f64 = now.fetch_one(pool).await?;
    let time = Duration::try_from_secs_f64(now)?.saturating_sub(retention);
    let cutoff = Cutoff {
        unix_seconds: time.as_secs_f64(),
        id: Uuid::from_u128(time.as_millis() << BITS_BELOW_TIME),
    };
    let (mut after, mut purged) = (Uuid::nil(), 0);
    loop {
        let candidates = sqlx::query_scalar(CANDIDATES).bind(after).bind(cutoff.id);
        let mut ids: Vec<Uuid> = candidates.bind(BATCH).fetch_all(pool).await?;
        let Some(&last) = ids.last() else {
            return Ok(purged);
        };
        after = last;
        ids.dedup();
        ids.retain(has_time);
        let (pool, kinds) = (pool.clone(), kinds.to_vec());
        let batch = async move {
            let mut tx = pool.begin().await?;
            let deleted = delete_expired(&mut tx, &ids, &kinds, cutoff).await;
            commit("retention.purge", tx, deleted).await
        };
        purged += owned(batch).await??;
        progressed();
    }
}

async fn delete_expired(
    conn: &mut PgConnection,
    ids: &[Uuid],
    kinds: &[String],
    cutoff: Cutoff,
) -> sqlx::Result<usize> {
    // Otherwise two replicas could each lock a part of a saga's rows, and both skip that saga.
    let serialize = sqlx::query("SELECT pg_advisory_xact_lock(hashtext('tercet retention'))");
    serialize.execute(&mut *conn).await?;
    let lock = sqlx::query_scalar(LOCK_EXPIRED).bind(ids).bind(kinds);
    let lock = lock.bind(cutoff.unix_seconds).bind(cutoff.id);
    let expired: Vec<Uuid> = lock.fetch_all(&mut *conn).await?;
    let delete = sqlx::query(DELETE).bind(&expired).bind(kinds);
    delete.execute(conn).await?;
    Ok(expired.len())
}

fn has_time(id: &Uuid) -> bool {
    id.get_version_num() == 7
}

/// Rejects a command if guards of its saga may have been deleted. That does not depend on `retention`, which is only
/// for the message: an earlier setting or another replica may have deleted them.
pub(crate) async fn check(
    pool: &PgPool,
    retention: Option<Duration>,
    saga_id: Uuid,
) -> Result<(), Status> {
    let age_millis = Uuid::now_v7().as_u128().saturating_sub(saga_id.as_u128()) >> BITS_BELOW_TIME;
    if !has_time(&saga_id) || age_millis < UNCHECKED_AGE.as_millis() {
        return Ok(());
    }
    let problem = match keep_guards(pool, saga_id).await {
        Ok(true) => return Ok(()),
        Ok(false) => too_old(retention),
        Err(error) if is_transient(&error) => unavailable(ERRORS, &error),
        Err(error) => internal(ERRORS, &error),
    };
    Err(problem.into())
}

/// Restarts the retention of the saga's guards. False if they may have been deleted already.
async fn keep_guards(pool: &PgPool, saga_id: Uuid) -> sqlx::Result<bool> {
    // Only one row, so that it cannot deadlock with a command. It waits for a purge that has locked that row, and the
    // next statement then sees what the purge has committed.
    let flag = sqlx::query(
        "UPDATE command_guards SET used_at = now()
          WHERE saga_id = $1 AND greatest(created_at, used_at) < now() - interval '1 hour'
            AND (step, direction) =
                (SELECT step, direction FROM command_guards WHERE saga_id = $1 ORDER BY step, direction LIMIT 1)",
    );
    durable("retention.keep", flag.bind(saga_id).execute(pool)).await?;
    let are_complete = sqlx::query_scalar::<_, bool>(
        "SELECT EXISTS (SELECT FROM command_guards WHERE saga_id = $1)
             OR NOT EXISTS (SELECT FROM deleted_guards WHERE newest_saga_id >= $1)",
    );
    if are_complete.bind(saga_id).fetch_one(pool).await? {
        return Ok(true);
    }
    // A separate statement, because the role of a participant without a retention needs no grant on `sagas`.
    let is_live = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM sagas WHERE id = $1 AND status IN ('RUNNING', 'COMPENSATING'))",
    );
    is_live.bind(saga_id).fetch_one(pool).await
}

fn too_old(retention: Option<Duration>) -> Problem {
    let days = retention.map(|it| it.max(DAY).as_secs() / DAY.as_secs());
    let days = days.map_or_else(|| "not set".to_owned(), |days| days.to_string());
    let message = format!(
        "the participant may have deleted this saga's guards; finish or undo its steps by hand, close the saga, and \
         keep the participant's <NAME>_RETENTION_DAYS (now {days}) above the duration of the longest saga"
    );
    // Orchestrators of all releases treat this code as permanent. FAILED_PRECONDITION would count as a lost ack.
    Problem::new(ERRORS, Code::InvalidArgument, SAGA_TOO_OLD, message)
}
