//! Changes who publishes. Each step is one transaction, during which nobody writes an event.

use sqlx::{PgConnection, PgPool};
use tercet_crash_point::durable;

use super::Mode;
use crate::{Error, RelayOptions};

/// The events that one step moves. It bounds the time for which writers wait.
const MOVED_MAX: i64 = 2_000;

/// Longer than the default `deadlock_timeout`, after which autovacuum gives way.
const LOCK: &str = "SET LOCAL lock_timeout = '1500ms';
    LOCK outbox_events, outbox_pending IN SHARE ROW EXCLUSIVE MODE";
const APPLY: &str = "SELECT outbox_apply_switch()";

/// The result of a [`step`].
pub(super) enum Step {
    Done,
    /// More events must be moved.
    Again,
    Refused(&'static str),
}

pub(super) async fn step(pool: &PgPool, mode: Mode, options: &RelayOptions) -> Result<Step, Error> {
    let mut tx = pool.begin().await?;
    sqlx::raw_sql(LOCK).execute(&mut *tx).await?;
    let confirmed = sqlx::query_scalar("SELECT confirmed_id FROM outbox_debezium FOR UPDATE");
    let step = match (mode, confirmed.fetch_one(&mut *tx).await?) {
        (Mode::Relay, Some(confirmed_id)) => to_relay(&mut tx, confirmed_id).await?,
        (Mode::Debezium, None) => to_debezium(&mut tx, options).await?,
        _ => Step::Done,
    };
    durable("debezium.switch", tx.commit()).await?;
    Ok(step)
}

/// Moves the pending events into the log, in front of all later ones.
async fn to_debezium(tx: &mut PgConnection, options: &RelayOptions) -> Result<Step, Error> {
    if has_records(tx).await? {
        return Ok(Step::Refused(
            "outbox_records has rows, and Debezium takes only JSON objects",
        ));
    }
    let pending = sqlx::query_as(
        "SELECT count(*), count(last_error) FROM (SELECT last_error FROM outbox_pending LIMIT $1) AS pending",
    );
    match pending.bind(MOVED_MAX).fetch_one(&mut *tx).await? {
        (MOVED_MAX, _) => return Ok(Step::Refused("the relay has a backlog")),
        (_, 1_i64..) => {
            return Ok(Step::Refused(
                "Kafka has not accepted an event, which could stop the connector",
            ));
        }
        _ => {}
    }
    let switch = sqlx::query(
        "UPDATE outbox_debezium
            SET confirmed_id = coalesce((SELECT min(id) - 1 FROM outbox_pending), (SELECT max(id) FROM outbox_events), 0),
                epoch = epoch + 1, has_gap = false, source = $1, schema_base = $2",
    );
    let switch = switch.bind(&options.source).bind(&options.schema_base);
    switch.execute(&mut *tx).await?;
    sqlx::query(APPLY).execute(&mut *tx).await?;
    let through_the_trigger = "WITH moved AS (DELETE FROM outbox_pending RETURNING *)
                               INSERT INTO outbox_pending SELECT * FROM moved ORDER BY id";
    sqlx::query(through_the_trigger).execute(tx).await?;
    Ok(Step::Done)
}

/// Published ones count too, because they can be republished.
async fn has_records(tx: &mut PgConnection) -> sqlx::Result<bool> {
    let has_table = sqlx::query_scalar("SELECT to_regclass('outbox_records') IS NOT NULL");
    let has_rows = sqlx::query_scalar("SELECT EXISTS (SELECT FROM outbox_records)");
    Ok(has_table.fetch_one(&mut *tx).await? && has_rows.fetch_one(tx).await?)
}

/// Makes the oldest unconfirmed events pending. The step that takes the last of them switches.
async fn to_relay(tx: &mut PgConnection, confirmed_id: i64) -> Result<Step, Error> {
    let switch = "UPDATE outbox_debezium SET confirmed_id = NULL, epoch = epoch + 1";
    sqlx::query(switch).execute(&mut *tx).await?;
    let queue = sqlx::query_scalar(
        "WITH next AS (
             SELECT id, outbox_partition(aggregate_id), aggregate_type, aggregate_id, aggregate_version
               FROM outbox_events WHERE id > $1 ORDER BY id LIMIT $2
         ), queued AS (
             INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version)
             SELECT * FROM next ON CONFLICT DO NOTHING
         )
         SELECT max(id) FROM next HAVING count(*) = $2",
    );
    let queue = queue.bind(confirmed_id).bind(MOVED_MAX);
    let Some::<i64>(last_id) = queue.fetch_optional(&mut *tx).await? else {
        sqlx::query(APPLY).execute(tx).await?;
        return Ok(Step::Done);
    };
    let not_yet = sqlx::query("UPDATE outbox_debezium SET confirmed_id = $1");
    not_yet.bind(last_id).execute(tx).await?;
    Ok(Step::Again)
}

#[cfg(test)]
mod tests {
    use tercet_testbed::postgres::TestDatabase;

    use super::*;

    #[tokio::test]
    async fn switch_waits_until_the_records_are_purged() {
        let published = "SELECT outbox_append_record(gen_random_uuid(), 'a', '1', 1, 't', 'Gone', NULL, NULL, NULL);
                         DELETE FROM outbox_pending";
        let schema = [
            crate::SCHEMA,
            crate::RECORDS_SCHEMA,
            crate::debezium::SCHEMA,
            published,
        ];
        let (database, options) = (
            TestDatabase::from_sql("switch", &schema).await,
            RelayOptions::new("a", "//a"),
        );
        let switch = || step(database.pool(), Mode::Debezium, &options);
        assert!(matches!(switch().await, Ok(Step::Refused(_))));
        crate::purge(database.pool(), std::time::Duration::ZERO)
            .await
            .unwrap();
        assert!(matches!(switch().await, Ok(Step::Done)));
    }
}
