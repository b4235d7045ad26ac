//! Each fault on a real PostgreSQL.
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "tests"
)]

mod stalls;

use sqlx::{AssertSqlSafe, PgPool};
use tercet_postgres_check::{Fault, Requirements, Trial};
use tercet_testbed::postgres::{TestDatabase, create_roles, server_url};

const MIGRATION: &str = "
    CREATE TABLE notes (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, note uuid, extra text);
    CREATE TABLE log (seq bigint GENERATED ALWAYS AS IDENTITY, line text);
    GRANT SELECT, INSERT ON notes TO order_service;
    GRANT SELECT, UPDATE (line) ON log TO order_service;
    GRANT SELECT ON SEQUENCE notes_id_seq, log_seq_seq TO order_service;";
const ROWS: &str = "
    INSERT INTO notes (note) SELECT NULL FROM generate_series(1, 3);
    INSERT INTO log (line) SELECT 'x' FROM generate_series(1, 3);
    CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN RAISE EXCEPTION 'on purpose' USING ERRCODE = TG_ARGV[0]; END $$";
const TRIAL: Trial = ("notes", "INSERT INTO notes (note) VALUES ($1)");

/// The cause, words of its only fault, whether that blocks, and the repair. Empty: the remedy is the repair.
const FAULTS: [(&str, &str, bool, &str); 13] = [
    (
        "ALTER SEQUENCE notes_id_seq RESTART",
        "notes_id_seq is behind notes.id",
        true,
        "",
    ),
    (
        "SELECT setval('notes_id_seq', 3, false)",
        "is behind",
        true,
        "",
    ),
    (
        "SELECT setval('log_seq_seq', 2)",
        "log_seq_seq is behind log.seq",
        false,
        "",
    ),
    (
        "ALTER SEQUENCE log_seq_seq MAXVALUE 3",
        "log_seq_seq is exhausted",
        false,
        "",
    ),
    (
        "SELECT setval('notes_id_seq', 9223372036854775807)",
        "is exhausted",
        true,
        "",
    ),
    (
        "REVOKE INSERT ON notes FROM order_service",
        "lacks INSERT on notes",
        true,
        "",
    ),
    (
        "REVOKE UPDATE ON log FROM order_service",
        "lacks UPDATE (line) on log",
        false,
        "",
    ),
    (
        "REVOKE ALL ON log_seq_seq FROM order_service",
        "lacks SELECT on log_seq_seq",
        false,
        "",
    ),
    (
        "ALTER TABLE notes RENAME TO n",
        "relation notes does not exist",
        true,
        "ALTER TABLE n RENAME TO notes",
    ),
    (
        "ALTER TABLE notes DROP extra",
        "column notes.extra does not exist",
        true,
        "ALTER TABLE notes ADD extra text",
    ),
    (
        "CREATE TRIGGER t AFTER INSERT ON notes FOR EACH ROW EXECUTE FUNCTION fail('disk_full')",
        "a trial write to notes failed: on purpose (SQLSTATE 53100, in PL/pgSQL function fail()",
        true,
        "DROP TRIGGER t ON notes",
    ),
    (
        "CREATE CONSTRAINT TRIGGER t AFTER INSERT ON notes INITIALLY DEFERRED
            FOR EACH ROW EXECUTE FUNCTION fail('raise_exception')",
        "a deferred check of the trial writes failed",
        true,
        "DROP TRIGGER t ON notes",
    ),
    (
        "ALTER TABLE notes ENABLE ROW LEVEL SECURITY",
        "row-level security",
        true,
        "ALTER TABLE notes DISABLE ROW LEVEL SECURITY",
    ),
];

async fn database() -> (TestDatabase, PgPool) {
    create_roles(&server_url()).await.unwrap();
    let database = TestDatabase::from_sql("postgres_check", &[MIGRATION, ROWS]).await;
    let service = database.pool_as("order_service").await;
    (database, service)
}

async fn check(pool: &PgPool) -> sqlx::Result<Vec<Fault>> {
    let requirements = Requirements::new([MIGRATION], [TRIAL]);
    requirements.check(&mut *pool.acquire().await?).await
}

async fn run(pool: &PgPool, sql: &str) {
    let done = sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))
        .execute(pool)
        .await;
    done.unwrap_or_else(|error| panic!("{sql}: {error}"));
}

#[tokio::test]
async fn each_fault_is_named_and_its_remedy_removes_it() {
    let (database, service) = database().await;
    for (cause, words, is_blocking, repair) in FAULTS {
        run(database.pool(), cause).await;
        let faults = check(&service).await.unwrap();
        assert_eq!(faults.len(), 1, "{cause}: {faults:?}");
        let fault = &faults[0];
        assert!(fault.what.contains(words), "{cause}: {fault:?}");
        assert_eq!(fault.is_blocking, is_blocking, "{cause}");
        run(
            database.pool(),
            fault
                .remedy
                .strip_prefix("as the owner: ")
                .unwrap_or(repair),
        )
        .await;
        assert_eq!(check(&service).await.unwrap(), [], "{cause}");
    }
    let count = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM notes");
    assert_eq!(count.fetch_one(&service).await.unwrap(), 3);
}

#[tokio::test]
async fn repeated_remedy_does_not_lower_a_sound_sequence() {
    let (database, service) = database().await;
    let next = async || {
        let next = sqlx::query_scalar::<_, i64>("SELECT nextval('notes_id_seq')");
        next.fetch_one(database.pool()).await.unwrap()
    };
    for value in [1, i64::MAX] {
        let cause = format!("SELECT setval('notes_id_seq', {value})");
        run(database.pool(), &cause).await;
        let faults = check(&service).await.unwrap();
        let remedy = faults[0].remedy.strip_prefix("as the owner: ").unwrap();
        run(database.pool(), remedy).await;
        assert_eq!(next().await, 4, "{remedy}");
        run(database.pool(), remedy).await;
        assert_eq!(next().await, 5, "{remedy}");
    }
}

#[tokio::test]
async fn read_only_session_is_a_blocking_fault() {
    let (_database, service) = database().await;
    let mut connection = service.acquire().await.unwrap();
    let set = sqlx::raw_sql("SET default_transaction_read_only = on");
    set.execute(&mut *connection).await.unwrap();
    let requirements = Requirements::new([MIGRATION], [TRIAL]);
    let faults = requirements.check(&mut connection).await.unwrap();
    assert_eq!(
        (&*faults[0].what, faults[0].is_blocking),
        ("the server is read-only", true)
    );
}

#[tokio::test]
async fn lock_conflict_is_no_fault() {
    let (database, service) = database().await;
    for lock in ["LOCK notes", "LOCK notes IN SHARE MODE"] {
        let mut transaction = database.pool().begin().await.unwrap();
        sqlx::raw_sql(lock)
            .execute(&mut *transaction)
            .await
            .unwrap();
        check(&service).await.unwrap_err();
        transaction.rollback().await.unwrap();
        assert_eq!(check(&service).await.unwrap(), []);
    }
}

#[tokio::test]
async fn rejected_trial_row_is_no_fault_without_trials() {
    let (database, service) = database().await;
    run(
        database.pool(),
        "ALTER TABLE notes ADD CHECK (extra IS NOT NULL) NOT VALID",
    )
    .await;
    assert_eq!(check(&service).await.unwrap().len(), 1);
    let requirements = Requirements::new([MIGRATION], [TRIAL]).runs_trials(false);
    let faults = requirements
        .check(&mut service.acquire().await.unwrap())
        .await;
    assert_eq!(faults.unwrap(), []);
}
