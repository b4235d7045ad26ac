//! Messages from Kafka: applied once, skipped, or moved to the dead letters.

use std::collections::BTreeMap;

use futures::future::join_all;
use tercet_contracts::{events::v1 as events, order::v1::order::State};
use tercet_inbox::{HandleError, Handled, Handler as _};
use tercet_order_model::saga::kind;
use tercet_saga::{Reply as _, Verdict};
use tercet_saga_postgres::OutcomeEvent;
use uuid::Uuid;

use super::{
    fakes::{FakeAck, RemoteStep, decided_id},
    fixture::{Fixture, fresh_key, outcome},
};
use crate::saga::reply_check;

const TRANSITIONS: &str = "SELECT sum(version)::bigint FROM sagas";
const INBOX_ROWS: &str = "SELECT count(*) FROM inbox_messages";

fn assert_successes_are_read(kind: &str) {
    for step in RemoteStep::of_saga(kind) {
        let (event_type, saga_id) = (&step.success.event_type, Uuid::now_v7());
        let event = OutcomeEvent {
            event_id: Uuid::now_v7(),
            event_type: event_type.clone(),
            saga_id,
            command_id: format!("{saga_id}:{}", step.command),
            payload: step.success.payload.into_bytes(),
            headers: BTreeMap::new(),
        };
        let verdict = reply_check::read(&event).unwrap().verdict();
        assert!(
            matches!(verdict, Verdict::Succeeded),
            "{event_type}: {verdict:?}"
        );
        assert!(reply_check::is_known(event_type), "{event_type} is skipped");
    }
}

#[test]
fn successful_outcome_of_each_step_is_read_by_its_saga() {
    assert_successes_are_read(kind::PLACE_ORDER);
    assert_successes_are_read(kind::CANCEL_ORDER);
}

#[tokio::test]
async fn outcomes_confirm_an_order() {
    let fixture = Fixture::new().await;
    let order = fixture.confirmed_order().await;
    assert_eq!(order.state(), State::Confirmed);
    assert_eq!(order.stage, "confirmed");
    assert_eq!(order.version, 2);
    assert_eq!(
        fixture.events(&order).await,
        ["OrderPlaced", "OrderConfirmed"]
    );
}

/// They share a transaction, one statement for all orders and one for all events.
#[tokio::test]
async fn orders_whose_outcomes_arrive_together_are_all_confirmed() {
    let fixture = Fixture::new().await;
    let mut orders = Vec::new();
    for _ in 0..8 {
        orders.push(fixture.order_at("commit-stock").await);
    }
    let refused = orders.pop().unwrap();
    let committed = events::ReservationCommitted::default();
    let gone = events::CommitRefused {
        reason: "OUT_OF_STOCK".to_owned(),
        ..Default::default()
    };
    let commit = join_all(
        orders
            .iter()
            .map(|order| fixture.deliver(order, "commit-stock:forward", &committed)),
    );
    let refuse = fixture.deliver(&refused, "commit-stock:forward", &gone);
    tokio::join!(commit, refuse);
    for step in &RemoteStep::after("commit-stock") {
        join_all(orders.iter().map(|order| fixture.succeed(order, step))).await;
    }
    for order in &orders {
        let confirmed = fixture.service.get(&order.order_id).await;
        assert_eq!(
            (confirmed.state(), confirmed.version),
            (State::Confirmed, 2)
        );
        assert_eq!(
            fixture.events(order).await,
            ["OrderPlaced", "OrderConfirmed"]
        );
    }
    let refused = fixture.service.get(&refused.order_id).await;
    assert_eq!(refused.stage, "payment is being refunded");
}

#[tokio::test]
async fn declined_payment_releases_the_stock() {
    let fixture = Fixture::new().await;
    let order = fixture.order_at("charge-payment").await;
    let declined = events::PaymentDeclined {
        reason: "CARD_DECLINED".to_owned(),
        ..Default::default()
    };
    fixture
        .deliver(&order, "charge-payment:forward", &declined)
        .await;
    fixture
        .fakes
        .wait_for(&order.saga_id, "reserve-stock:backward")
        .await;
    let released = events::ReservationReleased::default();
    fixture
        .deliver(&order, "reserve-stock:backward", &released)
        .await;
    let cancelled = fixture.service.get(&order.order_id).await;
    assert_eq!(cancelled.state(), State::Cancelled);
    assert_eq!(cancelled.cancel_reason.unwrap().reason, "CARD_DECLINED");
}

#[tokio::test]
async fn repeated_outcome_is_applied_once() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let message = outcome(
        &order,
        "reserve-stock:forward",
        &events::StockReserved::default(),
    );
    for _ in 0..3 {
        assert_eq!(
            fixture.handle(message.clone()).await.unwrap(),
            Handled::Done
        );
    }
    assert_eq!(fixture.count(TRANSITIONS).await, 2);
    assert_eq!(fixture.count(INBOX_ROWS).await, 1);
}

/// The ack has the same event as the topic, and after a rebalance two instances may read it.
#[tokio::test]
async fn same_outcome_from_ack_and_two_instances_is_applied_once() {
    let fixture = Fixture::new().await;
    let other = fixture.second_instance().await;
    let reserved = events::StockReserved::default();
    let decided = FakeAck::decided(&reserved);
    fixture.fakes.respond("reserve-stock:forward", decided);
    for _ in 0..10 {
        let placed = fixture.service.place(&fresh_key()).await.unwrap();
        let order = placed.into_inner().order.unwrap();
        let mut message = outcome(&order, "reserve-stock:forward", &reserved);
        let event_id = decided_id(message.command_id().unwrap()).to_string();
        message.headers.insert("ce_id".to_owned(), event_id.clone());
        let (one, two) = tokio::join!(
            fixture.service.outcomes.handle(message.clone()),
            other.outcomes.handle(message)
        );
        assert_eq!((one.unwrap(), two.unwrap()), (Handled::Done, Handled::Done));
        let (version, rows): (i64, i64) = sqlx::query_as(
            "SELECT version, (SELECT count(*) FROM inbox_messages WHERE message_id = $2::uuid)
               FROM sagas WHERE id = $1::uuid",
        )
        .bind(&order.saga_id)
        .bind(&event_id)
        .fetch_one(fixture.database.pool())
        .await
        .unwrap();
        assert_eq!((version, rows), (2, 1));
    }
}

#[tokio::test]
async fn late_outcome_is_logged_and_not_applied() {
    let fixture = Fixture::new().await;
    let order = fixture.order_at("charge-payment").await;
    // Another event for the same command, as a participant with a restored database would send.
    let refused = events::ReservationRefused::default();
    fixture
        .deliver(&order, "reserve-stock:forward", &refused)
        .await;
    let now = fixture.service.get(&order.order_id).await;
    assert_eq!(now.stage, "payment is being confirmed");
    let late = "SELECT count(*) FROM saga_log WHERE entry = 'LATE_OUTCOME'";
    assert_eq!(fixture.count(late).await, 1);
}

#[tokio::test]
async fn other_events_are_skipped() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let reserved = events::StockReserved::default();
    let mut event = outcome(&order, "reserve-stock:forward", &reserved);
    event.headers.remove("ce_commandid");
    assert_eq!(fixture.handle(event).await.unwrap(), Handled::Skipped);

    for other in ["tercet.events.v1.ReservationExpired", "some.other.Type"] {
        let mut event = outcome(&order, "reserve-stock:forward", &reserved);
        event.headers.insert("ce_type".to_owned(), other.to_owned());
        event
            .headers
            .insert("ce_outcome".to_owned(), "info".to_owned());
        assert_eq!(fixture.handle(event).await.unwrap(), Handled::Skipped);
    }
    assert_eq!(fixture.count(INBOX_ROWS).await, 0);
    assert_eq!(fixture.count(TRANSITIONS).await, 1);
}

/// The outcome will not come by Kafka, but the participant still has it.
#[tokio::test]
async fn discarded_outcome_is_fetched_immediately() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    // The saga's own timer would resend the command much later.
    sqlx::query("UPDATE sagas SET wait = 'ACKED', next_action_at = now() + interval '1 hour'")
        .execute(fixture.database.pool())
        .await
        .unwrap();
    let reserved = FakeAck::decided(&events::StockReserved::default());
    fixture.fakes.respond("reserve-stock:forward", reserved);
    let discarded = events::EventDiscarded::default();
    fixture
        .deliver(&order, "some-other-step:forward", &discarded)
        .await;
    let not_due = "SELECT count(*) FROM sagas WHERE next_action_at > now() + interval '30 min'";
    assert_eq!(fixture.count(not_due).await, 1, "another command");

    fixture
        .deliver(&order, "reserve-stock:forward", &discarded)
        .await;
    fixture.fire_timers().await;
    fixture
        .fakes
        .wait_for(&order.saga_id, "charge-payment:forward")
        .await;
}

#[tokio::test]
async fn invalid_outcomes_move_to_dead_letters() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let good = outcome(
        &order,
        "reserve-stock:forward",
        &events::StockReserved::default(),
    );

    let mut unknown_saga = good.clone();
    let saga_id = Uuid::now_v7().to_string();
    unknown_saga.headers.insert("ce_sagaid".to_owned(), saga_id);
    let mut malformed = good.clone();
    malformed.payload = b"{".to_vec();
    let mut without_id = good.clone();
    without_id.headers.remove("ce_id");
    let mut unknown_type = good.clone();
    unknown_type
        .headers
        .insert("ce_type".to_owned(), "some.other.Type".to_owned());
    let about = |field: &str| {
        let mut message = good.clone();
        message.payload = format!(r#"{{"{field}":"{}"}}"#, Uuid::now_v7()).into_bytes();
        message
    };
    let released = events::ReservationReleased::default();
    let charged = events::PaymentCharged::default();
    for (what, message) in [
        ("unknown type", unknown_type),
        ("another order", about("orderId")),
        ("another order, in proto's spelling", about("order_id")),
        ("another reservation", about("reservationId")),
        ("another payment", about("paymentId")),
        (
            "the undo's reply",
            outcome(&order, "reserve-stock:forward", &released),
        ),
        (
            "another step's reply",
            outcome(&order, "reserve-stock:forward", &charged),
        ),
        ("unknown saga", unknown_saga),
        ("malformed", malformed),
        ("without id", without_id),
    ] {
        let result = fixture.handle(message).await;
        assert!(matches!(result, Err(HandleError::Poison(_))), "{what}");
    }
    assert_eq!(fixture.count(TRANSITIONS).await, 1);
    assert_eq!(fixture.count(INBOX_ROWS).await, 0);
}

#[tokio::test]
async fn unknown_definition_version_does_not_block_the_partition() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    sqlx::query("UPDATE sagas SET definition_version = 99")
        .execute(fixture.database.pool())
        .await
        .unwrap();
    let reserved = events::StockReserved::default();
    fixture
        .deliver(&order, "reserve-stock:forward", &reserved)
        .await;
    // No inbox row, because the outcome comes again when the command is resent.
    assert_eq!(fixture.count(INBOX_ROWS).await, 0);
}

/// The payment's events arrive twice and out of order.
#[tokio::test]
async fn order_shows_the_latest_event_about_a_failed_refund() {
    let fixture = Fixture::new().await;
    let order = fixture.confirmed_order().await;
    let failed = events::RefundFailed {
        order_id: order.order_id.clone(),
        payment_id: order.payment_id.clone(),
        reason: "DECLINED".to_owned(),
        owed_minor: 1,
        ..Default::default()
    };
    let resolved = events::FailedRefundResolved {
        order_id: order.order_id.clone(),
        payment_id: order.payment_id.clone(),
        ..Default::default()
    };
    let (failed, resolved) = (outcome(&order, "", &failed), outcome(&order, "", &resolved));
    let marked = "confirmed; a refund failed, an operator must act (DECLINED)";
    for (event, version, stage) in [
        (&failed, "3", marked),
        (&failed, "3", marked),
        (&resolved, "5", "confirmed"),
        (&failed, "4", "confirmed"),
    ] {
        let mut event = event.clone();
        event.headers.remove("ce_commandid");
        (event.headers).insert("ce_aggregateversion".to_owned(), version.to_owned());
        fixture.service.outcomes.handle(event).await.unwrap();
        assert_eq!(fixture.service.get(&order.order_id).await.stage, stage);
    }
    assert_eq!(
        fixture.events(&order).await[2..],
        ["OrderRefundFailed", "OrderRefundResolved"]
    );
}

#[tokio::test]
async fn order_shows_and_publishes_the_latest_withdrawn_amount() {
    let fixture = Fixture::new().await;
    let order = fixture.confirmed_order().await;
    let marked = "confirmed; money is withdrawn";
    for (withdrawn_minor, version, stage) in [
        (500, "3", marked),
        (500, "3", marked),
        (500, "4", marked),
        (0, "6", "confirmed"),
        (500, "5", "confirmed"),
    ] {
        let closed = events::DisputeClosed {
            order_id: order.order_id.clone(),
            payment_id: order.payment_id.clone(),
            withdrawn_minor,
            ..Default::default()
        };
        let mut event = outcome(&order, "", &closed);
        event.headers.remove("ce_commandid");
        (event.headers).insert("ce_aggregateversion".to_owned(), version.to_owned());
        fixture.service.outcomes.handle(event).await.unwrap();
        assert_eq!(fixture.service.get(&order.order_id).await.stage, stage);
    }
    assert_eq!(
        fixture.events(&order).await[2..],
        ["OrderPaymentWithdrawn"; 2]
    );
}
