//! Refunds never exceed the captured amount; and the cards whose refunds misbehave.

use reqwest::StatusCode;
use tercet_testbed::eventually;

use crate::client::{ApiResponse, Sim, TIMEOUT};

async fn refund(sim: &Sim, intent: &str, key: &str) -> ApiResponse {
    let form = [
        ("payment_intent", intent),
        ("amount", "1000"),
        ("metadata[refund_id]", "r1"),
    ];
    sim.post("/v1/refunds", key, &form).await
}

async fn statuses(sim: &Sim, intent: &str) -> Vec<String> {
    let listed = sim
        .get(&format!("/v1/refunds?payment_intent={intent}"))
        .await;
    let refunds = listed.body["data"].as_array().unwrap().clone();
    assert!(
        refunds
            .iter()
            .all(|refund| refund["metadata"]["refund_id"] == "r1")
    );
    refunds
        .iter()
        .map(|refund| refund["status"].as_str().unwrap().to_owned())
        .collect()
}

#[tokio::test]
async fn charge_is_refunded_once() {
    let sim = Sim::start().await;
    let intent = sim.charged("p1", "pm_card_visa").await;
    assert_eq!(
        refund(&sim, &intent, "p1").await.text("/status"),
        "succeeded"
    );
    assert!(refund(&sim, &intent, "p1").await.replayed);
    let above = refund(&sim, &intent, "p1:r1").await;
    assert_eq!(above.text("/error/code"), "charge_already_refunded");

    let records = sim.get("/sim/books").await.body;
    assert_eq!(records["refunded"]["eur"], 1000);
    assert_eq!(records["refunds"].as_array().unwrap().len(), 1);
    assert_eq!(records["refunds"][0]["idempotency_key"], "p1");
    assert_eq!(records["refunds"][0]["refund_id"], "r1");
}

#[tokio::test]
async fn refund_without_a_capture_is_rejected() {
    let sim = Sim::start().await;
    let intent = sim.intent("p1", "pm_card_visa").await;
    assert_eq!(
        refund(&sim, &intent, "p1").await.status,
        StatusCode::BAD_REQUEST
    );
    assert_eq!(
        refund(&sim, "pi_none", "p2").await.status,
        StatusCode::NOT_FOUND
    );
}

#[tokio::test]
async fn repeated_refund_gets_the_response_that_timed_out() {
    let sim = Sim::start().await;
    let intent = sim.charged("p1", "pm_sim_refund_acts_then_times_out").await;
    let form = [
        ("payment_intent", &*intent),
        ("amount", "1000"),
        ("metadata[refund_id]", "r1"),
    ];
    sim.post_without_response("/v1/refunds", "p1", &form).await;
    assert_eq!(statuses(&sim, &intent).await, ["succeeded"]);
    assert!(sim.repeat("/v1/refunds", "p1", &form).await.replayed);
    assert_eq!(statuses(&sim, &intent).await, ["succeeded"]);
}

#[tokio::test]
async fn failed_refund_succeeds_only_with_another_key() {
    let sim = Sim::start().await;
    let intent = sim.charged("p1", "pm_sim_refund_fails_once").await;
    assert_eq!(refund(&sim, &intent, "p1").await.text("/status"), "failed");
    assert_eq!(refund(&sim, &intent, "p1").await.text("/status"), "failed");
    assert_eq!(
        refund(&sim, &intent, "p1:r1").await.text("/status"),
        "succeeded"
    );
    assert_eq!(statuses(&sim, &intent).await, ["succeeded", "failed"]);
}

#[tokio::test]
async fn disputed_charge_cannot_be_refunded() {
    let sim = Sim::start().await;
    let intent = sim.charged("p1", "pm_sim_refund_refused").await;
    for key in ["p1", "p1:r1"] {
        assert_eq!(
            refund(&sim, &intent, key).await.text("/error/code"),
            "charge_disputed"
        );
    }
    assert!(statuses(&sim, &intent).await.is_empty());
}

#[tokio::test]
async fn pending_refund_succeeds_after_a_restart() {
    let sim = Sim::start().await;
    let intent = sim.charged("p1", "pm_sim_refund_pending").await;
    assert_eq!(refund(&sim, &intent, "p1").await.text("/status"), "pending");
    let sim = sim.restart().await;
    eventually("the refund succeeds", TIMEOUT, async || {
        (statuses(&sim, &intent).await == ["succeeded"]).then_some(())
    })
    .await;
}

#[tokio::test]
async fn key_of_a_refund_that_failed_late_still_returns_pending() {
    let sim = Sim::start().await;
    let intent = sim.charged("p1", "pm_sim_refund_fails_late").await;
    assert_eq!(refund(&sim, &intent, "p1").await.text("/status"), "pending");
    eventually("the refund fails", TIMEOUT, async || {
        (statuses(&sim, &intent).await == ["failed"]).then_some(())
    })
    .await;
    assert_eq!(refund(&sim, &intent, "p1").await.text("/status"), "pending");
    assert_eq!(
        refund(&sim, &intent, "p2").await.text("/status"),
        "succeeded"
    );
}
