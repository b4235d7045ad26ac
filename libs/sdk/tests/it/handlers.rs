//! What becomes of a handler's refusal, error or panic, on both transports.

use futures::future::join_all;
use tercet_sdk::{Running, Timing, sqlx};

use crate::{
    hotel::{Hotel, stay, stop},
    office::{quick, report, until, until_shown, until_status},
};

#[tokio::test]
async fn refusals_and_errors_arrive_in_one_process() {
    let hotel = Hotel::new(quick()).await;
    let desk = hotel.whole().await;
    errors_are_shown(&hotel, &desk).await;
    unique_violations_are_refusals(&hotel, &desk).await;
    failing_sql_is_shown_and_repeats_no_call(&hotel, &desk).await;
    stop([desk]).await;
}

#[tokio::test]
async fn refusals_and_errors_arrive_from_another_service() {
    let hotel = Hotel::new(quick()).await;
    let services = hotel.split().await;
    errors_are_shown(&hotel, &services[0]).await;
    unique_violations_are_refusals(&hotel, &services[0]).await;
    failing_sql_is_shown_and_repeats_no_call(&hotel, &services[0]).await;
    stop(services).await;
}

async fn errors_are_shown(hotel: &Hotel, desk: &Running) {
    for (room, says) in [
        ("panic", "it panicked: a bug in the handler"),
        ("no state", "no state of the type &str"),
        ("no table", r#"relation "suites" does not exist"#),
        ("ignored", "it has ignored a failed statement"),
        ("deferred", "rooms_door_key"),
    ] {
        let report = report(desk, stay(desk, room).await).await;
        let error = &report.last_errors["book"];
        // The circuit breaker does not count this reason's code.
        assert!(
            error.starts_with("HANDLER_FAILED: book failed") && error.contains(says),
            "{error}"
        );
        assert_eq!(report.saga.status, "COMPENSATED");
    }
    assert_eq!(hotel.count("failures").await, 5);
    assert_eq!(hotel.count("rooms").await, 0);
}

/// Concurrently, so that some share a transaction.
async fn unique_violations_are_refusals(hotel: &Hotel, desk: &Running) {
    let rooms = ["1", "2", "3"].repeat(3);
    for saga_id in join_all(rooms.iter().map(|room| stay(desk, room))).await {
        report(desk, saga_id).await;
    }
    assert_eq!(hotel.count("failures WHERE reason = 'TAKEN'").await, 6);
    assert_eq!((hotel.count("rooms").await, hotel.mails()), (3, 3));
}

async fn failing_sql_is_shown_and_repeats_no_call(hotel: &Hotel, desk: &Running) {
    let run = async |sql| sqlx::raw_sql(sql).execute(desk.db()).await.unwrap();
    run("ALTER TABLE failures RENAME TO gone").await;
    let (before, saga_id) = (hotel.mails(), stay(desk, "4").await);
    until_shown(desk, saga_id, r#"relation "failures" does not exist"#).await;
    run("ALTER TABLE gone RENAME TO failures").await;
    until_status(desk, saga_id, "COMPLETED").await;
    assert_eq!(hotel.mails(), before + 1);
}

#[tokio::test]
async fn repeats_of_a_blocked_command_take_no_connections() {
    let mut hotel = Hotel::new(Timing {
        cap_before_pivot: quick().first_try,
        attempts_max: Some(1000),
        ..quick()
    })
    .await;
    hotel.pool_size = 4;
    let desk = hotel.whole().await;
    let concurrent = "BEGIN; INSERT INTO rooms VALUES ('1')";
    let concurrent = hotel.database.pool().begin_with(concurrent).await.unwrap();
    let blocked = stay(&desk, "1").await;
    until(
        &desk,
        blocked,
        "it has more repeats than connections",
        |saga| saga.version > 6,
    )
    .await;
    until_status(&desk, stay(&desk, "2").await, "COMPLETED").await;
    concurrent.rollback().await.unwrap();
    until_status(&desk, blocked, "COMPLETED").await;
    stop([desk]).await;
}

#[test]
fn error_converts_to_anyhow_and_back_with_its_causes() {
    let ours = tercet_sdk::Error::from(anyhow::anyhow!("no route").context("cannot book"));
    assert_eq!(
        format!("{:#}", anyhow::Error::from(ours)),
        "cannot book: no route"
    );
}
