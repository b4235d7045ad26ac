//! When a saga gives up a step or an undo, and when it must not.

use std::time::Duration;

use tercet_protocol::v1::{self as pb, saga_admin_service_client::SagaAdminServiceClient};
use tercet_sdk::{
    Action, Call, Config, Outcome, Outside, OutsideCall, Result, Running, Saga, Service, Step,
    Timing, Uuid, sqlx, untyped::Reply,
};
use tercet_service_kit::client::{channel, request};
use tercet_testbed::{eventually, kafka};
use tokio::net::TcpSocket;

use crate::office::undo_named;
use crate::{
    library::TIMEOUT,
    office::{Office, office, quick, report, saga, until, until_status},
};

const HOUR: Duration = Duration::from_hours(1);

saga!(Approval, version 1,
    Step::compensatable("approve", |it: &String| office("ask", it)).undo(|it: &String| office("undo", it)).may_wait(HOUR),
    Step::pivot("pay", |it: &String| office("do", it)),
);
saga!(Failing, version 2, Step::compensatable("call", |it: &String| office("fail", it)).nothing_to_undo());
saga!(Slow, version 3, Step::compensatable("render", |it: &String| office("ask", it)).nothing_to_undo().budget(HOUR));
saga!(Refused, version 4,
    Step::compensatable("room", |it: &String| office("do", it)).undo(|it: &String| office("undo", it)),
    Step::compensatable("car", |it: &String| office("do", it)).undo(|it: &String| office("no-such-undo", it)),
    Step::pivot("pay", |it: &String| office("refuse", it)),
);

async fn refuse(_: Call<'_>, _: String) -> Result<Outcome> {
    Ok(Outcome::refused("DECLINED", "the card is declined"))
}

async fn ask(_: Call<'_>, _: String) -> Result<Outcome> {
    Ok(Outcome::waiting("APPROVAL"))
}

async fn succeed(_: Call<'_>, _: String) -> Result<Outcome> {
    Ok(Outcome::Done(()))
}

async fn fail(_: OutsideCall, _: String) -> Result<Outcome> {
    Err("504".into())
}

async fn undo(_: Call<'_>, _: String) -> Result {
    Ok(())
}

fn handlers(service: Service) -> Service {
    service
        .handle(Action::new("office", "ask"), ask)
        .handle(Action::new("office", "do"), succeed)
        .handle(Action::new("office", "refuse"), refuse)
        .handle_outside(Action::new("office", "fail"), &Outside::new(), fail)
        .handle_undo(undo_named("office", "undo"), undo)
}

/// Commands are repeated soon, with the default limit of errors.
fn timing() -> Timing {
    Timing {
        attempts_max: None,
        ..quick()
    }
}

fn sagas(service: Service) -> Service {
    service
        .saga_with::<Approval>(timing())
        .saga_with::<Failing>(quick())
        .saga_with::<Slow>(timing())
        .saga::<Refused>()
}

async fn start<S: Saga<Data = String>>(desk: &Running) -> Uuid {
    desk.start::<S>(Uuid::now_v7(), String::new())
        .await
        .unwrap()
}

async fn execute(desk: &Running, sql: &'static str) {
    sqlx::raw_sql(sql).execute(desk.db()).await.unwrap();
}

/// An orchestrator whose participant is at the socket, which does not listen.
async fn cut_off_desk(office: &Office) -> (Running, TcpSocket) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let url = format!("http://{}", socket.local_addr().unwrap());
    let mut config = Config::new("desk", office.databases[1].url(), &kafka::brokers());
    config.topic_prefix = kafka::unique("away");
    let service = sagas(Service::new(config).participant("office", url));
    (service.start().await.unwrap(), socket)
}

#[tokio::test]
async fn restored_saga_past_its_limit_waits_for_its_participant() {
    let office = Office::open(handlers).await;
    let desk = office.desk(sagas).await;
    let saga_id = start::<Approval>(&desk).await;
    until(&desk, saga_id, "it sleeps", |saga| {
        saga.waiting_reason.as_deref() == Some("APPROVAL")
    })
    .await;
    execute(&desk, "CREATE TABLE backup AS SELECT * FROM sagas").await;
    let id = format!("{saga_id}:approve");
    let decision = office.participant.decide(&id).await.unwrap().unwrap();
    decision.finish(Reply::done()).await.unwrap();
    until_status(&desk, saga_id, "COMPLETED").await;
    desk.stop().await.unwrap();

    let (desk, _socket) = cut_off_desk(&office).await;
    let restore_a_day_later = "
        UPDATE backup SET started_at = started_at - interval '1 day', step_since = step_since - interval '1 day',
                          next_action_at = next_action_at - interval '1 day';
        DELETE FROM inbox_messages;
        DELETE FROM sagas;
        INSERT INTO sagas SELECT * FROM backup";
    execute(&desk, restore_a_day_later).await;
    let saga = until(&desk, saga_id, "it is stuck or compensates", |saga| {
        saga.stuck_reason.is_some() || saga.status != "RUNNING"
    });
    assert_eq!(saga.await.status, "RUNNING");
    desk.stop().await.unwrap();

    let desk = office.desk_without_events(sagas).await;
    until_status(&desk, saga_id, "COMPLETED").await;
    office.close(desk).await;
}

#[tokio::test]
async fn resumed_saga_still_gives_up_a_failing_handler() {
    let office = Office::open(handlers).await;
    let (desk, _socket) = cut_off_desk(&office).await;
    let saga_id = start::<Failing>(&desk).await;
    execute(&desk, "UPDATE sagas SET epoch = 2").await;
    desk.stop().await.unwrap();

    let desk = office.desk_without_events(sagas).await;
    until_status(&desk, saga_id, "COMPENSATED").await;
    let failure = report(&desk, saga_id).await.failure.unwrap();
    assert_eq!(failure.reason, "NO_ACK");
    office.close(desk).await;
}

#[tokio::test]
async fn budget_of_an_hour_holds_and_its_failure_names_it() {
    let office = Office::open(handlers).await;
    let desk = office.desk_without_events(sagas).await;
    let saga_id = start::<Slow>(&desk).await;
    let time_passes = "UPDATE sagas SET started_at = started_at - interval '40 minutes',
                                        step_since = step_since - interval '40 minutes'";
    execute(&desk, time_passes).await;
    let version = desk.saga(saga_id).await.unwrap().version;
    let saga = until(&desk, saga_id, "its timer has fired", |saga| {
        saga.version > version + 4 || saga.status != "RUNNING"
    });
    assert_eq!(saga.await.status, "RUNNING");

    // Repeated, because a stall of the engine starts the budget again.
    eventually("it is compensated", TIMEOUT, async || {
        execute(&desk, time_passes).await;
        (desk.saga(saga_id).await.unwrap().status == "COMPENSATED").then_some(())
    })
    .await;
    let failure = report(&desk, saga_id).await.failure.unwrap();
    assert_eq!(
        failure.message,
        "render: no outcome within its budget of 1 h"
    );
    office.close(desk).await;
}

#[tokio::test]
async fn operator_skips_one_undo_and_the_earlier_one_runs() {
    let office = Office::open(handlers).await;
    let desk = office.desk(sagas).await;
    let saga_id = start::<Refused>(&desk).await;
    assert_eq!(report(&desk, saga_id).await.saga.step, "car");
    let mut admin = SagaAdminServiceClient::new(channel(&desk.url()).unwrap());
    eventually("the skip is accepted", TIMEOUT, async || {
        let wish = pb::Wish {
            actor: "operator".to_owned(),
            reason: "cancelled by phone".to_owned(),
            expected_version: desk.saga(saga_id).await.unwrap().version,
        };
        let skip = pb::SkipStepRequest {
            saga_id: saga_id.to_string(),
            wish: Some(wish),
        };
        admin.skip_step(request(skip, TIMEOUT)).await.ok()
    })
    .await;

    let saga = until_status(&desk, saga_id, "COMPENSATED").await;
    let timeline = desk.timeline(&saga).await.unwrap();
    for detail in ["undo of car is left out", "room undone", "not undone: car"] {
        let line = timeline.iter().find(|line| line.detail == detail);
        assert_eq!(line.expect(detail).direction, "BACKWARD");
    }
    let failure = report(&desk, saga_id).await.failure.unwrap();
    assert_eq!(failure.skipped_undos(), ["car"]);
    office.close(desk).await;
}
