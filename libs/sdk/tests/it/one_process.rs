//! A saga and its handlers on PostgreSQL alone, and their move to two services.

use tercet_sdk::{
    Failure, Running, Service, Step, Timing, Uuid, sqlx,
    untyped::{Decision, Reply},
};
use tercet_testbed::local::LocalPgBouncer;

use crate::{
    hotel::{Hotel, Stay, asleep, handlers, stay, stop},
    office::{office, saga, until_status},
};

async fn decision(service: &Running, saga_id: Uuid) -> Decision {
    service
        .decide(&format!("{saga_id}:book"))
        .await
        .unwrap()
        .unwrap()
}

#[tokio::test]
async fn it_has_no_address_and_leaves_no_event() {
    let hotel = Hotel::new(Timing::default()).await;
    let desk = hotel.whole().await;
    until_status(&desk, stay(&desk, "1").await, "COMPLETED").await;
    let cancelled = asleep(&desk, "suite").await;
    assert!(
        desk.cancel(cancelled, Failure::new("GONE", ""))
            .await
            .unwrap()
    );
    until_status(&desk, cancelled, "COMPENSATED").await;

    assert_eq!((hotel.count("rooms").await, hotel.mails()), (1, 1));
    assert_eq!(hotel.count("tercet_sdk.outbox_events").await, 0);
    assert_eq!(desk.url(), "http://127.0.0.1:0");
    assert_eq!(desk.db().options().get_max_connections(), hotel.pool_size);
    stop([desk]).await;
}

#[tokio::test]
async fn decision_at_another_replica_moves_the_saga_in_its_own_commit() {
    let hotel = Hotel::new(Timing::default()).await;
    let (first, second) = (hotel.whole().await, hotel.whole().await);
    let saga_id = asleep(&first, "suite").await;
    let mut decision = decision(&second, saga_id).await;
    let timeout = sqlx::query_scalar::<_, String>("SHOW statement_timeout");
    assert_eq!(timeout.fetch_one(decision.db()).await.unwrap(), "30s");
    let twice = sqlx::query("INSERT INTO rooms VALUES ('suite')");
    twice.execute(decision.db()).await.unwrap_err();
    decision.finish(Reply::refused("TAKEN", "")).await.unwrap();
    assert_eq!(first.saga(saga_id).await.unwrap().status, "COMPENSATED");
    stop([first, second]).await;
}

#[tokio::test]
async fn decision_at_a_replica_without_those_steps_wakes_the_saga() {
    saga!(Other, version 1, Step::pivot("ship", |it: &String| office("ship", it)));
    let hotel = Hotel::new(Timing::default()).await;
    let other = Service::new(hotel.config()).local_participant("hotel", handlers);
    let other = other.saga::<Other>().start().await.unwrap();
    let desk = hotel.whole().await;
    let saga_id = asleep(&desk, "suite").await;
    decision(&other, saga_id)
        .await
        .finish(Reply::done())
        .await
        .unwrap();
    until_status(&desk, saga_id, "COMPLETED").await;
    stop([desk, other]).await;
}

#[tokio::test]
async fn sagas_in_flight_finish_after_the_split() {
    let hotel = Hotel::new(Timing::default()).await;
    let whole = hotel.whole().await;
    let approved = asleep(&whole, "suite 1").await;
    let cancelled = asleep(&whole, "suite 2").await;
    stop([whole]).await;

    let [desk, participant] = hotel.split().await;
    decision(&participant, approved)
        .await
        .finish(Reply::done())
        .await
        .unwrap();
    assert!(
        desk.cancel(cancelled, Failure::new("GONE", ""))
            .await
            .unwrap()
    );
    until_status(&desk, approved, "COMPLETED").await;
    until_status(&desk, cancelled, "COMPENSATED").await;
    assert_eq!((hotel.count("rooms").await, hotel.mails()), (1, 1));
    stop([desk, participant]).await;
}

#[tokio::test]
#[ignore = "needs pgbouncer: make test-all"]
async fn saga_runs_behind_a_pooler_that_refuses_startup_options() {
    for settings in ["", "pool_mode = transaction"] {
        let hotel = Hotel::new(Timing::default()).await;
        let pooler = LocalPgBouncer::start(hotel.database.url(), &[], settings)
            .await
            .unwrap();
        let config = tercet_sdk::Config::new("desk", &pooler.url(hotel.database.url()), "");
        let desk = hotel
            .desk(config)
            .state(hotel.mails.clone())
            .local_participant("hotel", handlers)
            .start()
            .await
            .unwrap();
        let started = desk
            .start_once::<Stay>(Uuid::now_v7(), "1".to_owned())
            .await
            .unwrap();
        until_status(&desk, started.saga_id, "COMPLETED").await;
        assert_eq!(hotel.count("rooms").await, 1);
        stop([desk]).await;
    }
}
