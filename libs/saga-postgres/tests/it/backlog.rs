//! Many sagas at once: batches of timers and answers, parking, admission.

use tercet_saga::Direction;
use tercet_saga_postgres::{AdmissionLimits, Engine, NewSaga, Overloaded, SendError};
use tercet_testbed::eventually;
use tracing::Span;
use uuid::Uuid;

use crate::{
    support::{Fixture, TIMEOUT, options, run, trip},
    trip::{Answer, Data, FakeParticipants, Trip, outcome},
};

const OVERDUE: &str = "UPDATE sagas SET next_action_at = now() - interval '10 min',
                              step_since = step_since - interval '1 min'";
const TRANSACTIONS: &str = "SELECT count(DISTINCT xmin::text) FROM sagas WHERE version > 1";
const PARKED: &str = "SELECT count(*) FROM sagas WHERE wait = 'CANNOT_CONNECT'
                         AND next_action_at > updated_at + interval '2 s'";

/// Starts sagas in one transaction. Their first commands are queued if `send`.
async fn start(
    fixture: &Fixture,
    engine: &Engine<Trip, FakeParticipants>,
    count: usize,
    send: bool,
) -> Vec<Uuid> {
    let new = |_| NewSaga {
        saga: trip(),
        data: Data {
            to: "Genoa".to_owned(),
        },
        span: Span::none(),
    };
    let sagas: Vec<_> = (0..count).map(new).collect();
    let ids = sagas.iter().map(|it| it.saga.saga_id).collect();
    let mut tx = fixture.pool().begin().await.unwrap();
    let started = engine.start_all(&mut tx, sagas).await.unwrap();
    tx.commit().await.unwrap();
    for follow_up in started.into_iter().filter(|_| send) {
        engine.follow_up(follow_up);
    }
    ids
}

async fn count(fixture: &Fixture, sql: &'static str) -> i64 {
    let counted = sqlx::query_scalar(sql);
    counted.fetch_one(fixture.pool()).await.unwrap()
}

async fn count_becomes(fixture: &Fixture, sql: &'static str, expected: i64) {
    let is_there = async || (count(fixture, sql).await == expected).then_some(());
    eventually(sql, TIMEOUT, is_there).await;
}

fn fail_to_connect(fixture: &Fixture, sends: usize) {
    for _ in 0..sends {
        let refused = Answer::Fails(SendError::CannotConnect("refused".to_owned()));
        (fixture.participants).script_answer("book-hotel", Direction::Forward, refused);
    }
}

#[tokio::test]
async fn a_page_of_timers_or_of_orphaned_sagas_shares_a_transaction() {
    for scan in ["timers", "resume"] {
        let fixture = Fixture::new().await;
        let engine = fixture.engine("a");
        start(&fixture, &engine, 450, false).await;
        sqlx::query(OVERDUE).execute(fixture.pool()).await.unwrap();
        let ran = match scan {
            "timers" => engine.fire_due_timers().await,
            _ => engine.resume_idle().await,
        };
        assert_eq!(ran.unwrap(), 450, "{scan}");
        assert_eq!(count(&fixture, TRANSACTIONS).await, 3, "{scan}");
    }
}

#[tokio::test]
async fn answers_that_wait_for_a_transaction_share_the_next_one() {
    let mut fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    fail_to_connect(&fixture, 100);
    start(&fixture, &engine, 100, true).await;
    let running = run(&engine);
    for _ in 0..100 {
        fixture.next_sent().await;
    }
    running.stop().await;
    let saved = "SELECT count(*) FROM sagas WHERE wait = 'CANNOT_CONNECT'";
    assert_eq!(count(&fixture, saved).await, 100);
    assert!(count(&fixture, TRANSACTIONS).await < 100);
}

#[tokio::test]
async fn sagas_are_parked_during_an_outage_and_woken_by_any_engine() {
    let fixture = Fixture::new().await;
    let first = fixture.engine("a");
    let running = run(&first);
    // More than a hundred failures in a second are needed.
    let parked = eventually("sagas are parked", TIMEOUT, async || {
        fail_to_connect(&fixture, 500);
        start(&fixture, &first, 500, true).await;
        let unsent = "SELECT count(*) FROM sagas WHERE wait = 'SENT'";
        count_becomes(&fixture, unsent, 0).await;
        Some(count(&fixture, PARKED).await).filter(|it| *it > 0)
    });
    parked.await;
    running.stop().await;
    let past_deadline =
        "SELECT count(*) FROM sagas WHERE next_action_at > step_since + interval '5 min'";
    assert_eq!(count(&fixture, past_deadline).await, 0);

    fixture.engine("b").fire_due_timers().await.unwrap();
    assert_eq!(count(&fixture, PARKED).await, 0);
}

#[tokio::test]
async fn later_step_is_sent_before_the_first_steps_of_newer_sagas() {
    let mut fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let begun = start(&fixture, &engine, 1, false).await[0];
    start(&fixture, &engine, 3, true).await;
    let booked = outcome(begun, &format!("{begun}:book-hotel:forward"), "DONE");
    engine.outcome(booked).await.unwrap();
    engine.drain().await;
    assert_eq!(fixture.next_sent().await.command.step, "buy-ticket");
}

#[tokio::test]
async fn admission_counts_sagas_until_they_finish_at_any_engine() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let permits: Vec<_> = std::iter::from_fn(|| engine.admit().ok()).collect();
    assert_eq!(permits.len(), 256);
    drop(permits);

    let mut limits = AdmissionLimits::default();
    limits.backlog_max = 2;
    engine.set_admission_limits(limits);
    let sagas = start(&fixture, &engine, 2, true).await;
    let running = run(&engine);
    let refused = engine.admit().unwrap_err();
    assert_eq!(refused, Overloaded::Backlog { waiting: 2 });

    let other = fixture.engine_of(options("b"));
    let sold_out = outcome(
        sagas[0],
        &format!("{}:book-hotel:forward", sagas[0]),
        "REFUSED",
    );
    other.outcome(sold_out).await.unwrap();
    let admitted = eventually("there is room", TIMEOUT, async || engine.admit().ok());
    let _permit = admitted.await;
    running.stop().await;
}
