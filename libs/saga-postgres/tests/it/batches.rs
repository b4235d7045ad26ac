//! Outcomes that arrive concurrently share a transaction.
//!
//! The tests' runtime has one thread: all concurrent outcomes wait before the first is delivered.

use std::sync::{Arc, Mutex};

use futures::future::join_all;
use sqlx::{Connection as _, PgConnection};
use tercet_saga::Saga;
use tercet_saga_postgres::{
    Ack, BoxError, Delivery, Engine, Error, LocalStep, NewSaga, OnCommit, OutcomeEvent, Outgoing,
    Participants, ReadError, SagaRef, SendError,
};
use tercet_testbed::eventually;
use tracing::Span;
use uuid::Uuid;

use crate::{
    support::{Fixture, TIMEOUT, definition, options, trip},
    trip::{BUG, Command, Data, FakeParticipants, Local, Reply, Trip, outcome},
    versions::SecondTrip,
};

/// `count` new sagas, and an outcome for each.
async fn outcomes(
    fixture: &Fixture,
    engine: &Engine<Trip, FakeParticipants>,
    count: usize,
) -> Vec<OutcomeEvent> {
    let mut outcomes = Vec::new();
    for _ in 0..count {
        let (saga_id, _) = fixture.saved(engine).await;
        let command_id = fixture.text(saga_id, "command_id").await.unwrap();
        outcomes.push(outcome(saga_id, &command_id, "DONE"));
    }
    outcomes
}

async fn count(fixture: &Fixture, sql: &'static str) -> i64 {
    let counted = sqlx::query_scalar(sql);
    counted.fetch_one(fixture.pool()).await.unwrap()
}

#[tokio::test]
async fn concurrent_outcomes_share_one_commit() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let outcomes = outcomes(&fixture, &engine, 20).await;
    let delivered = join_all(outcomes.into_iter().map(|it| engine.outcome(it))).await;
    assert!(
        delivered
            .iter()
            .all(|delivered| matches!(delivered, Ok(Delivery::Applied)))
    );
    let commits = "SELECT count(DISTINCT xmin::text) FROM inbox_messages";
    assert_eq!(count(&fixture, commits).await, 1);
    let moved = "SELECT count(*) FROM sagas WHERE step = 'buy-ticket'";
    assert_eq!(count(&fixture, moved).await, 20);
}

/// Each of these fails the transaction that it shares. Its caller gets the reason, and the others take
/// effect.
#[tokio::test]
async fn outcome_that_fails_does_not_affect_others_in_its_batch() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let mut all = outcomes(&fixture, &engine, 6).await;
    let bug = format!("UPDATE sagas SET data = '{{\"to\": \"{BUG}\"}}' WHERE id = $1");
    fixture.execute(&bug, all[0].saga_id).await;
    let unregistered = "UPDATE sagas SET definition_version = 9 WHERE id = $1";
    fixture.execute(unregistered, all[1].saga_id).await;
    all[2].saga_id = Uuid::now_v7();
    all[3].command_id = format!("{}:buy-ticket:forward", all[3].saga_id);

    let delivered = join_all(all.into_iter().map(|it| engine.outcome(it))).await;
    let [bug, unregistered, unknown, early, good @ ..] = delivered.as_slice() else {
        panic!("{delivered:?}")
    };
    assert!(matches!(bug, Err(Error::Aborted(_))), "{bug:?}");
    assert!(
        matches!(unregistered, Ok(Delivery::OtherSteps)),
        "{unregistered:?}"
    );
    assert!(matches!(unknown, Ok(Delivery::UnknownSaga)), "{unknown:?}");
    assert!(matches!(early, Ok(Delivery::Early)), "{early:?}");
    assert!(
        good.iter()
            .all(|delivered| matches!(delivered, Ok(Delivery::Applied)))
    );
    let rows = "SELECT count(*) FROM inbox_messages";
    assert_eq!(
        count(&fixture, rows).await,
        2,
        "only for those that took effect"
    );
}

#[tokio::test]
async fn outcome_of_a_locked_saga_does_not_delay_others() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let mut both = outcomes(&fixture, &engine, 2).await;
    let other = fixture.locks(both[0].saga_id).await;
    let (free, held) = (both.remove(1), both.remove(0));
    let waits = tokio::spawn({
        let engine = engine.clone();
        async move { engine.outcome(held).await.unwrap() }
    });
    assert_eq!(engine.outcome(free).await.unwrap(), Delivery::Applied);
    assert!(!waits.is_finished());
    other.rollback().await.unwrap();
    assert_eq!(waits.await.unwrap(), Delivery::Applied);
}

/// Two processes have the same messages in opposite order, as after a rebalance.
#[tokio::test]
#[ignore = "slow: make test-all"]
async fn batches_over_the_same_sagas_do_not_deadlock() {
    const ROUNDS: usize = 10;
    const SAGAS: usize = 30;
    let fixture = Fixture::new().await;
    let (one, two) = (fixture.engine("a"), fixture.engine("b"));
    for _ in 0..ROUNDS {
        let forward = outcomes(&fixture, &one, SAGAS).await;
        let backward: Vec<OutcomeEvent> = forward.iter().rev().cloned().collect();
        let (first, second) = tokio::join!(
            join_all(forward.into_iter().map(|it| one.outcome(it))),
            join_all(backward.into_iter().map(|it| two.outcome(it))),
        );
        let delivered: Vec<Delivery> = first
            .into_iter()
            .chain(second)
            .map(Result::unwrap)
            .collect();
        let applied = delivered
            .iter()
            .filter(|delivered| **delivered == Delivery::Applied)
            .count();
        let duplicates = delivered
            .iter()
            .filter(|delivered| **delivered == Delivery::Duplicate)
            .count();
        assert_eq!((applied, duplicates), (SAGAS, SAGAS));
    }
    // Each session reports its deadlocks when it ends.
    fixture.pool().close().await;
    let mut last = PgConnection::connect(fixture.database.url()).await.unwrap();
    let deadlocks: i64 = eventually("the others have ended", TIMEOUT, async || {
        let sql = "SELECT deadlocks FROM pg_stat_database WHERE datname = current_database()
                      AND NOT EXISTS (SELECT FROM pg_stat_activity AS other
                                       WHERE other.datname = current_database()
                                         AND backend_type = 'client backend'
                                         AND pid <> pg_backend_pid())";
        let found = sqlx::query_scalar(sql).fetch_optional(&mut last).await;
        found.unwrap()
    })
    .await;
    assert_eq!(deadlocks, 0);
}

/// Starts `count` sagas with one statement, and returns an outcome for the first command of each.
async fn start_all<S: Saga<Data = Data>>(
    fixture: &Fixture,
    engine: &Engine,
    count: usize,
    says: &str,
) -> Vec<OutcomeEvent> {
    let new = |_| NewSaga {
        saga: trip(),
        data: Data {
            to: "Genoa".to_owned(),
        },
        span: Span::none(),
    };
    let sagas: Vec<NewSaga<Data>> = (0..count).map(new).collect();
    let ids: Vec<Uuid> = sagas.iter().map(|it| it.saga.saga_id).collect();
    let mut tx = fixture.pool().begin().await.unwrap();
    let started = engine.start_all::<S>(&mut tx, sagas).await.unwrap();
    assert_eq!(started.len(), count);
    tx.commit().await.unwrap();
    let first = |id| outcome(id, &format!("{id}:book-hotel:forward"), says);
    ids.into_iter().map(first).collect()
}

fn two_kinds(fixture: &Fixture) -> Engine {
    Engine::builder(fixture.pool().clone(), options("a"))
        .saga(definition::<Trip>(), fixture.participants.clone())
        .saga(definition::<SecondTrip>(), fixture.participants.clone())
        .build()
}

#[tokio::test]
async fn each_outcome_of_a_batch_gets_what_it_would_get_alone() {
    let fixture = Fixture::new().await;
    let engine = two_kinds(&fixture);
    for has_unknown_saga in [false, true] {
        let mut all = start_all::<Trip>(&fixture, &engine, 4, "DONE").await;
        all.extend(start_all::<SecondTrip>(&fixture, &engine, 2, "REFUSED").await);
        let duplicate = engine.outcome(all[0].clone()).await;
        assert_eq!(duplicate.unwrap(), Delivery::Applied);
        // Another event for a command that is no longer outstanding.
        let first = engine.outcome(all[1].clone()).await;
        assert_eq!(first.unwrap(), Delivery::Applied);
        all[1].event_id = Uuid::now_v7();
        let mut expected = vec![Delivery::Applied; all.len()];
        expected[0] = Delivery::Duplicate;
        expected[1] = Delivery::Late;
        if has_unknown_saga {
            all.push(outcome(Uuid::now_v7(), "x", "DONE"));
            expected.push(Delivery::UnknownSaga);
        }
        let sagas: Vec<Uuid> = all.iter().map(|it| it.saga_id).collect();
        let delivered = join_all(all.into_iter().map(|it| engine.outcome(it))).await;
        let delivered: Vec<Delivery> = delivered.into_iter().map(Result::unwrap).collect();
        assert_eq!(delivered, expected);
        for going_on in &sagas[..4] {
            let step = fixture.text(*going_on, "step").await;
            assert_eq!(step.as_deref(), Some("buy-ticket"));
        }
        for refused in &sagas[4..6] {
            assert_eq!(fixture.status(*refused).await, "COMPENSATED");
            let log = fixture.log(*refused).await;
            assert_eq!(log.first().unwrap(), "SAGA_STARTED");
            assert_eq!(log.last().unwrap(), "COMPENSATED");
        }
    }
    assert_eq!(
        fixture.notes().await.len(),
        4,
        "one for each that was refused"
    );
}

/// The connection is lost in the middle of a batch, as in a crash: nothing of it took effect, and each outcome
/// is applied once afterwards.
#[tokio::test]
async fn batch_that_loses_its_connection_is_applied_once() {
    let fixture = Fixture::new().await;
    let engine = two_kinds(&fixture);
    let all = start_all::<Trip>(&fixture, &engine, 5, "REFUSED").await;
    let in_progress = fixture.participants.pause_next_local_step();
    let delivering = join_all(all.iter().map(|it| engine.outcome(it.clone())));
    let terminate = async {
        in_progress.wait().await;
        let ended = "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
                      WHERE datname = current_database() AND state = 'idle in transaction'";
        assert_eq!(count(&fixture, ended).await, 1, "they share a transaction");
        in_progress.wait().await;
    };
    let (delivered, ()) = tokio::join!(delivering, terminate);
    for delivery in delivered {
        assert_eq!(delivery.unwrap(), Delivery::Applied);
    }
    assert_eq!(fixture.notes().await.len(), 5);
    for refused in all {
        assert_eq!(fixture.status(refused.saga_id).await, "COMPENSATED");
        let again = engine.outcome(refused).await;
        assert_eq!(again.unwrap(), Delivery::Duplicate);
    }
}

/// Participants that run the local steps of a batch together.
#[derive(Clone)]
struct Together {
    participants: FakeParticipants,
    /// The size of each committed batch.
    batches: Arc<Mutex<Vec<usize>>>,
}

impl Participants<Trip> for Together {
    async fn send(&self, command: Outgoing<Command>) -> Result<Ack, SendError> {
        Participants::<Trip>::send(&self.participants, command).await
    }

    fn read(&self, outcome: &OutcomeEvent, data: &Data) -> Result<Reply, ReadError> {
        Participants::<Trip>::read(&self.participants, outcome, data)
    }

    async fn run_local(
        &self,
        _: &mut PgConnection,
        _: &SagaRef,
        _: &Data,
        _: Local,
    ) -> Result<(), BoxError> {
        Err("never called by the engine".into())
    }

    async fn run_local_all(
        &self,
        _: &mut PgConnection,
        steps: Vec<LocalStep<'_, Trip>>,
    ) -> Result<OnCommit, BoxError> {
        assert!(steps.iter().all(|step| step.local == Local::GiveUp));
        let (batches, count) = (Arc::clone(&self.batches), steps.len());
        Ok(OnCommit::new(move || batches.lock().unwrap().push(count)))
    }
}

fn engine_of_together(fixture: &Fixture) -> (Together, Engine) {
    let together = Together {
        participants: fixture.participants.clone(),
        batches: Arc::default(),
    };
    let engine = Engine::builder(fixture.pool().clone(), options("a"))
        .saga(definition::<Trip>(), together.clone())
        .build();
    (together, engine)
}

#[tokio::test]
async fn local_steps_of_a_batch_run_together() {
    let fixture = Fixture::new().await;
    let (together, engine) = engine_of_together(&fixture);
    let all = start_all::<Trip>(&fixture, &engine, 6, "REFUSED").await;
    let delivered = join_all(all.into_iter().map(|it| engine.outcome(it))).await;
    assert!(
        delivered
            .iter()
            .all(|it| matches!(it, Ok(Delivery::Applied)))
    );
    assert_eq!(*together.batches.lock().unwrap(), [6]);
}

#[tokio::test]
async fn nothing_follows_local_steps_whose_commit_fails() {
    let fixture = Fixture::new().await;
    let (together, engine) = engine_of_together(&fixture);
    let all = start_all::<Trip>(&fixture, &engine, 2, "REFUSED").await;
    let fail = "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'on purpose'; END $$;
                CREATE CONSTRAINT TRIGGER fail AFTER UPDATE ON sagas DEFERRABLE INITIALLY DEFERRED
                    FOR EACH ROW EXECUTE FUNCTION fail()";
    sqlx::raw_sql(fail).execute(fixture.pool()).await.unwrap();
    let delivered = join_all(all.into_iter().map(|it| engine.outcome(it))).await;
    assert!(delivered.iter().all(Result::is_err));
    assert!(together.batches.lock().unwrap().is_empty());
}

#[tokio::test]
async fn starting_sagas_names_the_subject_that_has_one() {
    let fixture = Fixture::new().await;
    let engine = two_kinds(&fixture);
    let new = |saga: SagaRef| NewSaga {
        saga,
        data: Data {
            to: "Genoa".to_owned(),
        },
        span: Span::none(),
    };
    let busy = trip();
    let mut conn = fixture.pool().acquire().await.unwrap();
    let first = vec![new(busy.clone())];
    engine.start_all::<Trip>(&mut conn, first).await.unwrap();
    let second = SagaRef {
        subject_id: busy.subject_id,
        ..trip()
    };
    let sagas = [trip(), second, trip()].map(new).to_vec();
    let refused = engine.start_all::<Trip>(&mut conn, sagas).await;
    assert!(
        matches!(refused, Err(Error::SubjectBusy { subject_id }) if subject_id == busy.subject_id)
    );
    assert_eq!(count(&fixture, "SELECT count(*) FROM sagas").await, 1);
}
