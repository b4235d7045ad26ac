//! A saga finishes by the steps that it started with, also if another program runs it.

use std::time::Duration;

use tercet_saga::{Saga, Step};
use tercet_saga_postgres::{Delivery, Engine, Error, OtherVersion, UNKNOWN_DEFINITION};
use tercet_testbed::eventually;

use crate::{
    support::{Fixture, TIMEOUT, definition, options, run, trip},
    trip::{Command, Data, FakeParticipants, Local, Reply, Trip, outcome},
};

/// A saga with the types of [`Trip`], and other steps.
macro_rules! other_trip {
    ($name:ident, version $version:literal, $steps:expr) => {
        pub(crate) struct $name;

        impl Saga for $name {
            const NAME: &'static str = Trip::NAME;
            const VERSION: u32 = $version;
            type Data = Data;
            type Command = Command;
            type Local = Local;
            type Reply = Reply;

            fn steps() -> Vec<Step<Self>> {
                $steps
            }

            fn compensated(data: &Data, failure: &tercet_saga::Failure) -> Option<Local> {
                Trip::compensated(data, failure)
            }
        }
    };
}

// Tickets are on telephones now, and no longer sent.
other_trip!(SecondTrip, version 2, vec![
    Step::compensatable("book-hotel", |_| Command::BookHotel).undo(|_| Command::CancelHotel),
    Step::pivot("buy-ticket", |_| Command::BuyTicket),
    Step::retriable_local("close-trip", |_| Local::Close),
]);

// Changed steps, but the version was not raised.
other_trip!(ChangedTrip, version 1, vec![
    Step::pivot("buy-ticket", |_| Command::BuyTicket),
    Step::retriable_local("close-trip", |_| Local::Close),
]);

/// A new program runs both versions: running sagas keep to the steps that they started with.
#[tokio::test]
async fn saga_finishes_by_the_steps_it_started_with() {
    let fixture = Fixture::new().await;
    let before = fixture.engine("before");
    before.register().await.unwrap();
    let (old_trip, _) = fixture.saved(&before).await;
    drop(before);

    let participants = || fixture.participants.clone();
    let engine = Engine::builder(fixture.pool().clone(), options("after"))
        .saga(definition::<SecondTrip>(), participants())
        .saga(
            definition::<Trip>(),
            OtherVersion::<SecondTrip, _>::new(participants()),
        )
        .build();
    engine.register().await.unwrap();
    let mut conn = fixture.pool().acquire().await.unwrap();
    let (saga, to) = (trip(), "Genoa".to_owned());
    let new_trip = saga.saga_id;
    let started = engine.start::<SecondTrip>(&mut conn, saga, Data { to });
    drop(started.await.unwrap());

    for step in ["book-hotel", "buy-ticket"] {
        for saga_id in [old_trip, new_trip] {
            let done = outcome(saga_id, &format!("{saga_id}:{step}:forward"), "DONE");
            assert_eq!(engine.outcome(done).await.unwrap(), Delivery::Applied);
        }
    }
    assert_eq!(fixture.status(new_trip).await, "COMPLETED");
    assert_eq!(fixture.text(old_trip, "step").await.unwrap(), "send-ticket");
    let sent = outcome(old_trip, &format!("{old_trip}:send-ticket:forward"), "DONE");
    assert_eq!(engine.outcome(sent).await.unwrap(), Delivery::Applied);
    assert_eq!(fixture.status(old_trip).await, "COMPLETED");
}

#[tokio::test]
async fn changed_steps_under_the_same_version_are_refused() {
    let fixture = Fixture::new().await;
    for _ in 0..2 {
        fixture.engine("a").register().await.unwrap();
    }
    let changed: Engine<ChangedTrip, FakeParticipants> = fixture.engine_for(options("changed"));
    let refused = changed.register().await.unwrap_err();
    assert!(matches!(&refused, Error::StepsChanged { version: 1, .. }));
    assert!(refused.to_string().contains("raise the version"));
}

/// The new program does not have the steps of the old one. The saga is flagged once, and continues as soon as
/// a program has its steps.
#[tokio::test]
async fn saga_with_unknown_steps_is_quarantined_until_a_program_has_them() {
    let mut fixture = Fixture::new().await;
    let (lost, _) = fixture.saved(&fixture.engine("gone")).await;
    let new: Engine<SecondTrip, FakeParticipants> = fixture.engine_for(options("new"));
    let running = run(&new);
    let (healthy, _) = fixture.saved(&new).await;
    for trip in [lost, healthy] {
        fixture.is_overdue(trip).await;
    }
    assert_eq!(new.resume_idle().await.unwrap(), 1);
    assert_eq!(new.resume_idle().await.unwrap(), 0);
    assert_eq!(fixture.next_sent().await.command.saga_id, healthy);
    let reason = fixture.text(lost, "stuck_reason").await;
    assert_eq!(reason.as_deref(), Some(UNKNOWN_DEFINITION));
    assert_eq!(
        fixture.last_detail(lost).await,
        format!(
            "UNKNOWN_DEFINITION: saga {lost} was started by book-a-trip version 1, which this program does not run"
        )
    );
    assert_eq!(fixture.log(lost).await.last().unwrap(), "STUCK");
    running.stop().await;

    let old = fixture.engine("back");
    let running = run(&old);
    assert_eq!(old.fire_due_timers().await.unwrap(), 1);
    assert_eq!(fixture.next_sent().await.command.saga_id, lost);
    assert_eq!(fixture.text(lost, "stuck_reason").await, None);
    assert!(fixture.log(lost).await.contains(&"UNSTUCK".to_owned()));
    running.stop().await;
}

/// The program beside has the saga's kind and version, but other steps, so no program can run it.
#[tokio::test]
async fn saga_is_quarantined_if_the_program_beside_has_other_steps() {
    let fixture = Fixture::new().await;
    let (lost, _) = fixture.saved(&fixture.engine("gone")).await;
    let mut beside = options("new");
    beside.beside = vec![definition::<ChangedTrip>().id()];
    let new: Engine<SecondTrip, FakeParticipants> = fixture.engine_for(beside);
    fixture.is_overdue(lost).await;
    assert_eq!(new.resume_idle().await.unwrap(), 0);
    let reason = fixture.text(lost, "stuck_reason").await;
    assert_eq!(reason.as_deref(), Some(UNKNOWN_DEFINITION));
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn handed_over_saga_is_quarantined_despite_a_database_error() {
    let fixture = Fixture::new().await;
    let (lost, _) = fixture.saved(&fixture.engine("gone")).await;
    let new: Engine<SecondTrip, FakeParticipants> = fixture.engine_for(options("new"));
    let done = outcome(lost, &format!("{lost}:book-hotel:forward"), "DONE");
    assert_eq!(new.outcome(done).await.unwrap(), Delivery::OtherSteps);
    // The time that another engine has to take the saga. It is measured in memory, so the test cannot move it.
    tokio::time::sleep(Duration::from_secs(3)).await;

    let hide = sqlx::query("ALTER TABLE sagas RENAME TO hidden_sagas");
    hide.execute(fixture.pool()).await.unwrap();
    new.fire_due_timers().await.unwrap_err();
    let restore = sqlx::query("ALTER TABLE hidden_sagas RENAME TO sagas");
    restore.execute(fixture.pool()).await.unwrap();

    let reason = eventually("the saga is quarantined", TIMEOUT, async || {
        new.fire_due_timers().await.unwrap();
        fixture.text(lost, "stuck_reason").await
    });
    assert_eq!(reason.await, UNKNOWN_DEFINITION);
}
