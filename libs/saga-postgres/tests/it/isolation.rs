//! A faulty saga does not affect others.

use tercet_saga_postgres::{CORRUPT_ROW, Delivery, UNKNOWN_DEFINITION};

use crate::{
    support::{Fixture, options, run},
    trip::{BUG, outcome},
};

/// Each defect of a row, and the reason that it is flagged with.
const BROKEN: [(&str, &str); 3] = [
    (
        "UPDATE sagas SET definition_version = 9 WHERE id = $1",
        UNKNOWN_DEFINITION,
    ),
    (
        "UPDATE sagas SET data = '{\"unexpected\": 1}' WHERE id = $1",
        CORRUPT_ROW,
    ),
    (
        "UPDATE sagas SET step = 'no-such-step' WHERE id = $1",
        CORRUPT_ROW,
    ),
];

#[tokio::test]
async fn row_that_cannot_run_is_quarantined_with_the_reason() {
    for (broken, reason) in BROKEN {
        let mut fixture = Fixture::new().await;
        let engine = fixture.engine("a");
        let running = run(&engine);
        let (faulty, _) = fixture.saved(&engine).await;
        let (healthy, _) = fixture.saved(&engine).await;
        for saga_id in [faulty, healthy] {
            fixture.is_overdue(saga_id).await;
        }
        fixture.execute(broken, faulty).await;
        let before = fixture
            .text(faulty, "(id, version, status, command_id, epoch)")
            .await;
        for _ in 0..2 {
            engine.fire_due_timers().await.unwrap();
            engine.resume_idle().await.unwrap();
        }
        assert_eq!(fixture.next_sent().await.command.saga_id, healthy);
        running.stop().await;
        fixture.assert_nothing_sent(&engine).await;
        let after = fixture
            .text(faulty, "(id, version, status, command_id, epoch)")
            .await;
        assert_eq!(before, after, "{broken}");
        let shown = fixture.text(faulty, "stuck_reason").await;
        assert_eq!(shown.as_deref(), Some(reason), "{broken}");
        let log = fixture.log(faulty).await;
        assert_eq!(log, ["SAGA_STARTED", "STEP_STARTED", "STUCK"], "once");
        assert_eq!(fixture.text(healthy, "stuck_reason").await, None);
    }
}

/// The consumer continues. Once the saga's row is repaired, its command is sent again and the outcome returns.
#[tokio::test]
async fn outcome_for_a_corrupt_row_is_not_recorded() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let (saga_id, _) = fixture.saved(&engine).await;
    let command_id = fixture.text(saga_id, "command_id").await.unwrap();
    fixture.execute(BROKEN[1].0, saga_id).await;
    let done = outcome(saga_id, &command_id, "DONE");
    assert_eq!(
        engine.outcome(done.clone()).await.unwrap(),
        Delivery::Unrunnable
    );
    let repaired = "UPDATE sagas SET data = '{\"to\": \"Genoa\"}' WHERE id = $1";
    fixture.execute(repaired, saga_id).await;
    assert_eq!(engine.outcome(done).await.unwrap(), Delivery::Applied);
}

/// A saga's own code panics. The others are due after it, and are run in the same scan.
#[tokio::test]
async fn saga_that_panics_is_postponed_and_delays_no_other() {
    for scan in ["timers", "resume"] {
        let mut fixture = Fixture::new().await;
        let engine = fixture.engine("a");
        let running = run(&engine);
        let (faulty, _) = fixture.saved(&engine).await;
        let (healthy, _) = fixture.saved(&engine).await;
        let bug = format!("UPDATE sagas SET data = '{{\"to\": \"{BUG}\"}}' WHERE id = $1");
        fixture.execute(&bug, faulty).await;
        for (saga_id, ago) in [(faulty, "12 min"), (healthy, "6 min")] {
            let due = format!(
                "UPDATE sagas SET next_action_at = now() - interval '{ago}',
                        step_since = step_since - interval '1 min' WHERE id = $1"
            );
            fixture.execute(&due, saga_id).await;
        }
        let before = fixture.now().await;
        match scan {
            "timers" => assert_eq!(engine.fire_due_timers().await.unwrap(), 2),
            _ => assert_eq!(engine.resume_idle().await.unwrap(), 1),
        }
        assert_eq!(fixture.next_sent().await.command.saga_id, healthy);
        running.stop().await;
        let version = fixture.text(faulty, "version").await;
        assert_eq!(version.as_deref(), Some("1"));
        assert!(fixture.was_postponed_since(&before, faulty).await);
    }
}

/// A saga whose transition the database refuses, for example in a local step.
#[tokio::test]
async fn saga_that_the_database_refuses_is_postponed_alone() {
    let mut fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let running = run(&engine);
    let (faulty, _) = fixture.saved(&engine).await;
    let (healthy, _) = fixture.saved(&engine).await;
    for saga_id in [faulty, healthy] {
        fixture.time_passes(saga_id).await;
    }
    let refuses = format!(
        "ALTER TABLE sagas ADD CONSTRAINT sagas_refused CHECK (id <> '{faulty}' OR version = 1)"
    );
    sqlx::query(sqlx::AssertSqlSafe(refuses))
        .execute(fixture.pool())
        .await
        .unwrap();
    let before = fixture.now().await;
    assert_eq!(engine.fire_due_timers().await.unwrap(), 2);
    assert!(fixture.was_postponed_since(&before, faulty).await);
    assert_eq!(fixture.next_sent().await.command.saga_id, healthy);
    running.stop().await;
    fixture.assert_nothing_sent(&engine).await;
}

/// Other transactions have locked as many rows as fit on a page.
#[tokio::test]
async fn scan_continues_past_a_page_of_locked_rows() {
    let mut fixture = Fixture::new().await;
    let mut options = options("a");
    options.page = 1;
    let engine = fixture.engine_of(options);
    let running = run(&engine);
    let (locked, _) = fixture.saved(&engine).await;
    let (free, _) = fixture.saved(&engine).await;
    for saga_id in [locked, free] {
        fixture.time_passes(saga_id).await;
    }
    let other = fixture.locks(locked).await;
    assert_eq!(engine.fire_due_timers().await.unwrap(), 2);
    assert_eq!(fixture.next_sent().await.command.saga_id, free);
    other.rollback().await.unwrap();
    assert_eq!(engine.fire_due_timers().await.unwrap(), 1);
    assert_eq!(fixture.next_sent().await.command.saga_id, locked);
    running.stop().await;
}
