use tercet_contracts::{
    events::v1 as events,
    order::v1::{self as pb, order::State},
};
use tonic::Code;
use uuid::Uuid;

use super::fixture::{Fixture, error, fields, fresh_key, is_replayed};

#[tokio::test]
async fn cancel_before_the_pivot_starts_compensation() {
    for (step, undo, stage) in [
        (
            "reserve-stock",
            "reserve-stock:backward",
            "stock is being released",
        ),
        (
            "charge-payment",
            "charge-payment:backward",
            "payment is being refunded",
        ),
    ] {
        let fixture = Fixture::new().await;
        let order = fixture.order_at(step).await;
        let response = fixture.service.cancel(&order.order_id, &fresh_key()).await;
        let cancelled = response.unwrap().into_inner().order.unwrap();
        assert_eq!(cancelled.state(), State::Pending);
        assert_eq!(cancelled.stage, stage);
        fixture.fakes.wait_for(&order.saga_id, undo).await;
    }
}

#[tokio::test]
async fn order_is_cancelled_once_compensation_completes() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let key = fresh_key();
    let first = fixture.service.cancel(&order.order_id, &key).await.unwrap();
    fixture
        .fakes
        .wait_for(&order.saga_id, "reserve-stock:backward")
        .await;

    // A repeated cancel returns the current order, during and after the compensation.
    let again = fixture.service.cancel(&order.order_id, &fresh_key()).await;
    assert!(!is_replayed(&again.unwrap()));
    let released = events::ReservationReleased {
        changed: true,
        ..Default::default()
    };
    fixture
        .deliver(&order, "reserve-stock:backward", &released)
        .await;
    let cancelled = fixture.service.get(&order.order_id).await;
    assert_eq!(cancelled.state(), State::Cancelled);
    let reason = cancelled.cancel_reason.clone().unwrap();
    assert_eq!(reason.reason, "CANCELLED_BY_CUSTOMER");
    let again = fixture.service.cancel(&order.order_id, &fresh_key()).await;
    assert_eq!(again.unwrap().into_inner().order.unwrap(), cancelled);
    assert_eq!(
        fixture.events(&order).await,
        ["OrderPlaced", "OrderCancelled"]
    );

    // The first key still returns the first response.
    let replayed = fixture.service.cancel(&order.order_id, &key).await.unwrap();
    assert!(is_replayed(&replayed));
    assert_eq!(replayed.into_inner(), first.into_inner());
}

#[tokio::test]
async fn cancel_is_refused_while_stock_is_being_committed() {
    let fixture = Fixture::new().await;
    let order = fixture.order_at("commit-stock").await;
    let key = fresh_key();
    let refused = error(fixture.service.cancel(&order.order_id, &key).await);
    assert_eq!(refused.code, Code::Aborted);
    assert_eq!(refused.reason, "ORDER_CONFIRMING");
    assert!(refused.retry_after.is_some());
    let keys = "SELECT count(*) FROM idempotency_keys WHERE method = 'CancelOrder'";
    assert_eq!(fixture.count(keys).await, 0);

    // Once the stock could not be committed, the same key works.
    let refused = events::CommitRefused {
        reason: "HOLD_EXPIRED".to_owned(),
        ..Default::default()
    };
    fixture
        .deliver(&order, "commit-stock:forward", &refused)
        .await;
    let response = fixture.service.cancel(&order.order_id, &key).await.unwrap();
    assert!(!is_replayed(&response));
    let order = response.into_inner().order.unwrap();
    assert_eq!(order.stage, "payment is being refunded");
}

#[tokio::test]
async fn ten_concurrent_cancels_start_one_compensation() {
    let fixture = Fixture::new().await;
    let other = fixture.second_instance().await;
    let order = fixture.placed_order().await;
    let keys: Vec<String> = (0..10).map(|_| fresh_key()).collect();
    let calls = keys.iter().enumerate().map(|(n, key)| {
        let instance = if n % 2 == 0 { &fixture.service } else { &other };
        instance.cancel(&order.order_id, key)
    });
    for response in futures::future::join_all(calls).await {
        response.unwrap();
    }
    let compensations = "SELECT count(*) FROM saga_log WHERE entry = 'TURNED_BACK'";
    assert_eq!(fixture.count(compensations).await, 1);
}

#[tokio::test]
async fn invalid_cancels_are_rejected() {
    let fixture = Fixture::new().await;
    let request = pb::CancelOrderRequest {
        order_id: "7".to_owned(),
    };
    let refused = error(fixture.service.orders.clone().cancel_order(request).await);
    assert_eq!(fields(&refused), ["idempotency-key", "order_id"]);

    let unknown = Uuid::now_v7().to_string();
    let refused = error(fixture.service.cancel(&unknown, &fresh_key()).await);
    assert_eq!(refused.reason, "ORDER_NOT_FOUND");
    assert_eq!(
        fixture.count("SELECT count(*) FROM idempotency_keys").await,
        0
    );
}
