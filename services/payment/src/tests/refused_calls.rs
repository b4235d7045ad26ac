//! Calls that the processor refuses: what becomes of the payment, and what an operator reads.

use super::{
    faulty_gateway::{Call, Fault, FaultyGateway, Plan},
    fixture::{Fixture, Saga, TIMEOUT},
    gateway::{gateway, new_intent},
    scene::Scene,
};
use crate::gateway::{CardKind, Gateway as _, IntentState};

const REFUSED: &str = "pm_sim_confirm_refused";

#[tokio::test]
async fn refused_confirm_cancels_the_intent_and_declines_in_one_attempt() {
    let scene = Scene::with(REFUSED).await;
    let saga = scene.saga;
    scene.assert_status(saga, "DECLINED").await;
    let calls = ["CONFIRM REFUSED", "RETRIEVE_INTENT OPEN", "CANCEL CANCELED"];
    assert_eq!(scene.calls(saga).await[1..], calls);
    assert_eq!(scene.account(saga).await.intents[0]["status"], "canceled");
    let [event] = scene.events(saga).await.try_into().unwrap();
    assert_eq!(event.payload["reason"], "PARAMETER_MISSING");

    let [detail] = scene.details(saga).await.try_into().unwrap();
    let (error, message) = detail.split_once(": ").unwrap();
    assert!(error.starts_with("HTTP 400 invalid_request_error parameter_missing"));
    assert!(!event.payload.to_string().contains(message));
}

#[tokio::test]
async fn refused_confirm_is_not_declined_before_its_cancel_is_known() {
    for is_executed in [false, true] {
        let (fixture, saga) = (Fixture::new().await, Saga::new());
        let proxy = FaultyGateway::start(fixture.sim.addr).await;
        let (call, fault) = (Call::Cancel, Fault::Reset);
        proxy.plan(
            saga.payment,
            [Plan {
                call,
                fault,
                is_executed,
            }],
        );
        let instance = fixture.instance_at("a", &proxy.url());
        saga.send_charge(&instance.app, REFUSED).await;
        fixture.advance(&instance, saga).await;
        fixture.assert_status(saga, "OUTCOME_UNKNOWN").await;

        fixture.advance(&instance, saga).await;
        fixture.assert_status(saga, "DECLINED").await;
        assert_eq!(fixture.account(saga).await.intents[0]["status"], "canceled");
        let declined = fixture.events(saga).await.pop().unwrap();
        assert_eq!(declined.payload["reason"], "PARAMETER_MISSING");
    }
}

#[tokio::test]
async fn refused_confirm_of_a_captured_intent_is_a_charge() {
    let (fixture, saga) = (Fixture::new().await, Saga::new());
    let direct = gateway(&fixture.sim.url(), TIMEOUT);
    let intent = direct.create_intent(&new_intent(saga.payment.into())).await;
    let intent = intent.unwrap().id;
    let captured = direct
        .confirm_intent(&intent, saga.payment.into(), 1, CardKind::OneTime)
        .await;
    assert_eq!(captured.unwrap().state, IntentState::Succeeded);

    let instance = fixture.instance("a");
    saga.send_charge(&instance.app, "pm_card_visa").await;
    fixture.advance(&instance, saga).await;
    fixture.assert_status(saga, "CHARGED").await;
    assert_charge_id_is_stored(&fixture, saga).await;
}

#[tokio::test]
async fn id_of_the_charge_is_stored_and_kept_by_a_refund() {
    let scene = Scene::refunded().await;
    assert_charge_id_is_stored(&scene, scene.saga).await;
}

async fn assert_charge_id_is_stored(fixture: &Fixture, saga: Saga) {
    let stored = sqlx::query_scalar("SELECT gateway_charge_id FROM payments");
    let stored: String = stored.fetch_one(fixture.database.pool()).await.unwrap();
    assert_eq!(fixture.account(saga).await.charges[0]["id"], *stored);
}

#[tokio::test]
async fn declined_card_and_refused_refund_keep_their_messages() {
    let declined = Scene::with("pm_card_chargeDeclined").await;
    let refund = Scene::with("pm_sim_refund_refused").await;
    refund.undo().await;
    for (scene, start) in [(declined, "HTTP 402 card_error"), (refund, "HTTP 400")] {
        let [detail] = scene.details(scene.saga).await.try_into().unwrap();
        assert!(detail.starts_with(start), "{detail}");
        let (_, message) = detail.rsplit_once(": ").unwrap();
        let events = format!("{:?}", scene.events(scene.saga).await);
        assert!(
            message.contains(' ') && !events.contains(message),
            "{detail}"
        );
    }
}
