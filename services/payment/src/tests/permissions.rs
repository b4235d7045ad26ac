//! A restricted API key that lacks a permission.

use tercet_service_kit::startup::Dependency as _;
use tercet_testbed::eventually;

use super::{
    faulty_gateway::FaultyGateway,
    fixture::{Fixture, KEY, Saga, TIMEOUT, WITHIN, gateway_with_key},
    gateway::{any_time, gateway},
    scene::Scene,
    sim::Sim,
};
use crate::gateway::{Gateway as _, HttpProcessor};

const RESTRICTED: &str = "rk_test_sesame";

pub(crate) fn restricted(url: &str) -> HttpProcessor {
    gateway_with_key(url, RESTRICTED, TIMEOUT).unwrap()
}

#[tokio::test]
async fn readiness_names_each_missing_permission_until_it_is_granted() {
    let sim = Sim::start().await;
    for (forbidden, name) in [
        ("payment_intent", "Payment Intents: Write"),
        ("payment_intent_write", "Payment Intents: Write"),
        ("refund", "Charges and Refunds: Write"),
        ("refund_write", "Charges and Refunds: Write"),
        ("dispute", "Disputes: Read"),
        ("event", "Events: Read"),
    ] {
        sim.forbid(RESTRICTED, forbidden).await;
        let gateway = restricted(&sim.url());
        let reason = gateway.clone().check().await.unwrap_err();
        assert!(reason.contains(&format!("\"{name}\" (rak_")), "{reason}");
        assert_eq!(reason.matches("rak_").count(), 1, "{reason}");
        assert!(!reason.contains("sesame"), "{reason}");

        sim.forbid(RESTRICTED, "").await;
        eventually("the check passes", WITHIN, async || {
            gateway.clone().check().await.ok()
        })
        .await;
    }
}

#[tokio::test]
async fn key_with_all_permissions_is_probed_once() {
    let sim = Sim::start().await;
    let proxy = FaultyGateway::start(sim.addr).await;
    let mut gateway = restricted(&proxy.url());
    for _ in 0..5 {
        gateway.check().await.unwrap();
    }
    let requests = proxy.requests();
    let count = |method| requests.iter().filter(|it| it.starts_with(method)).count();
    assert_eq!((count("GET"), count("POST")), (3, 2), "{requests:#?}");
}

#[tokio::test]
async fn permission_that_is_taken_away_is_named_after_its_next_call() {
    let sim = Sim::start().await;
    let mut gateway = gateway(&sim.url(), TIMEOUT);
    gateway.check().await.unwrap();
    sim.forbid(KEY, "event").await;
    gateway.list_events(any_time().start).await.unwrap_err();
    assert!(gateway.check().await.unwrap_err().contains("Events: Read"));
}

#[tokio::test]
async fn forbidden_charge_waits_for_the_permission() {
    let (fixture, saga) = (Fixture::new().await, Saga::new());
    fixture.sim.forbid(KEY, "payment_intent_write").await;
    let instance = fixture.instance("a");
    saga.send_charge(&instance.app, "pm_card_visa").await;
    fixture.advance(&instance, saga).await;
    fixture.assert_status(saga, "OUTCOME_UNKNOWN").await;
    let [detail] = fixture.details(saga).await.try_into().unwrap();
    assert!(detail.contains("rak_payment_intent_write"), "{detail}");

    fixture.sim.forbid(KEY, "").await;
    fixture.advance(&instance, saga).await;
    fixture.assert_charged_once(saga).await;
}

/// The refusal of such a refund would be final.
#[tokio::test]
async fn forbidden_refund_of_a_cancel_waits_for_the_permission() {
    let scene = Scene::with("pm_card_visa").await;
    scene.sim.forbid(KEY, "refund_write").await;
    scene.cancel().await;
    scene.assert_status(scene.saga, "REFUNDING").await;
    scene.sim.forbid(KEY, "").await;
    scene.step().await;
    scene.assert_status(scene.saga, "REFUNDED").await;
}
