use tercet_contracts::order::v1 as pb;
use tonic::Code;
use uuid::Uuid;

use super::fixture::{Fixture, error, fields};

#[tokio::test]
async fn order_shows_its_stage() {
    let fixture = Fixture::new().await;
    let order = fixture.order_at("charge-payment").await;
    let now = fixture.service.get(&order.order_id).await;
    assert_eq!(now.stage, "payment is being confirmed");
    assert_eq!(now.saga_id, order.saga_id);
    assert_eq!(now.create_time, order.create_time);
}

#[tokio::test]
async fn unknown_order_is_not_found() {
    let fixture = Fixture::new().await;
    let order_id = Uuid::now_v7().to_string();
    let request = pb::GetOrderRequest {
        order_id: order_id.clone(),
        ..Default::default()
    };
    let refused = error(fixture.service.orders.clone().get_order(request).await);
    assert_eq!(refused.code, Code::NotFound);
    assert_eq!(refused.reason, "ORDER_NOT_FOUND");
    assert_eq!(refused.resource.unwrap().name, order_id);
    assert_eq!(refused.help, ["docs/errors/ORDER_NOT_FOUND.md"]);
}

#[tokio::test]
async fn order_id_must_be_a_uuid() {
    let fixture = Fixture::new().await;
    let request = pb::GetOrderRequest {
        order_id: "7".to_owned(),
        ..Default::default()
    };
    let refused = error(fixture.service.orders.clone().get_order(request).await);
    assert_eq!(fields(&refused), ["order_id"]);
}
