//! What marks a database whose object ids stay the same. All services have this table and its trigger.

use tercet_inventory_model::recovery::PAUSE;
use tercet_model::installation::Installation;
use tercet_testbed::postgres::TestDatabase;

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
