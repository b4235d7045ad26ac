use std::time::Duration;

use futures::FutureExt as _;
use tercet_contracts::{
    events::v1 as events,
    order::v1::{self as pb, order::State},
};
use tercet_testbed::eventually;
use tokio_util::sync::CancellationToken;
use tonic::{Code, Streaming};
use uuid::Uuid;

use super::{
    fakes::RemoteStep,
    fixture::{Fixture, WITHIN, error},
};
use crate::{
    app::{App, Context, WatchOptions, Watchers},
    domain::OrderId,
    error::Error,
};

async fn watch(fixture: &Fixture, order: &pb::Order) -> Streaming<pb::WatchOrderResponse> {
    let request = pb::WatchOrderRequest {
        order_id: order.order_id.clone(),
    };
    let response = fixture.service.orders.clone().watch_order(request).await;
    response.unwrap().into_inner()
}

async fn next(stream: &mut Streaming<pb::WatchOrderResponse>) -> Option<pb::Order> {
    let next = tokio::time::timeout(WITHIN, stream.message());
    Some(next.await.unwrap().unwrap()?.order.unwrap())
}

async fn wait_for_closed_streams(fixture: &Fixture) {
    eventually("all streams are closed", WITHIN, async || {
        (fixture.service.app.watchers.open_streams() == 0).then_some(())
    })
    .await;
}

#[tokio::test]
async fn stream_sends_current_state_and_changes_until_the_order_is_finished() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let mut stream = watch(&fixture, &order).await;
    let first = next(&mut stream).await.unwrap();
    assert_eq!(first.stage, "stock is being reserved");

    let reserved = events::StockReserved::default();
    fixture
        .deliver(&order, "reserve-stock:forward", &reserved)
        .await;
    let mut second = next(&mut stream).await.unwrap();
    while second.stage == first.stage {
        // The ack of the first command may be sent as a change.
        second = next(&mut stream).await.unwrap();
    }
    assert_eq!(second.stage, "payment is being confirmed");

    for step in RemoteStep::after("reserve-stock") {
        fixture.succeed(&order, &step).await;
    }
    let mut last = second;
    while let Some(order) = next(&mut stream).await {
        last = order;
    }
    assert_eq!(last.state(), State::Confirmed);
    wait_for_closed_streams(&fixture).await;
}

#[tokio::test]
async fn order_that_ends_in_this_process_is_sent_without_a_poll() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let (running, stop) = (&fixture.service.app, CancellationToken::new());
    let (watchers, pool) = (
        Watchers::new(WatchOptions::default(), stop.clone()),
        running.pool.clone(),
    );
    let following = watchers
        .clone()
        .follow(running.engine.settled_subjects(), pool.clone(), stop);
    let app = App::new(Context {
        pool,
        engine: running.engine.clone(),
        wake: running.wake.clone(),
        order_topic: running.order_topic.clone(),
        consumers: running.consumers.clone(),
        watchers,
        payment: None,
        inventory: None,
        ..**running
    });
    let watching = async {
        let id = OrderId::parse(&order.order_id).unwrap();
        let mut watch = app.watch_order(id).await.unwrap();
        watch.next().await.unwrap().unwrap();
        let reserved = events::StockReserved::default();
        fixture
            .deliver(&order, "reserve-stock:forward", &reserved)
            .await;
        for step in RemoteStep::after("reserve-stock") {
            fixture.succeed(&order, &step).await;
        }
        watch.next().await.unwrap().unwrap()
    };
    tokio::select! {
        () = following => panic!("it stopped following"),
        last = tokio::time::timeout(WITHIN, watching) => assert!(last.unwrap().state.is_finished()),
    }
}

/// Otherwise a participant that is down for an hour would cause an update with each retry.
#[tokio::test]
async fn resent_command_sends_no_update() {
    let fixture = Fixture::new().await;
    let (waiting, running) = (fixture.placed_order().await, fixture.placed_order().await);
    let id = OrderId::parse(&waiting.order_id).unwrap();
    let mut quiet = fixture.service.app.watch_order(id).await.unwrap();
    quiet.next().await.unwrap().unwrap();
    let mut other = watch(&fixture, &running).await;
    next(&mut other).await.unwrap();

    let is_due =
        "UPDATE sagas SET next_action_at = now(), step_since = step_since - interval '1 min'
                   WHERE subject_id = $1::uuid";
    let is_due = sqlx::query(is_due).bind(&waiting.order_id);
    is_due.execute(fixture.database.pool()).await.unwrap();
    fixture.fire_timers().await;
    let resent = "SELECT count(*) FROM saga_log WHERE entry = 'ASKED_AGAIN'";
    assert_eq!(fixture.count(resent).await, 1);

    // One poll reads all watched orders: after a second change of the other order, the first poll is over.
    let reserved = events::StockReserved::default();
    let charged = events::PaymentCharged::default();
    fixture
        .deliver(&running, "reserve-stock:forward", &reserved)
        .await;
    while next(&mut other).await.unwrap().stage != "payment is being confirmed" {}
    fixture
        .deliver(&running, "charge-payment:forward", &charged)
        .await;
    while next(&mut other).await.unwrap().stage == "payment is being confirmed" {}
    let update = quiet.next().now_or_never();
    assert!(update.is_none(), "{update:?}");
}

#[tokio::test]
async fn finished_order_is_sent_once() {
    let fixture = Fixture::new().await;
    let order = fixture.confirmed_order().await;
    let mut stream = watch(&fixture, &order).await;
    let only = next(&mut stream).await.unwrap();
    assert_eq!(only.state(), State::Confirmed);
    assert_eq!(next(&mut stream).await, None);
}

#[tokio::test]
async fn slow_client_gets_only_the_latest_state() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let id = OrderId::parse(&order.order_id).unwrap();
    let mut slow = fixture.service.app.watch_order(id).await.unwrap();
    let mut fast = fixture.service.app.watch_order(id).await.unwrap();
    slow.next().await.unwrap().unwrap();

    let reserved = events::StockReserved::default();
    fixture
        .deliver(&order, "reserve-stock:forward", &reserved)
        .await;
    fixture
        .service
        .cancel(&order.order_id, "a-key")
        .await
        .unwrap();
    // Once the fast stream got the last change, the slow one can read it, too.
    loop {
        let state = fast.next().await.unwrap().unwrap();
        if state.stage == "payment is being refunded" {
            break;
        }
    }
    let state = slow.next().await.unwrap().unwrap();
    assert_eq!(state.stage, "payment is being refunded");
}

#[tokio::test]
async fn number_of_streams_is_limited() {
    let fixture = Fixture::with(WatchOptions {
        streams_max: 2,
        ..WatchOptions::default()
    })
    .await;
    let order = fixture.placed_order().await;
    let first = watch(&fixture, &order).await;
    let second = watch(&fixture, &order).await;
    let request = || pb::WatchOrderRequest {
        order_id: order.order_id.clone(),
    };
    let mut orders = fixture.service.orders.clone();
    let refused = error(orders.watch_order(request()).await);
    assert_eq!(refused.code, Code::ResourceExhausted);
    assert_eq!(refused.reason, "TOO_MANY_WATCHERS");
    assert!(refused.retry_after.is_some());

    drop((first, second));
    wait_for_closed_streams(&fixture).await;
    let mut third = watch(&fixture, &order).await;
    next(&mut third).await.unwrap();
}

#[tokio::test]
async fn stream_is_closed_at_its_maximum_lifetime() {
    let fixture = Fixture::with(WatchOptions {
        stream_lifetime_max: Duration::from_millis(300),
        ..WatchOptions::default()
    })
    .await;
    let order = fixture.placed_order().await;
    let mut stream = watch(&fixture, &order).await;
    let status = loop {
        if let Err(status) = stream.message().await {
            break status;
        }
    };
    let status = error::<()>(Err(status));
    assert_eq!(status.code, Code::Unavailable);
    assert_eq!(status.reason, "WATCH_INTERRUPTED");
    wait_for_closed_streams(&fixture).await;
}

#[tokio::test]
async fn shutdown_closes_streams() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let mut stream = watch(&fixture, &order).await;
    next(&mut stream).await.unwrap();
    fixture.service.shutdown.begin();
    let status = loop {
        match tokio::time::timeout(WITHIN, stream.message())
            .await
            .unwrap()
        {
            Ok(next) => assert!(next.is_some()),
            Err(status) => break status,
        }
    };
    assert_eq!(error::<()>(Err(status)).reason, "WATCH_INTERRUPTED");
}

#[tokio::test]
async fn unknown_order_cannot_be_watched() {
    let fixture = Fixture::new().await;
    let id = OrderId::from(Uuid::now_v7());
    let refused = fixture.service.app.watch_order(id).await;
    assert!(matches!(refused, Err(Error::OrderNotFound(_))));
    wait_for_closed_streams(&fixture).await;
}
