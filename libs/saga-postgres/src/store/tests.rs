use serde_json::Value;
use sqlx::PgConnection;
use tercet_saga::{DefinitionId, Direction, Instance, Status, Wait};
use tercet_testbed::postgres::{TestDatabase, waits_for_a_lock};
use time::OffsetDateTime;
use uuid::Uuid;

use super::*;
use crate::{error::Error, participants::SagaRef};

/// A saga at version 1, without a timeline.
fn started(saga_id: Uuid) -> Save {
    let now = OffsetDateTime::UNIX_EPOCH;
    let instance = Instance {
        saga_id,
        status: Status::Running,
        stuck_reason: None,
        step: "a-step".to_owned(),
        direction: Direction::Forward,
        command_id: Some("a-command".to_owned()),
        wait: Wait::Sent,
        waiting_reason: None,
        attempt: 0,
        asks: 0,
        epoch: 1,
        version: 1,
        data: (),
        learned: None,
        failure: None,
        started_at: now,
        step_since: now,
        next_action_at: None,
    };
    Save {
        version: 1,
        instance,
        learned: None,
        is_asleep: false,
        log: Vec::new(),
        notes: Vec::new(),
    }
}

async fn insert_started(conn: &mut PgConnection, saga_id: Uuid) {
    let saga = SagaRef {
        saga_id,
        subject_id: Uuid::now_v7(),
        traceparent: None,
    };
    let definition = DefinitionId {
        kind: "k".to_owned(),
        version: 1,
        hash: "h".to_owned(),
    };
    let new = New {
        definition: &definition,
        saga: &saga,
        save: &started(saga_id),
        data: &Value::Null,
    };
    insert(conn, &[new]).await.unwrap();
}

#[tokio::test]
async fn age_of_a_saga_counts_from_the_end_of_its_delay() {
    let database = TestDatabase::from_sql("saga-rows", &[crate::SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    insert_started(&mut conn, Uuid::nil()).await;
    let woken = sqlx::raw_sql(
        "UPDATE sagas SET started_at = now() - interval '100 h';
         INSERT INTO saga_log (saga_id, at, entry, step, direction, detail)
         SELECT id, now() - interval '2 h', 'STEP_SUCCEEDED', 'cool-off', 'FORWARD', '' FROM sagas",
    );
    woken.execute(&mut *conn).await.unwrap();
    for (delay, hours) in [("cool-off", 2.0), ("a-later-delay", 100.0)] {
        let seconds = longest_awake(&mut conn, "k", &[delay], &[]).await.unwrap();
        assert!((seconds / 3600.0 - hours).abs() < 0.5, "{delay}: {seconds}");
    }
}

/// Two batches over the same sagas in crossed order: the one that waits for a saga has locked none behind it.
#[tokio::test]
async fn batch_locks_sagas_in_the_order_of_their_ids() {
    let database = TestDatabase::from_sql("saga-rows", &[crate::SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let [low, high] = [1, 2].map(Uuid::from_u128);
    for saga_id in [low, high] {
        insert_started(&mut conn, saga_id).await;
    }
    let mut first = database.pool().begin().await.unwrap();
    lock(&mut first, &[low], IfLocked::Wait).await.unwrap();

    let pool = database.pool().clone();
    #[expect(clippy::disallowed_methods, reason = "awaited below")]
    let crossed = tokio::spawn(async move {
        let mut tx = pool.begin().await.unwrap();
        let rows = lock(&mut tx, &[high, Uuid::nil(), low], IfLocked::Wait)
            .await
            .unwrap();
        let ids = rows.iter().map(|row| row.saga.saga_id);
        ids.collect::<Vec<_>>()
    });
    waits_for_a_lock(database.pool()).await;
    let free = lock(&mut first, &[high], IfLocked::Skip).await;
    assert_eq!(free.unwrap().len(), 1);
    first.commit().await.unwrap();
    assert_eq!(crossed.await.unwrap(), [low, high]);
}

/// Second statement: a save that was prepared without the row's lock waits for the winner, sees its version,
/// and fails.
#[tokio::test]
async fn save_of_an_outdated_version_fails() {
    let database = TestDatabase::from_sql("saga-rows", &[crate::SCHEMA]).await;
    let saga_id = Uuid::now_v7();
    let mut conn = database.pool().acquire().await.unwrap();
    insert_started(&mut conn, saga_id).await;
    let changed = move || {
        let mut changed = started(saga_id);
        changed.instance.version = 2;
        changed
    };

    let mut winner = database.pool().begin().await.unwrap();
    save(&mut winner, &[&changed()], None).await.unwrap();
    let pool = database.pool().clone();
    #[expect(clippy::disallowed_methods, reason = "awaited below")]
    let concurrent = tokio::spawn(async move {
        let mut tx = pool.begin().await.unwrap();
        save(&mut tx, &[&changed()], None).await
    });
    waits_for_a_lock(database.pool()).await;
    winner.commit().await.unwrap();
    let conflict = concurrent.await.unwrap();
    assert!(matches!(
        conflict,
        Err(Error::VersionConflict { version: 1, .. })
    ));
    let again = save(&mut conn, &[&changed()], None).await;
    assert!(
        matches!(again, Err(Error::VersionConflict { .. })),
        "not a second time either"
    );
}

/// A batch must not commit if one of its sagas was changed by another transaction.
#[tokio::test]
async fn save_of_a_batch_names_the_saga_that_conflicts() {
    let database = TestDatabase::from_sql("saga-rows", &[crate::SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let sagas = [1, 2, 3].map(Uuid::from_u128);
    let saves = sagas.map(|saga_id| {
        let mut changed = started(saga_id);
        changed.instance.version = 2;
        changed
    });
    for saga_id in sagas {
        insert_started(&mut conn, saga_id).await;
    }
    save(&mut conn, &[&saves[1]], None).await.unwrap();
    let conflict = save(&mut conn, &saves.each_ref(), None).await;
    assert!(
        matches!(conflict, Err(Error::VersionConflict { saga_id, .. }) if saga_id == sagas[1]),
        "{conflict:?}"
    );
}

/// Batches keep the plan of their statements. One that reads the whole table would become slow as it grows.
#[tokio::test]
async fn plans_made_while_the_table_is_small_use_its_index() {
    let database = TestDatabase::from_sql("saga-rows", &[crate::SCHEMA, crate::INBOX_SCHEMA]).await;
    let mut tx = database.pool().begin().await.unwrap();
    sqlx::query("SET LOCAL plan_cache_mode = force_generic_plan")
        .execute(&mut *tx)
        .await
        .unwrap();
    let saga_id = Uuid::now_v7();
    insert_started(&mut tx, saga_id).await;
    lock(&mut tx, &[saga_id], IfLocked::Wait).await.unwrap();
    save(&mut tx, &[&started(saga_id)], None).await.unwrap();
    let event_id = Uuid::now_v7();
    record_and_lock(&mut tx, &[event_id], &[saga_id])
        .await
        .unwrap();
    let scans: (i64, i64) = sqlx::query_as(
        "SELECT seq_scan, idx_scan FROM pg_stat_xact_user_tables WHERE relname = 'sagas'",
    )
    .fetch_one(&mut *tx)
    .await
    .unwrap();
    assert_eq!(scans, (0, 3));
}

#[tokio::test]
async fn page_of_a_backlog_is_read_without_the_rest() {
    let database = TestDatabase::from_sql("sagas", &[crate::SCHEMA]).await;
    let backlog = "INSERT INTO sagas (id, kind, subject_id, definition_version, definition_hash, status, step,
            direction, command_id, wait, attempt, asks, epoch, version, data, started_at, step_since, next_action_at,
            updated_at)
        SELECT gen_random_uuid(), 'trip', gen_random_uuid(), 1, 'hash', 'RUNNING', 'book', 'FORWARD', 'command',
            'CANNOT_CONNECT', 0, 0, 1, 1, '{}', now(), now(), now() + n * interval '100 ms', now()
          FROM generate_series(-2000, 2000) AS n";
    sqlx::query(backlog).execute(database.pool()).await.unwrap();
    let trip = trip();

    let mut tx = begin_scan(database.pool()).await.unwrap();
    let before = rows_read(&mut tx).await;
    let (due, _) = due(&mut tx, [&trip].into_iter(), None, 10).await.unwrap();
    let parked = parked(&mut tx, [&trip].into_iter(), 2.0, &[], 10).await;
    assert_eq!((due.len(), parked.unwrap().len()), (10, 10));
    let read = rows_read(&mut tx).await - before;
    assert!(read < 100, "{read}");
    tx.rollback().await.unwrap();
}

#[tokio::test]
async fn timers_read_none_of_100_000_sleeping_sagas() {
    timers_read_no_sleeping_saga(&[crate::SCHEMA], "6 min").await;
}

#[tokio::test]
async fn with_the_sleep_index_timers_read_none_shortly_before_their_limit() {
    timers_read_no_sleeping_saga(&[crate::SCHEMA, crate::SLEEP_INDEX], "2 min").await;
}

async fn timers_read_no_sleeping_saga(schema: &[&str], limit_in: &str) {
    let database = TestDatabase::from_sql("sagas", schema).await;
    let asleep = "INSERT INTO sagas (id, kind, subject_id, definition_version, definition_hash, status, step,
            direction, command_id, wait, attempt, asks, epoch, version, data, started_at, step_since, next_action_at,
            updated_at)
        SELECT gen_random_uuid(), 'trip', gen_random_uuid(), 1, 'hash', 'RUNNING', 'book', 'FORWARD', 'command',
            'ASLEEP', 0, 0, 1, 1, '{}', now(), now(), now() + $1::interval + n * interval '10 ms', now()
          FROM generate_series(1, 100000) AS n";
    // In the transaction of the scan, so that its bound counts from the same `now()` as their limits.
    let mut tx = begin_scan(database.pool()).await.unwrap();
    let trip = trip();
    let asleep = sqlx::query(asleep).bind(limit_in);
    asleep.execute(&mut *tx).await.unwrap();
    sqlx::query("ANALYZE sagas")
        .execute(&mut *tx)
        .await
        .unwrap();

    let before = rows_read(&mut tx).await;
    let (due, _) = due(&mut tx, [&trip].into_iter(), None, 200).await.unwrap();
    let parked = parked(&mut tx, [&trip].into_iter(), 2.0, &[], 200).await;
    assert_eq!((due.len(), parked.unwrap().len()), (0, 0));
    let read = rows_read(&mut tx).await - before;
    assert!(read < 10, "{read}");
    tx.rollback().await.unwrap();
}

fn trip() -> DefinitionId {
    DefinitionId {
        kind: "trip".to_owned(),
        version: 1,
        hash: "hash".to_owned(),
    }
}

async fn rows_read(conn: &mut PgConnection) -> i64 {
    let read =
        "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relname = 'sagas'";
    sqlx::query_scalar(read).fetch_one(conn).await.unwrap()
}
