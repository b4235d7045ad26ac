//! Translates the slot's position into a row number: the events up to it are on their topics, and may be purged.

use sqlx::PgConnection;
use tercet_crash_point::durable;
use time::OffsetDateTime;

use super::Status;
use crate::Error;

/// A transaction takes this lock before it takes a row number, and keeps it until it has ended.
const WRITERS: &str = "
    SELECT ARRAY(SELECT virtualtransaction FROM pg_locks
                  WHERE relation = 'outbox_events'::regclass AND mode = 'RowExclusiveLock'
                    AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))";

/// A row number on its way to being confirmed.
#[derive(Debug)]
pub(super) struct Barrier {
    epoch: i64,
    id: i64,
    /// Transactions that may still commit an event with a lower number. `None`: not read yet.
    writers: Option<Vec<String>>,
    /// The end of the log after the last of them had ended.
    position: Option<i64>,
}

/// Advances `barrier`, and stores what `status` proves. Returns the barrier for the next call.
pub(super) async fn advance(
    conn: &mut PgConnection,
    status: &Status,
    mut barrier: Option<Barrier>,
) -> Result<Option<Barrier>, Error> {
    if !status.is_debezium() || status.has_gap {
        return Ok(None);
    }
    if status.slot.is_lost() {
        store(conn, status.epoch, None).await?;
        return Ok(None);
    }
    barrier.take_if(|it| it.epoch != status.epoch);
    let is_passed = |it: &mut Barrier| it.position.is_some_and(|it| status.slot.has_confirmed(it));
    let passed = barrier.take_if(is_passed).map(|it| it.id);
    if passed > status.confirmed_id {
        store(conn, status.epoch, passed).await?;
    }
    if barrier.is_none() && Some(status.last_id) > status.confirmed_id.max(passed) {
        barrier = Some(Barrier {
            epoch: status.epoch,
            id: status.last_id,
            writers: None,
            position: None,
        });
    }
    if let Some(barrier) = barrier.as_mut().filter(|it| it.position.is_none()) {
        let now: Vec<String> = sqlx::query_scalar(WRITERS).fetch_one(&mut *conn).await?;
        let writers = barrier.writers.get_or_insert_with(|| now.clone());
        writers.retain(|it| now.contains(it));
        if writers.is_empty() {
            let end = sqlx::query_scalar("SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint");
            barrier.position = Some(end.fetch_one(conn).await?);
        }
    }
    Ok(barrier)
}

/// Stores a confirmed row number, or without one that the slot is lost. Nothing is confirmed beyond a gap.
async fn store(conn: &mut PgConnection, epoch: i64, id: Option<i64>) -> Result<(), Error> {
    let store = sqlx::query(
        "UPDATE outbox_debezium SET confirmed_id = greatest(confirmed_id, $2), has_gap = $2 IS NULL
          WHERE epoch = $1 AND NOT has_gap",
    );
    durable("debezium.confirm", store.bind(epoch).bind(id).execute(conn)).await?;
    Ok(())
}

/// Records that the events from `since` on were published again, and confirmed by a new slot. That ends
/// [`Status::has_gap`], unless an unconfirmed event is older.
pub async fn close_gap(conn: &mut PgConnection, since: OffsetDateTime) -> Result<(), Error> {
    let close = sqlx::query(
        "UPDATE outbox_debezium SET has_gap = false, epoch = epoch + 1
          WHERE has_gap AND NOT EXISTS (SELECT FROM outbox_events WHERE id > confirmed_id AND created_at < $1)",
    );
    close.bind(since).execute(conn).await?;
    Ok(())
}
