//! Acks of commands: DECIDED, repeated and rejected ones.

use tercet_contracts::{events::v1 as events, order::v1::order::State};
use tercet_testbed::eventually;
use tonic::Status;

use super::{
    fakes::{FakeAck, RemoteStep},
    fixture::{Fixture, WITHIN, fresh_key},
};

#[tokio::test]
async fn decided_acks_confirm_an_order_without_kafka() {
    let fixture = Fixture::new().await;
    for step in RemoteStep::placing() {
        let ack = FakeAck::Decided(step.success);
        fixture.fakes.respond(&step.command, ack);
    }

    let order = fixture.placed_order().await;
    fixture
        .service
        .wait_for_state(&order.order_id, State::Confirmed)
        .await;
    assert_eq!(
        fixture.events(&order).await,
        ["OrderPlaced", "OrderConfirmed"]
    );
    let received = fixture.fakes.received();
    assert!(received.iter().all(|it| it.has_deadline), "{received:?}");
    assert!(
        received.iter().all(|it| it.context.epoch == 1),
        "{received:?}"
    );
}

#[tokio::test]
async fn lost_outcome_arrives_with_the_ack_of_the_resent_command() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    // The command was ACCEPTED and its outcome was lost. The next ack is DECIDED.
    let missing = events::MissingLine {
        sku: "MUG-STONE".to_owned(),
        requested: 1,
        available: 0,
    };
    let refused = events::ReservationRefused {
        reason: "OUT_OF_STOCK".to_owned(),
        missing_lines: vec![missing],
        ..Default::default()
    };
    let refused = FakeAck::decided(&refused);
    fixture.fakes.respond("reserve-stock:forward", refused);
    let cancelled = eventually("the order is cancelled", WITHIN, async || {
        fixture.fire_timers().await;
        let order = fixture.service.get(&order.order_id).await;
        (order.state() == State::Cancelled).then_some(order)
    })
    .await;
    let reason = cancelled.cancel_reason.unwrap();
    assert_eq!(reason.reason, "OUT_OF_STOCK");
    assert_eq!(reason.missing_lines[0].sku, "MUG-STONE");
    assert_eq!(
        fixture.events(&order).await,
        ["OrderPlaced", "OrderCancelled"]
    );
}

#[tokio::test]
async fn rejected_command_is_compensated() {
    let fixture = Fixture::new().await;
    let rejected = FakeAck::Error(Status::invalid_argument("no"));
    fixture.fakes.respond("reserve-stock:forward", rejected);
    let order = fixture.service.place(&fresh_key()).await.unwrap();
    let order = order.into_inner().order.unwrap();
    // A rejection does not prove that the command had no effect.
    fixture
        .fakes
        .wait_for(&order.saga_id, "reserve-stock:backward")
        .await;
}

#[tokio::test]
async fn only_young_sagas_resend_until_a_new_server_is_checked() {
    let fixture = Fixture::new().await;
    let (old, young) = (fixture.placed_order().await, fixture.placed_order().await);
    let change = "WITH server AS (UPDATE installation_server SET started_at = 'epoch'),
                       aged AS (UPDATE sagas SET started_at = now() - interval '3 min'
                                 WHERE id = (SELECT id FROM sagas ORDER BY started_at LIMIT 1) RETURNING 1)
                  SELECT count(*) FROM aged";
    assert_eq!(fixture.count(change).await, 1);

    let due = "WITH due AS (UPDATE sagas SET next_action_at = now() RETURNING 1) SELECT count(*) FROM due";
    let commands = |saga_id: &str| {
        let received = fixture.fakes.received().into_iter();
        received
            .filter(|command| command.context.saga_id == saga_id)
            .count()
    };
    let resends = async |saga_id: &str| {
        fixture.count(due).await;
        fixture.fire_timers().await;
        (commands(saga_id) > 2).then_some(())
    };
    eventually("the young saga resends", WITHIN, async || {
        resends(&young.saga_id).await
    })
    .await;
    assert_eq!(commands(&old.saga_id), 1);

    let check = "WITH server AS (UPDATE installation_server SET started_at = pg_postmaster_start_time() RETURNING 1)
                 SELECT count(*) FROM server";
    fixture.count(check).await;
    eventually("the old saga resends", WITHIN, async || {
        resends(&old.saga_id).await
    })
    .await;
}
