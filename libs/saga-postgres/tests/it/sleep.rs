//! Sagas that wait for a person.

use std::{convert::Infallible, time::Duration};

use tercet_saga::{Notice, Saga, Step, Verdict};
use tercet_saga_postgres::{
    AdmissionLimits, Engine, Outgoing, SagaRef, SendError, participants_fn,
};
use tercet_testbed::eventually;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use crate::support::{Fixture, TIMEOUT, definition, options};

/// Its data says whether it needs an approval.
struct Expense;

impl Saga for Expense {
    const NAME: &str = "expense";
    type Data = bool;
    type Command = bool;
    type Local = Infallible;
    type Reply = Verdict;

    fn steps() -> Vec<Step<Self>> {
        let approve = Step::compensatable("approve", |waits| *waits).nothing_to_undo();
        vec![approve.may_wait(Duration::from_hours(24))]
    }
}

async fn approver(sent: Outgoing<bool>) -> Result<Verdict, SendError> {
    Ok(if sent.command {
        Verdict::Info(Notice::Waiting("APPROVAL".to_owned()))
    } else {
        Verdict::Succeeded
    })
}

fn engine(fixture: &Fixture, backlog_max: usize) -> Engine {
    let builder = Engine::builder(fixture.pool().clone(), options("a"));
    let builder = builder.saga(definition::<Expense>(), participants_fn(approver));
    let (engine, mut limits) = (builder.build(), AdmissionLimits::default());
    limits.backlog_max = backlog_max;
    engine.set_admission_limits(limits);
    engine
}

async fn start(fixture: &Fixture, engine: &Engine, waits: bool) -> Uuid {
    let (_permit, saga) = (engine.admit().unwrap(), SagaRef::new(Uuid::now_v7()));
    let mut conn = fixture.pool().acquire().await.unwrap();
    let started = engine.start::<Expense>(&mut conn, saga.clone(), waits);
    engine.follow_up(started.await.unwrap());
    engine.drain().await;
    saga.saga_id
}

#[tokio::test]
async fn sleeping_sagas_take_no_permit_from_new_ones() {
    let fixture = Fixture::new().await;
    let engine = engine(&fixture, 1);
    for _ in 0..3 {
        let saga_id = start(&fixture, &engine, true).await;
        assert_eq!(fixture.text(saga_id, "wait").await.unwrap(), "ASLEEP");
        let sleeps = "(next_action_at = step_since + interval '24 h' AND stuck_reason IS NULL)";
        assert_eq!(fixture.text(saga_id, sleeps).await.unwrap(), "true");
    }
    let other = start(&fixture, &engine, false).await;
    assert_eq!(fixture.status(other).await, "COMPLETED");
}

#[tokio::test]
async fn backlog_of_another_engine_counts_without_its_sleeping_sagas() {
    let fixture = Fixture::new().await;
    let first = engine(&fixture, 10);
    for _ in 0..3 {
        start(&fixture, &first, true).await;
    }
    let mut conn = fixture.pool().acquire().await.unwrap();
    let unsent = first.start::<Expense>(&mut conn, SagaRef::new(Uuid::now_v7()), false);
    drop(unsent.await.unwrap());

    let (second, stop) = (engine(&fixture, 1), CancellationToken::new());
    let refusal = async {
        let _stop = stop.clone().drop_guard();
        eventually("it has counted", TIMEOUT, async || second.admit().err()).await
    };
    let (ran, refusal) = tokio::join!(second.run(stop.clone()), refusal);
    ran.unwrap();
    assert_eq!(
        refusal,
        tercet_saga_postgres::Overloaded::Backlog { waiting: 1 }
    );
}

#[tokio::test]
async fn sleeping_saga_is_given_up_at_its_limit() {
    let fixture = Fixture::new().await;
    let engine = engine(&fixture, 1);
    let saga_id = start(&fixture, &engine, true).await;
    let day_passes = "UPDATE sagas SET step_since = step_since - interval '24 h',
                             next_action_at = next_action_at - interval '24 h' WHERE id = $1";
    fixture.execute(day_passes, saga_id).await;
    assert_eq!(engine.fire_due_timers().await.unwrap(), 1);
    assert_eq!(fixture.status(saga_id).await, "RUNNING");

    // The participant repeats its notice, which counts only once, and so leaves the end to the timer.
    engine.drain().await;
    fixture.time_passes(saga_id).await;
    engine.fire_due_timers().await.unwrap();
    assert_eq!(fixture.status(saga_id).await, "COMPENSATED");
}
