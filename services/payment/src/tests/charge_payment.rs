use tokio::task::JoinSet;
use uuid::Uuid;

use super::fixture::{AMOUNT, Fixture, Saga, assert_accepted};
use crate::app::{Ack, Error};

#[tokio::test]
async fn charge_is_accepted_before_the_processor_is_called() {
    let mut fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let saga = Saga::new();
    // No worker runs yet.
    saga.send_charge(&instance.app, "pm_card_visa").await;
    assert!(fixture.calls(saga).await.is_empty());
    fixture.run(instance);
    fixture.wait_for(saga, "CHARGED").await;
    let claims: i32 = sqlx::query_scalar("SELECT attempts FROM payments WHERE payment_id = $1")
        .bind(saga.payment)
        .fetch_one(fixture.database.pool())
        .await
        .unwrap();
    assert_eq!(
        claims, 1,
        "it was received through the queue, not by polling"
    );

    fixture.assert_charged_once(saga).await;
    let events = fixture.events(saga).await;
    assert_eq!(events.len(), 1);
    assert_eq!(events[0].name, "PaymentCharged");
    assert_eq!(events[0].payload["amountMinor"], AMOUNT.to_string());
    assert_eq!(events[0].payload["currency"], "EUR");
    assert_eq!(events[0].payload["orderId"], saga.order.to_string());
    assert!(
        events[0].payload["occurredAt"]
            .as_str()
            .unwrap()
            .ends_with('Z')
    );
    let headers = &events[0].headers;
    assert_eq!(headers["ce_outcome"], "final");
    assert_eq!(headers["ce_sagaid"], saga.id.to_string());
    assert_eq!(headers["ce_correlationid"], saga.id.to_string());
    assert_eq!(
        headers["ce_commandid"],
        format!("{}:charge-payment:forward", saga.id)
    );
    let calls = fixture.calls(saga).await;
    assert_eq!(calls, ["CREATE_INTENT OPEN", "CONFIRM SUCCEEDED"]);
}

#[tokio::test]
async fn charge_with_a_slow_processor_becomes_outcome_unknown() {
    let mut fixture = Fixture::new().await;
    let instance = fixture.instance_with_short_timeout("a");
    let saga = Saga::new();
    saga.send_charge(&instance.app, "pm_sim_confirm_held").await;
    let again = instance
        .app
        .open_payment(saga.charge("pm_sim_confirm_held"))
        .await;
    assert_eq!(again.unwrap(), Ack::InProgress);
    fixture.run(instance);
    fixture.wait_for(saga, "OUTCOME_UNKNOWN").await;
    assert_eq!(fixture.events(saga).await.len(), 0);

    fixture.sim.release(saga.payment).await;
    fixture.wait_for(saga, "CHARGED").await;
    fixture.assert_charged_once(saga).await;
}

#[tokio::test]
async fn duplicate_charge_returns_the_stored_outcome() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    let published = &fixture.events(saga).await[0];
    for _ in 0..3 {
        let ack = app.open_payment(saga.charge("pm_card_visa")).await;
        let Ack::Decided(outcome) = ack.unwrap() else {
            panic!("it was decided")
        };
        assert_eq!(outcome.event_id, published.event_id);
        assert_eq!(outcome.event_type, "tercet.events.v1.PaymentCharged");
        assert_eq!(outcome.payload, published.payload);
        assert_eq!(
            outcome.headers["ce_commandid"],
            published.headers["ce_commandid"]
        );
    }
    assert_eq!(fixture.events(saga).await.len(), 1);
    fixture.assert_charged_once(saga).await;
}

#[tokio::test]
async fn declined_card_is_an_outcome() {
    let (fixture, app) = Fixture::running().await;
    for (card, reason) in [
        ("pm_card_chargeDeclined", "CARD_DECLINED"),
        (
            "pm_card_chargeDeclinedInsufficientFunds",
            "INSUFFICIENT_FUNDS",
        ),
        ("pm_card_thatDoesNotExist", "RESOURCE_MISSING"),
    ] {
        let saga = Saga::new();
        saga.send_charge(&app, card).await;
        fixture.wait_for(saga, "DECLINED").await;
        let events = fixture.events(saga).await;
        assert_eq!(events.len(), 1);
        assert_eq!(events[0].name, "PaymentDeclined");
        assert_eq!(events[0].payload["reason"], reason);
        fixture.assert_untouched(saga).await;
    }
}

#[tokio::test]
async fn payment_id_of_another_saga_is_rejected() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    let other = Saga {
        id: Uuid::now_v7(),
        ..saga
    };
    let rejected = app.open_payment(other.charge("pm_card_visa")).await;
    assert!(matches!(rejected, Err(Error::Store(error)) if !error.is_transient()));
    fixture.assert_charged_once(saga).await;
}

#[tokio::test]
async fn hundred_concurrent_charges_succeed_once_each() {
    let (fixture, app) = Fixture::running().await;
    let sagas: Vec<Saga> = std::iter::repeat_with(Saga::new).take(100).collect();
    let mut calls = JoinSet::new();
    for saga in &sagas {
        let (app, saga) = (app.clone(), *saga);
        calls.spawn(async move { app.open_payment(saga.charge("pm_card_visa")).await });
    }
    for ack in calls.join_all().await {
        assert_accepted(ack);
    }
    for saga in sagas {
        fixture.wait_for(saga, "CHARGED").await;
        fixture.assert_charged_once(saga).await;
    }
}
