//! What marks a database whose object ids stay the same. All services have this table and its trigger.

use tercet_inventory_model::recovery::PAUSE;
use tercet_model::{
    installation::Installation,
    server::{Published, latest_lost, latest_missing},
};
use tercet_testbed::postgres::TestDatabase;

use super::support::{Fixture, Saga, accepted};
use crate::startup::MIGRATIONS;

const RESTORE: &str = "WITH dump AS (DELETE FROM installation_stamps RETURNING *)
                       INSERT INTO installation_stamps SELECT * FROM dump";
/// As with `pg_dump --inserts`.
const RESTORE_ONE_ROW: &str = "UPDATE installation_stamps SET is_latest = true WHERE is_latest";
const RESTORE_WITH_STORED_ID: &str =
    "UPDATE installation_stamps SET written_by = pg_current_xact_id()::xid::text";

#[tokio::test]
async fn every_restore_is_marked_and_no_maintenance() {
    let database = TestDatabase::migrated("inventory", &MIGRATIONS).await;
    let connection = &mut *database.pool().acquire().await.unwrap();
    Installation::open(connection).await.unwrap();
    for (sql, is_restore) in [
        ("VACUUM (FREEZE) installation_stamps", false),
        (
            "VACUUM (FULL, FREEZE) installation, installation_stamps",
            false,
        ),
        ("UPDATE installation SET topic = 'other'", false),
        (
            "BEGIN; SAVEPOINT s; UPDATE installation SET location = location; COMMIT",
            false,
        ),
        (RESTORE, true),
        (RESTORE_ONE_ROW, true),
        (RESTORE_WITH_STORED_ID, true),
    ] {
        // The second time, the backup is one of a database with the mark.
        for _ in 0..2 {
            sqlx::raw_sql(sql).execute(&mut *connection).await.unwrap();
            let it = Installation::read(connection).await.unwrap();
            assert_eq!((it.is_restored, it.marked_at), (is_restore, None), "{sql}");
            Installation::pause_if_restored(connection, PAUSE)
                .await
                .unwrap();
            let it = Installation::read(connection).await.unwrap();
            assert_eq!(
                [it.is_restored, it.marked_at.is_some()],
                [is_restore; 2],
                "{sql}"
            );
        }
        Installation::set_restored(connection, false).await.unwrap();
        assert!(!Installation::read(connection).await.unwrap().is_restored);
    }
}

#[tokio::test]
async fn database_that_may_be_outdated_reserves_and_expires_nothing() {
    // The service has noticed neither yet.
    for change in [
        "UPDATE installation_server SET started_at = 'epoch'",
        "UPDATE installation SET marked_at = now()",
    ] {
        let fixture = Fixture::with(&[("TEA", 10)]).await;
        let timed_out = Saga::new();
        accepted(timed_out.reserve(&fixture.app, &[("TEA", 2)]).await);
        fixture.time_out(&timed_out).await;
        sqlx::query(change).execute(fixture.pool()).await.unwrap();

        let refused = Saga::new().reserve(&fixture.app, &[("TEA", 3)]).await;
        assert!(refused.unwrap_err().is_transient(), "{change}");
        assert_eq!(fixture.app.expire_reservations().await.unwrap(), 0);
        assert_eq!(fixture.stock("TEA").await, (10, 2), "{change}");
    }
}

#[tokio::test]
async fn event_of_a_running_transaction_is_not_lost() {
    let database = TestDatabase::migrated("inventory", &MIGRATIONS).await;
    let connection = &mut *database.pool().acquire().await.unwrap();
    let events = [Published::from_headers(|name| match name {
        "ce_time" => Some("2999-01-01T00:00:00.000001Z"),
        _ => Some("1"),
    })
    .unwrap()];
    assert!(latest_lost(connection, &events).await.unwrap().is_some());

    let mut writer = database.pool().begin().await.unwrap();
    let append = "SELECT outbox_append(gen_random_uuid(), '1', '1', 1, 't', 'e', '{}', NULL)";
    sqlx::query(append).execute(&mut *writer).await.unwrap();
    assert!(latest_missing(connection, &events).await.unwrap().is_some());
    assert!(latest_lost(connection, &events).await.is_err());
    writer.commit().await.unwrap();
    assert!(latest_lost(connection, &events).await.unwrap().is_none());
}
