//! Sleeping sagas during a rolling deployment and a rollback. Each sleeps for a day unless its reply is applied.

use std::time::Duration;

use tercet_sdk::{
    Action, Call, Outcome, Result, Running, Saga, Service, Step, Uuid, sqlx, untyped::Reply,
};

use crate::office::{Office, office, report, saga, until, until_status};

fn approve<S: Saga<Data = String, Command = tercet_sdk::untyped::Command>>() -> Step<S> {
    let step = Step::compensatable("approve", |it: &String| office("ask", it));
    step.nothing_to_undo().may_wait(Duration::from_hours(24))
}

saga!(First, version 1, approve());
saga!(Second, version 2, approve(), Step::pivot("greet", |it: &String| office("greet", it)));

fn old_program(service: Service) -> Service {
    service.saga::<First>()
}

/// Its migration lets the old program start.
fn new_program(service: Service) -> Service {
    let migration = "-- Oldest program: schema 7\nCREATE TABLE greetings (id uuid)";
    service
        .migration(migration)
        .saga::<Second>()
        .saga::<First>()
}

async fn ask(_: Call<'_>, _: String) -> Result<Outcome> {
    Ok(Outcome::waiting("APPROVAL"))
}

async fn greet(_: Call<'_>, _: String) -> Result<Outcome> {
    Ok(Outcome::Done(()))
}

async fn open() -> Office {
    Office::open(|service| {
        service
            .handle(Action::new("office", "ask"), ask)
            .handle(Action::new("office", "greet"), greet)
    })
    .await
}

async fn asleep<S: Saga<Data = String>>(desk: &Running) -> Uuid {
    let saga_id = desk
        .start::<S>(Uuid::now_v7(), String::new())
        .await
        .unwrap();
    until(desk, saga_id, "it sleeps", |saga| {
        saga.next_action_at > Some(saga.started_at + Duration::from_hours(1))
    })
    .await;
    saga_id
}

async fn approves(office: &Office, saga_id: Uuid) {
    let decision = office
        .participant
        .decide(&format!("{saga_id}:approve"))
        .await;
    decision
        .unwrap()
        .unwrap()
        .finish(Reply::done())
        .await
        .unwrap();
}

#[tokio::test]
async fn reply_at_the_old_instance_wakes_a_saga_of_the_new_one() {
    let office = open().await;
    let old = office.desk(old_program).await;
    let new = office.desk_without_events(new_program).await;
    for saga_id in [asleep::<First>(&old).await, asleep::<Second>(&new).await] {
        approves(&office, saga_id).await;
        until_status(&new, saga_id, "COMPLETED").await;
    }
    old.stop().await.unwrap();
    office.close(new).await;
}

#[tokio::test]
async fn reply_after_a_rollback_marks_its_saga_until_the_version_is_back() {
    let office = open().await;
    let new = office.desk(new_program).await;
    let first = asleep::<First>(&new).await;
    let second = asleep::<Second>(&new).await;
    let late = asleep::<Second>(&new).await;
    new.stop().await.unwrap();

    let old = office.desk(old_program).await;
    for saga_id in [first, second, late] {
        approves(&office, saga_id).await;
    }
    until_status(&old, first, "COMPLETED").await;
    for saga_id in [second, late] {
        let cause = report(&old, saga_id).await.stuck_cause.unwrap();
        assert!(
            cause.starts_with("UNKNOWN_DEFINITION") && cause.contains("errand version 2"),
            "{cause}"
        );
    }
    // Its approval came in time, and the new program comes back after its limit.
    let days_pass = "UPDATE sagas SET step_since = step_since - interval '2 days' WHERE id = $1";
    sqlx::query(days_pass)
        .bind(late)
        .execute(old.db())
        .await
        .unwrap();
    old.stop().await.unwrap();

    let new = office.desk(new_program).await;
    for saga_id in [second, late] {
        until_status(&new, saga_id, "COMPLETED").await;
    }
    office.close(new).await;
}

#[tokio::test]
async fn reply_for_unreadable_data_is_applied_by_the_next_program() {
    let office = open().await;
    let broken = office.desk(old_program).await;
    let saga_id = asleep::<First>(&broken).await;
    let set_data = async |desk: &Running, json| {
        let update = sqlx::query("UPDATE sagas SET data = $1::jsonb").bind(json);
        update.execute(desk.db()).await.unwrap();
    };
    set_data(&broken, "7").await;
    approves(&office, saga_id).await;
    let cause = report(&broken, saga_id).await.stuck_cause.unwrap();
    assert!(
        cause.starts_with("CORRUPT_ROW") && cause.contains("expected a string"),
        "{cause}"
    );

    set_data(&broken, r#""repaired""#).await;
    broken.stop().await.unwrap();
    let fixed = office.desk(old_program).await;
    until_status(&fixed, saga_id, "COMPLETED").await;
    office.close(fixed).await;
}
