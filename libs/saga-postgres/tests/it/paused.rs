//! No timer moves a saga whose subject is paused.

use tercet_saga_postgres::{Action, Engine, Intervention};
use uuid::Uuid;

use crate::{
    support::{Fixture, definition, options},
    trip::{Command, Trip, outcome},
};

const PAUSE: &str = "INSERT INTO paused SELECT subject_id FROM sagas WHERE id = $1";
/// The timer is on time, because a late one starts the budget again.
const SPEND_BUDGET: &str = "UPDATE sagas SET next_action_at = now() - interval '1 ms',
        started_at = now() - interval '1 hour', step_since = now() - interval '1 hour' WHERE id = $1";

/// An engine, and a paused saga whose budget is spent.
async fn paused(fixture: &Fixture) -> (Engine, Uuid) {
    let create = sqlx::query("CREATE TABLE paused (id uuid)");
    create.execute(fixture.pool()).await.unwrap();
    let engine = Engine::builder(fixture.pool().clone(), options("a"))
        .saga(definition::<Trip>(), fixture.participants.clone())
        .paused_subjects("SELECT id FROM paused")
        .build();
    let saga_id = out_of_budget(fixture).await;
    fixture.execute(PAUSE, saga_id).await;
    (engine, saga_id)
}

async fn out_of_budget(fixture: &Fixture) -> Uuid {
    let (saga_id, _) = fixture.saved(&fixture.engine("dead")).await;
    fixture.execute(SPEND_BUDGET, saga_id).await;
    saga_id
}

/// Sends what the engine has queued, and returns it.
async fn drain(fixture: &mut Fixture, engine: &Engine) -> Vec<(Uuid, Command)> {
    engine.drain().await;
    std::iter::from_fn(|| fixture.sent.try_recv().ok())
        .map(|sent| (sent.command.saga_id, sent.command.command))
        .collect()
}

#[tokio::test]
async fn timer_gives_up_only_the_saga_that_is_not_paused() {
    let mut fixture = Fixture::new().await;
    let (engine, saga_id) = paused(&fixture).await;
    let other = out_of_budget(&fixture).await;
    engine.fire_due_timers().await.unwrap();
    let sent = drain(&mut fixture, &engine).await;
    assert_eq!(sent, [(other, Command::CancelHotel)]);
    assert_eq!(fixture.status(saga_id).await, "RUNNING");
}

#[tokio::test]
async fn orphaned_saga_is_not_resumed_while_it_is_paused() {
    let mut fixture = Fixture::new().await;
    let (engine, saga_id) = paused(&fixture).await;
    let other = out_of_budget(&fixture).await;
    fixture.is_overdue(saga_id).await;
    fixture.is_overdue(other).await;
    assert_eq!(engine.resume_idle().await.unwrap(), 1);
    let sent = drain(&mut fixture, &engine).await;
    assert_eq!(sent, [(other, Command::BookHotel)]);
    assert_eq!(fixture.status(saga_id).await, "RUNNING");
}

#[tokio::test]
async fn paused_saga_takes_a_retry_and_an_outcome() {
    let mut fixture = Fixture::new().await;
    let (engine, saga_id) = paused(&fixture).await;
    engine.fire_due_timers().await.unwrap();
    let retry = Intervention {
        saga_id,
        expected_version: 1,
        actor: "ann".to_owned(),
        reason: "the recovery plan".to_owned(),
        action: Action::Retry,
    };
    engine.intervene(retry).await.unwrap();
    let sent = drain(&mut fixture, &engine).await;
    assert_eq!(sent, [(saga_id, Command::BookHotel)]);

    let booked = outcome(saga_id, &format!("{saga_id}:book-hotel:forward"), "DONE");
    engine.outcome(booked).await.unwrap();
    let sent = drain(&mut fixture, &engine).await;
    assert_eq!(sent, [(saga_id, Command::BuyTicket)]);
}

#[tokio::test]
async fn budget_starts_again_when_the_pause_ends() {
    let mut fixture = Fixture::new().await;
    let (engine, saga_id) = paused(&fixture).await;
    engine.fire_due_timers().await.unwrap();
    let end = sqlx::query("DELETE FROM paused");
    end.execute(fixture.pool()).await.unwrap();
    fixture.time_passes(saga_id).await;
    engine.fire_due_timers().await.unwrap();
    let sent = drain(&mut fixture, &engine).await;
    assert_eq!(sent, [(saga_id, Command::BookHotel)]);
}
