//! One engine runs several kinds of sagas, and several versions of one.

use futures::future::join_all;
use tercet_saga::{Definition, Failure, Saga, Step, Timing};
use tercet_saga_postgres::{
    Action, Delivery, Engine, Error, FollowUp, Intervention, NewSaga, SagaRef,
};
use tokio_util::sync::CancellationToken;
use tracing::Span;
use uuid::Uuid;

use crate::{
    support::{Fixture, TIMEOUT, definition, options, trip},
    trip::{Command, Data, Local, Reply, Trip, outcome},
};

/// Another kind of saga, with the commands of a trip.
macro_rules! saga {
    ($name:ident, $kind:literal, version $version:literal, $steps:expr) => {
        struct $name;

        impl Saga for $name {
            const NAME: &'static str = $kind;
            const VERSION: u32 = $version;
            type Data = Data;
            type Command = Command;
            type Local = Local;
            type Reply = Reply;

            fn steps() -> Vec<Step<Self>> {
                $steps
            }
        }
    };
}

saga!(TripWithoutTicket, "book-a-trip", version 2, vec![
    Step::compensatable("book-hotel", |_| Command::BookHotel).undo(|_| Command::CancelHotel),
    Step::retriable_local("close-trip", |_| Local::Close),
]);
saga!(Journey, "journey", version 1, vec![
    Step::compensatable("buy-ticket", |_| Command::BuyTicket).undo(|_| Command::CancelHotel),
    Step::retriable_local("close-trip", |_| Local::GiveUp),
]);
saga!(NotRegistered, "other", version 1, vec![Step::pivot("x", |_| Command::BuyTicket)]);

fn engine(fixture: &Fixture) -> Engine {
    Engine::builder(fixture.pool().clone(), options("a"))
        .saga(definition::<Trip>(), fixture.participants.clone())
        .saga(
            definition::<TripWithoutTicket>(),
            fixture.participants.clone(),
        )
        .saga(definition::<Journey>(), fixture.participants.clone())
        .build()
}

async fn start<S: Saga<Data = Data>>(fixture: &Fixture, engine: &Engine) -> (SagaRef, FollowUp) {
    let mut conn = fixture.pool().acquire().await.unwrap();
    let (saga, to) = (trip(), "Genoa".to_owned());
    let started = engine.start::<S>(&mut conn, saga.clone(), Data { to });
    (saga, started.await.unwrap())
}

/// A saga of each registered definition, in the order of registration.
async fn start_all(fixture: &Fixture, engine: &Engine) -> [(Uuid, FollowUp); 3] {
    [
        start::<Trip>(fixture, engine).await,
        start::<TripWithoutTicket>(fixture, engine).await,
        start::<Journey>(fixture, engine).await,
    ]
    .map(|(saga, follow_up)| (saga.saga_id, follow_up))
}

impl Fixture {
    async fn done(&self, saga_id: Uuid) -> tercet_saga_postgres::OutcomeEvent {
        let command_id = self.text(saga_id, "command_id").await.unwrap();
        outcome(saga_id, &command_id, "DONE")
    }
}

#[tokio::test]
async fn one_engine_runs_every_registered_kind_and_version() {
    let mut fixture = Fixture::new().await;
    let engine = engine(&fixture);
    engine.register().await.unwrap();
    let shutdown = CancellationToken::new();
    let running = tokio::spawn({
        let (engine, until) = (engine.clone(), shutdown.clone());
        async move { engine.run(until).await }
    });
    let mut sagas = Vec::new();
    for (saga_id, follow_up) in start_all(&fixture, &engine).await {
        engine.follow_up(follow_up);
        assert_eq!(fixture.next_sent().await.command.saga_id, saga_id);
        sagas.push(saga_id);
    }
    let mut outcomes = Vec::new();
    for saga_id in &sagas {
        outcomes.push(fixture.done(*saga_id).await);
    }
    let deliveries = join_all(outcomes.into_iter().map(|it| engine.outcome(it))).await;
    assert!(
        deliveries
            .iter()
            .all(|it| matches!(it, Ok(Delivery::Applied)))
    );
    // Outcomes that wait together share a transaction, also for sagas of different kinds.
    let commits: i64 = sqlx::query_scalar("SELECT count(DISTINCT xmin::text) FROM inbox_messages")
        .fetch_one(fixture.pool())
        .await
        .unwrap();
    assert_eq!(commits, 1);

    assert_eq!(fixture.text(sagas[0], "step").await.unwrap(), "buy-ticket");
    assert_eq!(fixture.status(sagas[1]).await, "COMPLETED");
    assert_eq!(fixture.status(sagas[2]).await, "COMPLETED");
    let mut notes = fixture.notes().await;
    notes.sort();
    assert_eq!(notes, ["compensated", "to Genoa"]);
    shutdown.cancel();
    let stopped = tokio::time::timeout(TIMEOUT, running).await.unwrap();
    stopped.unwrap().unwrap();
}

#[tokio::test]
async fn timers_and_orphaned_sagas_of_all_kinds_are_found() {
    let mut fixture = Fixture::new().await;
    let engine = engine(&fixture);
    let sagas = start_all(&fixture, &engine)
        .await
        .map(|(saga_id, _)| saga_id);
    for saga_id in sagas {
        fixture.time_passes(saga_id).await;
    }
    assert_eq!(engine.fire_due_timers().await.unwrap(), 3);
    for saga_id in sagas {
        fixture.is_overdue(saga_id).await;
    }
    assert_eq!(engine.resume_idle().await.unwrap(), 3);
    engine.drain().await;
    for epoch in [1, 1, 1, 2, 2, 2] {
        assert_eq!(fixture.next_sent().await.command.epoch, epoch);
    }
}

#[tokio::test]
async fn cancel_and_intervene_find_the_kind_by_the_row() {
    let fixture = Fixture::new().await;
    let engine = engine(&fixture);
    let because = || Failure::new("CUSTOMER", "the customer changed their mind");
    for (saga_id, _) in start_all(&fixture, &engine).await {
        let intervention = Intervention {
            saga_id,
            expected_version: 1,
            actor: "ann".to_owned(),
            reason: "the hotel called".to_owned(),
            action: Action::Retry,
        };
        engine.intervene(intervention).await.unwrap();
        let mut conn = fixture.pool().acquire().await.unwrap();
        let cancelled = engine.cancel(&mut conn, saga_id, because()).await.unwrap();
        engine.follow_up(cancelled.1);
        assert_eq!(fixture.status(saga_id).await, "COMPENSATING");
    }
}

#[tokio::test]
async fn kind_that_is_not_registered_cannot_start_and_is_left_to_other_engines() {
    let fixture = Fixture::new().await;
    let engine = engine(&fixture);
    let mut conn = fixture.pool().acquire().await.unwrap();
    let (saga, to) = (trip(), "Genoa".to_owned());
    let refused = engine.start::<NotRegistered>(&mut conn, saga, Data { to });
    let refused = refused.await.unwrap_err();
    assert!(matches!(refused, Error::NotRegistered { kind: "other" }));

    let other: Engine<NotRegistered, _> = fixture.engine_for(options("b"));
    let (saga_id, _) = fixture.saved(&other).await;
    fixture.is_overdue(saga_id).await;
    assert_eq!(engine.fire_due_timers().await.unwrap(), 0);
    assert_eq!(engine.resume_idle().await.unwrap(), 0);
    assert_eq!(fixture.text(saga_id, "stuck_reason").await, None);
    let done = fixture.done(saga_id).await;
    let delivery = engine.outcome(done.clone()).await.unwrap();
    assert_eq!(delivery, Delivery::OtherSteps);
    assert_eq!(other.outcome(done).await.unwrap(), Delivery::Applied);
}

/// One type with three kinds: the destination chooses the steps.
struct Outing;

impl Saga for Outing {
    const NAME: &'static str = "overnight-trip";
    type Data = Data;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("book-hotel", |_| Command::BookHotel)
                .undo(|_| Command::CancelHotel),
            Step::pivot("buy-ticket", |_| Command::BuyTicket),
        ]
    }

    fn kind_of(data: &Data) -> &'static str {
        match data.to.as_str() {
            "Pisa" => "day-trip",
            "Malta" => "cruise",
            _ => Self::NAME,
        }
    }

    fn steps_of(kind: &str, _version: u32) -> Vec<Step<Self>> {
        match kind {
            "day-trip" => vec![Step::pivot("buy-ticket", |_| Command::BuyTicket)],
            _ => Self::steps(),
        }
    }
}

/// It has no definition for a cruise.
fn engine_for_outings(fixture: &Fixture) -> Engine {
    let of_kind = |kind| Definition::<Outing>::of_kind(kind, 1, Timing::default()).unwrap();
    Engine::builder(fixture.pool().clone(), options("a"))
        .saga(of_kind("overnight-trip"), fixture.participants.clone())
        .saga(of_kind("day-trip"), fixture.participants.clone())
        .build()
}

fn outing(to: &str) -> NewSaga<Data> {
    NewSaga {
        saga: trip(),
        data: Data { to: to.to_owned() },
        span: Span::none(),
    }
}

#[tokio::test]
async fn sagas_of_two_kinds_start_together_and_run_their_own_steps() {
    let mut fixture = Fixture::new().await;
    let engine = engine_for_outings(&fixture);
    engine.register().await.unwrap();
    let outings = vec![outing("Pisa"), outing("Genoa")];
    let day = outings[0].saga.saga_id;
    let overnight = outings[1].saga.saga_id;
    let mut tx = fixture.pool().begin().await.unwrap();
    let follow_ups = engine.start_all::<Outing>(&mut tx, outings).await.unwrap();
    tx.commit().await.unwrap();
    for follow_up in follow_ups {
        engine.follow_up(follow_up);
    }
    engine.drain().await;

    for (saga_id, kind, first_command, status_after_it) in [
        (day, "day-trip", Command::BuyTicket, "COMPLETED"),
        (overnight, "overnight-trip", Command::BookHotel, "RUNNING"),
    ] {
        assert_eq!(fixture.text(saga_id, "kind").await.unwrap(), kind);
        let sent = fixture.next_sent().await.command;
        assert_eq!((sent.saga_id, sent.command), (saga_id, first_command));
        let done = fixture.done(saga_id).await;
        assert_eq!(engine.outcome(done).await.unwrap(), Delivery::Applied);
        assert_eq!(fixture.status(saga_id).await, status_after_it);
    }
    assert_eq!(fixture.text(overnight, "step").await.unwrap(), "buy-ticket");
}

#[tokio::test]
async fn unregistered_kind_of_a_registered_type_is_refused_by_name() {
    let fixture = Fixture::new().await;
    let engine = engine_for_outings(&fixture);
    let mut conn = fixture.pool().acquire().await.unwrap();
    let outings = vec![outing("Pisa"), outing("Malta")];
    let refused = engine.start_all::<Outing>(&mut conn, outings).await;
    assert!(matches!(
        refused,
        Err(Error::NotRegistered { kind: "cruise" })
    ));
}
