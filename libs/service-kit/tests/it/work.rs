//! The check `work`: its rules, with PostgreSQL's real errors, and its way to `/readyz`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use tercet_service_kit::server::{GrpcServer, internal};
use tercet_service_kit::shutdown::Shutdown;
use tercet_service_kit::startup::Startup;
use tercet_service_kit::work::{
    Board, Loop, Queue, Rounds, call_failed, inherit, polled, progressed, write_failed, wrote,
};
use tercet_service_kit::{client, owned};
use tercet_testbed::eventually;
use tercet_testbed::postgres::TestDatabase;

use crate::admin::get;
use crate::echo::{DOMAIN, Echo, call, message, without_deadline};
use crate::startup::{SOON, address};

const HOUR: Duration = Duration::from_hours(1);
/// Inserting a note fails with that note as its SQLSTATE.
const FAILING_NOTES: &str = "
    CREATE FUNCTION fail(code text) RETURNS boolean LANGUAGE plpgsql
        AS $$ BEGIN RAISE 'on purpose' USING ERRCODE = code; END $$;
    CREATE TABLE notes (note text CHECK (fail(note)))";

async fn failing_database() -> TestDatabase {
    TestDatabase::from_sql("service_kit_work", &[FAILING_NOTES]).await
}

async fn raise(database: &TestDatabase, code: &str) -> sqlx::Error {
    let query = sqlx::query("SELECT fail($1)").bind(code);
    query.execute(database.pool()).await.unwrap_err()
}

/// The reason after so many ticks. Empty if the check passes.
fn after(board: &Board, ticks: u32) -> String {
    let mut verdict = Ok(());
    for _ in 0..ticks {
        verdict = board.tick();
    }
    verdict.err().unwrap_or_default()
}

async fn on<T>(board: &Board, action: impl FnOnce() -> T) -> T {
    board.clone().scope(async { action() }).await
}

async fn fail_write(board: &Board, error: &sqlx::Error, times: u32) {
    for _ in 0..times {
        on(board, || write_failed("save", error)).await;
    }
}

#[tokio::test]
async fn loop_is_named_after_failing_for_fifteen_seconds() {
    let board = Board::default();
    let purge = on(&board, || Loop::new("purge")).await;
    purge.failed("only once");
    assert_eq!(after(&board, 100), "");
    purge.succeeded();

    purge.failed("first");
    after(&board, 14);
    purge.failed("second");
    assert_eq!(after(&board, 1), "");
    let failed: io::Result<()> = Err(io::Error::other("bad token=abc"));
    purge.report(failed).unwrap_err();
    assert_eq!(after(&board, 100), "purge: bad token=…");
    assert_eq!(purge.pause(HOUR), Duration::from_secs(10));
    assert_eq!(purge.pause(Duration::ZERO), Duration::ZERO);

    purge.report(io::Result::Ok(())).unwrap();
    assert_eq!(after(&board, 2), "");
    assert_eq!(purge.pause(HOUR), HOUR);
    let entry = board.entries().remove(0);
    assert_eq!(entry.seconds_since_success, Some(2));
    assert_eq!(entry.last_error.unwrap(), "bad token=…");
}

#[tokio::test]
async fn round_without_a_result_is_named_after_thirty_seconds() {
    let board = Board::default();
    let claim = on(&board, || Loop::new("claim")).await;
    for result in [Ok(()), Err(fmt::Error)] {
        claim.begin();
        assert_eq!(after(&board, 29), "");
        claim.begin();
        assert_eq!(
            after(&board, 1),
            "claim: has due work and makes no progress"
        );
        assert_eq!(claim.report(result), result);
        assert_eq!(after(&board, 100), "");
    }
}

#[tokio::test]
async fn loops_of_one_name_and_other_boards_stay_apart() {
    let (board, other) = (Board::default(), Board::default());
    let failing = on(&board, || ["b", "a", "b"].map(Loop::new)).await;
    let healthy = on(&board, || Loop::new("b")).await;
    for _ in 0..2 {
        after(&board, 15);
        for it in &failing {
            it.failed("down");
        }
        healthy.succeeded();
    }
    assert_eq!(after(&board, 1), "a: down; b: down");
    assert!(other.entries().is_empty());
    drop(failing);
    assert_eq!(after(&board, 1), "");
    assert_eq!(board.entries().len(), 1);
}

#[tokio::test]
async fn without_a_board_nothing_is_formatted_or_stored() {
    #[derive(Debug)]
    struct Unprintable;
    impl fmt::Display for Unprintable {
        fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
            panic!("formatted")
        }
    }
    impl std::error::Error for Unprintable {}

    inherit(async {
        let purge = Loop::new("purge");
        purge.report(Err::<(), _>(Unprintable)).unwrap_err();
        wrote("save");
        assert!(Board::current().entries().is_empty());
    })
    .await;
}

#[tokio::test]
async fn only_faults_of_the_database_count_against_a_call() {
    let database = failing_database().await;
    let counted = "53100 58030 58P01 XX001 XX002 25006 55000 42501 42P01 42703 42883";
    let ignored = "22P05 23505 40001 40P01 53300 54000 55P03 57014 P0001";
    for code in counted.split(' ').chain(ignored.split(' ')) {
        let board = Board::default();
        // The `Arc` hides the type, as a transparent wrapper does.
        let error = Arc::new(raise(&database, code).await);
        on(&board, || call_failed("save", &error)).await;
        assert_eq!(board.entries().is_empty(), ignored.contains(code), "{code}");
    }
}

#[tokio::test]
async fn write_is_named_after_three_failures_in_a_row() {
    let (database, board) = (failing_database().await, Board::default());
    let error = raise(&database, "58030").await;
    for _ in 0..2 {
        on(&board, || wrote("save")).await;
        fail_write(&board, &error, 2).await;
        assert_eq!(after(&board, 1), "");
        fail_write(&board, &error, 1).await;
        assert!(after(&board, 29).contains("on purpose"));
    }
    assert_eq!(after(&board, 1), "");
}

#[tokio::test]
async fn full_disk_is_named_although_some_rows_still_fit() {
    let (database, board) = (failing_database().await, Board::default());
    fail_write(&board, &raise(&database, "53100").await, 1).await;
    on(&board, || wrote("save")).await;
    assert!(after(&board, 29).starts_with("save: "));
    assert_eq!(after(&board, 1), "");
}

#[tokio::test]
async fn full_disk_stays_named_until_a_write_succeeds_or_for_fifteen_minutes() {
    let (database, board) = (failing_database().await, Board::default());
    let error = raise(&database, "53100").await;
    fail_write(&board, &error, 1).await;
    assert!(after(&board, 100).starts_with("save: "));
    on(&board, || wrote("other")).await;
    assert_eq!(after(&board, 1), "");

    let purge = on(&board, || Loop::new("purge")).await;
    purge.report(Err::<(), _>(error)).unwrap_err();
    purge.succeeded();
    on(&board, || polled("watchers")).await;
    assert!(after(&board, 899).starts_with("purge: "));
    assert_eq!(after(&board, 1), "");
}

#[tokio::test]
async fn background_write_stores_every_error_and_counts_refusals() {
    let database = failing_database().await;
    let ignored = "22012 40001 40P01 53300 55P03 57014";
    for code in "22P05 23505 P0001".split(' ').chain(ignored.split(' ')) {
        let board = Board::default();
        fail_write(&board, &raise(&database, code).await, 3).await;
        assert!(board.entries().remove(0).last_error.is_some(), "{code}");
        assert_eq!(board.tick().is_ok(), ignored.contains(code), "{code}");
    }
}

#[tokio::test]
async fn forgiving_restarts_all_counts_but_work_stays_due() {
    let (database, board) = (failing_database().await, Board::default());
    let [claim, purge] = on(&board, || ["claim", "purge"].map(Loop::new)).await;
    claim.begin();
    purge.failed("down");
    after(&board, 30);
    fail_write(&board, &raise(&database, "53100").await, 3).await;
    board.forgive();
    purge.failed("down");
    assert_eq!(after(&board, 29), "");
    assert_eq!(
        after(&board, 1),
        "claim: has due work and makes no progress"
    );
}

#[tokio::test]
async fn untranslatable_character_names_the_needed_encoding() {
    let database = failing_database().await;
    for (code, words) in [("22P05", "encoding UTF8"), ("22012", "internal error")] {
        let status = internal(DOMAIN, &raise(&database, code).await).into_status();
        assert!(status.message().contains(words), "{status}");
    }
}

/// The response of `/readyz?all`, if it fails.
async fn degraded(admin: SocketAddr) -> Option<String> {
    let response = get(admin, "/readyz?all").await;
    response.starts_with("HTTP/1.1 503").then_some(response)
}

#[tokio::test]
async fn failing_call_degrades_the_service_and_leaves_it_ready() {
    let database = failing_database().await;
    let (grpc, admin) = (address(), address());
    let startup = Startup::begin(grpc, admin, Shutdown::new(SOON))
        .await
        .unwrap();
    let readiness = startup.readiness();
    readiness.set("database", Ok(()));
    let echo = Echo {
        pool: Some(database.pool().clone()),
        ..Echo::default()
    };
    let server = GrpcServer::new(DOMAIN).limits(without_deadline());
    let _application = startup.serve(server.service(echo)).unwrap();
    let channel = client::channel(&format!("http://{grpc}")).unwrap();
    eventually("a call succeeds", SOON, async || {
        call(&channel, "Echo", message("")).await.ok()
    })
    .await;

    let response = eventually("the check fails", SOON, async || {
        for method in ["Unknown", "GetByInsert", "Insert"] {
            call(&channel, method, message("53100")).await.unwrap_err();
        }
        degraded(admin).await
    })
    .await;
    assert!(response.contains(r#""name":"tercet.test.Echo/Echo""#));
    assert!(!response.contains("Unknown") && !response.contains("GetByInsert"));
    assert!(get(admin, "/readyz").await.starts_with("HTTP/1.1 200"));
    // The console shows this text.
    let shown = readiness.failed_checks().concat();
    for words in [
        "work: tercet.test.Echo/Insert: ",
        "on purpose",
        "tercet explain WorkStopped",
    ] {
        assert!(shown.contains(words), "{shown}");
    }
}

/// As `tercet outbox relay`, or a service of the SDK inside an application.
#[tokio::test]
async fn process_without_grpc_names_its_loop_unless_it_is_unready() {
    let (admin, shutdown) = (address(), Shutdown::new(SOON));
    let startup = Startup::begin_optional(None, Some(admin), shutdown).await;
    let mut startup = startup.unwrap();
    let readiness = startup.readiness();
    readiness.set("database", Ok(()));
    startup.tasks.spawn("purge", async {
        let purge = owned(async { Loop::new("purge") }).await.unwrap();
        purge.failed("down");
        after(&Board::current(), 15);
        purge.failed("down");
        std::future::pending::<()>().await;
    });
    let _application = startup.serve(GrpcServer::new(DOMAIN)).unwrap();
    let response = eventually("the check fails", SOON, async || degraded(admin).await).await;
    assert!(response.contains(r#""reason":"purge: down"#), "{response}");
    let entry = r#""work":[{"name":"purge","seconds_since_success":null,"last_error":"down"}]"#;
    assert!(response.contains(entry), "{response}");

    readiness.set("database", Err("down".to_owned()));
    eventually("only the outage is named", SOON, async || {
        (readiness.failed_checks() == ["database: down"]).then_some(())
    })
    .await;
}

#[tokio::test]
async fn long_round_hangs_only_without_progress() {
    let board = Board::default();
    let mut rounds = on(&board, || Rounds::new("purge", HOUR)).await;
    let round = async {
        for _ in 0..3 {
            assert_eq!(after(&board, 29), "");
            owned(async { progressed() }).await.unwrap();
        }
        assert_eq!(
            after(&board, 30),
            "purge: has due work and makes no progress"
        );
        io::Result::Ok(7)
    };
    assert_eq!(rounds.run(round).await, Some(7));
    assert_eq!(after(&board, 100), "");
    let entry = board.entries().remove(0);
    assert_eq!((entry.rounds, entry.round_seconds), (1, 117));
}

#[tokio::test]
async fn row_that_stays_due_is_named_and_a_moving_backlog_is_not() {
    let jobs = "CREATE TABLE jobs AS SELECT generate_series(1, 9) AS id";
    let database = TestDatabase::from_sql("service_kit_jobs", &[jobs]).await;
    let mut queue = Queue::new("jobs", "SELECT id::text FROM jobs ORDER BY id LIMIT 1");
    for done in [1, 2, 3, 4, 5, 5, 5] {
        let work = sqlx::query("DELETE FROM jobs WHERE id = $1").bind(done);
        work.execute(database.pool()).await.unwrap();
        queue.check(database.pool()).await.unwrap();
    }
    let fault = queue.check(database.pool()).await.unwrap_err();
    assert_eq!(
        fault.to_string(),
        "a row of jobs is due and makes no progress: 6"
    );
}
