//! The processor stores a 500 under its idempotency key, and replays it to every call with that key.

use super::{
    faulty_gateway::{Call, Fault, FaultyGateway, Plan},
    fixture::{Fixture, Saga},
    refund_part::{partial_refund, wait_for_result},
};
use crate::store::refunds::PartialRefundState;

#[tokio::test]
async fn create_with_a_stored_500_uses_the_next_key() {
    let (fixture, app) = Fixture::running().await;
    let card = "pm_sim_create_500_stored_once";
    let saga = Saga::new().charged(&fixture, &app, card).await;
    let (failed, created) = ("CREATE_INTENT UNKNOWN", "CREATE_INTENT OPEN");
    assert_eq!(
        fixture.calls(saga).await,
        [failed, failed, created, "CONFIRM SUCCEEDED"]
    );
    let account = fixture.account(saga).await;
    assert_eq!(account.charges.len(), 1, "{account:?}");
    assert_eq!(account.intents[0]["confirm_calls"], 0, "left by the 500");
}

/// The processor has an intent under the first key, so another key would create a second one.
#[tokio::test]
async fn proxys_500_to_a_create_leads_to_no_second_intent() {
    let (mut fixture, saga) = (Fixture::new().await, Saga::new());
    let proxy = FaultyGateway::start(fixture.sim.addr).await;
    let plan = Plan {
        call: Call::Create,
        fault: Fault::ServerError,
        is_executed: true,
    };
    proxy.plan(saga.payment, [plan]);
    let app = fixture.run(fixture.instance_at("a", &proxy.url()));
    saga.charged(&fixture, &app, "pm_card_visa").await;
    fixture.assert_charged_once(saga).await;
}

#[tokio::test]
async fn create_that_fails_under_every_key_declines_the_payment() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new();
    saga.send_charge(&app, "pm_sim_create_500_stored").await;
    fixture.wait_for(saga, "DECLINED").await;
    let events = fixture.events(saga).await;
    assert_eq!(events[0].payload["reason"], "PROCESSOR_ERROR");
    fixture.assert_untouched(saga).await;
}

#[tokio::test]
async fn confirm_with_a_stored_500_reads_the_intent_first() {
    let (fixture, app) = Fixture::running().await;
    let captured = Saga::new()
        .charged(&fixture, &app, "pm_sim_500_stored_acts")
        .await;
    fixture.assert_charged_once(captured).await;
    assert_eq!(
        fixture.account(captured).await.intents[0]["confirm_calls"],
        1
    );

    let card = "pm_sim_500_stored_once";
    let saga = Saga::new().charged(&fixture, &app, card).await;
    let (failed, read) = ("CONFIRM UNKNOWN", "RETRIEVE_INTENT OPEN");
    assert_eq!(
        fixture.calls(saga).await[1..],
        [failed, read, failed, read, "CONFIRM SUCCEEDED"]
    );
    let account = fixture.account(saga).await;
    assert_eq!((account.intents.len(), account.charges.len()), (1, 1));
    let key = format!("charge:{}:r1", saga.payment);
    assert_eq!(account.charges[0]["idempotency_key"], *key);
}

#[tokio::test]
async fn confirm_that_fails_under_every_key_stays_open_until_undone() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new();
    saga.send_charge(&app, "pm_sim_500_stored").await;
    fixture
        .sim
        .wait_for_calls("confirm", saga.payment, 10)
        .await;
    fixture.assert_status(saga, "OUTCOME_UNKNOWN").await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "VOIDED").await;
    fixture.assert_untouched(saga).await;
}

#[tokio::test]
async fn refund_with_a_stored_500_reads_the_refunds_first() {
    let (fixture, app) = Fixture::running().await;
    for (card, key) in [
        ("pm_sim_refund_500_stored_acts", ""),
        ("pm_sim_refund_500_stored_once", ":r1"),
    ] {
        let saga = Saga::new().charged(&fixture, &app, card).await;
        saga.send_refund(&app).await;
        fixture.wait_for(saga, "REFUNDED").await;
        let account = fixture.account(saga).await;
        account.assert_refunded_once(saga.payment, &format!("{}{key}", saga.payment));
        assert_eq!(account.refunds.len(), 1);
    }
}

/// The processor may still complete the first request, and the charge has room for both.
#[tokio::test]
async fn small_refund_with_a_stored_500_gets_no_second_key() {
    let (fixture, app) = Fixture::running().await;
    for (card, state, refunds) in [
        (
            "pm_sim_refund_500_stored_once",
            PartialRefundState::Refused,
            0,
        ),
        (
            "pm_sim_refund_500_stored_acts",
            PartialRefundState::Succeeded,
            1,
        ),
    ] {
        let saga = Saga::new().charged(&fixture, &app, card).await;
        assert_eq!(
            wait_for_result(&app, &partial_refund(saga, 680)).await,
            state
        );
        assert_eq!(fixture.account(saga).await.refunds.len(), refunds);
    }
}
