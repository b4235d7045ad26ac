//! Interventions by operators, and their effect on the order.

use tercet_contracts::{
    events::v1 as events,
    order::v1::order::State,
    saga::v1::{self as pb, Wish, close_saga_request::OrderEnd},
};
use tonic::Code;

use super::fixture::{Fixture, error, fields};

impl Fixture {
    async fn saga(&self, id: &str) -> pb::GetSagaResponse {
        let saga_id = id.to_owned();
        let mut sagas = self.service.sagas.clone();
        let found = sagas.get_saga(pb::GetSagaRequest { saga_id }).await;
        found.unwrap().into_inner()
    }

    /// For the saga's current version.
    async fn wish(&self, saga_id: &str) -> Option<Wish> {
        Some(Wish {
            actor: "ann".to_owned(),
            reason: "the customer called".to_owned(),
            expected_version: self.saga(saga_id).await.saga.unwrap().version,
        })
    }
}

#[tokio::test]
async fn turn_back_cancels_the_order_without_showing_the_operators_reason() {
    let fixture = Fixture::new().await;
    let order = fixture.order_at("charge-payment").await;
    let saga_id = order.saga_id.clone();
    let wish = fixture.wish(&saga_id).await;
    let request = pb::TurnBackSagaRequest { saga_id, wish };
    let mut sagas = fixture.service.sagas.clone();
    let response = sagas.turn_back_saga(request.clone()).await.unwrap();
    let saga = response.into_inner().saga.unwrap();
    assert_eq!(saga.status(), pb::saga::Status::Compensating);

    let twice = error(sagas.turn_back_saga(request).await);
    assert_eq!(
        (twice.code, &*twice.reason),
        (Code::Aborted, "SAGA_CHANGED")
    );
    assert_eq!(twice.metadata["version"], saga.version.to_string());

    let refunded = events::PaymentVoided::default();
    fixture
        .fakes
        .wait_for(&order.saga_id, "charge-payment:backward")
        .await;
    fixture
        .deliver(&order, "charge-payment:backward", &refunded)
        .await;
    fixture
        .fakes
        .wait_for(&order.saga_id, "reserve-stock:backward")
        .await;
    let released = events::ReservationReleased::default();
    fixture
        .deliver(&order, "reserve-stock:backward", &released)
        .await;
    let order = fixture
        .service
        .wait_for_state(&order.order_id, State::Cancelled)
        .await;
    let reason = order.cancel_reason.unwrap();
    assert_eq!(reason.reason, "CANCELLED_BY_OPERATOR");
    assert!(!format!("{reason:?}").contains("called"), "{reason:?}");

    let interventions = fixture.saga(&order.saga_id).await.interventions;
    let interventions: Vec<_> = interventions
        .iter()
        .map(|it| (&*it.actor, &*it.action, &*it.reason))
        .collect();
    assert_eq!(interventions, [("ann", "TURN_BACK", "the customer called")]);
}

#[tokio::test]
async fn turn_back_is_refused_once_the_pivot_was_sent() {
    let fixture = Fixture::new().await;
    let order = fixture.order_at("commit-stock").await;
    let saga_id = order.saga_id.clone();
    let wish = fixture.wish(&saga_id).await;
    let request = pb::TurnBackSagaRequest { saga_id, wish };
    let refused = error(fixture.service.sagas.clone().turn_back_saga(request).await);
    let error = (refused.code, &*refused.reason);
    assert_eq!(error, (Code::FailedPrecondition, "SAGA_PAST_PIVOT"));
    assert!(fixture.saga(&order.saga_id).await.interventions.is_empty());
}

#[tokio::test]
async fn retry_resends_the_command_with_a_higher_epoch() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let saga_id = order.saga_id.clone();
    let wish = fixture.wish(&saga_id).await;
    let request = pb::RetrySagaRequest { saga_id, wish };
    let response = fixture.service.sagas.clone().retry_saga(request).await;
    assert_eq!(response.unwrap().into_inner().saga.unwrap().epoch, 2);
    let log = fixture.saga(&order.saga_id).await.log;
    assert!(log.iter().any(|line| line.entry == "RETRIED"));
}

/// The operator has settled the order with the participants, and chooses its final state.
#[tokio::test]
async fn stuck_saga_is_closed_with_its_order_confirmed_or_cancelled() {
    for (order_end, state, event) in [
        (OrderEnd::Confirmed, State::Confirmed, "OrderConfirmed"),
        (OrderEnd::Cancelled, State::Cancelled, "OrderCancelled"),
    ] {
        let fixture = Fixture::new().await;
        let order = fixture.order_at("charge-payment").await;
        let mut request = pb::CloseSagaRequest {
            saga_id: order.saga_id.clone(),
            wish: fixture.wish(&order.saga_id).await,
            order_end: order_end.into(),
            ..Default::default()
        };
        let mut sagas = fixture.service.sagas.clone();
        let early = error(sagas.close_saga(request.clone()).await);
        let early = (early.code, &*early.reason);
        assert_eq!(early, (Code::FailedPrecondition, "SAGA_STATE"));

        let mut close_when_stuck = async |reason: &str| {
            let stuck = sqlx::query("UPDATE sagas SET stuck_reason = $1").bind(reason);
            stuck.execute(fixture.database.pool()).await.unwrap();
            request.wish = fixture.wish(&order.saga_id).await;
            sagas.close_saga(request.clone()).await
        };
        // The charge may still succeed or fail, so neither end would be known to be true.
        for reason in ["TIME_IS_UP", "NO_ACK"] {
            assert_eq!(error(close_when_stuck(reason).await).reason, "SAGA_STATE");
        }
        let closed = close_when_stuck("RESTORED").await.unwrap().into_inner();
        assert_eq!(closed.saga.unwrap().status(), pb::saga::Status::Failed);
        assert_eq!(fixture.service.get(&order.order_id).await.state(), state);
        assert_eq!(fixture.events(&order).await, ["OrderPlaced", event]);
    }
}

#[tokio::test]
async fn retry_of_an_unknown_definition_version_is_refused() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let unknown_version = "UPDATE sagas SET definition_version = 7";
    sqlx::query(unknown_version)
        .execute(fixture.database.pool())
        .await
        .unwrap();
    let saga_id = order.saga_id.clone();
    let wish = fixture.wish(&saga_id).await;
    let request = pb::RetrySagaRequest { saga_id, wish };
    let refused = error(fixture.service.sagas.clone().retry_saga(request).await);
    let error = (refused.code, &*refused.reason);
    assert_eq!(error, (Code::FailedPrecondition, "SAGA_UNRUNNABLE"));
}

#[tokio::test]
async fn intervention_requires_actor_reason_and_version() {
    let fixture = Fixture::new().await;
    let request = pb::CloseSagaRequest::default();
    let refused = error(fixture.service.sagas.clone().close_saga(request).await);
    let missing = [
        "saga_id",
        "wish.actor",
        "wish.reason",
        "wish.expected_version",
        "order_end",
    ];
    assert_eq!(fields(&refused), missing);
}
