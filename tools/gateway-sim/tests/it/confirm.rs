//! Each card: the response of a confirm, its effect, and the response of a repeated confirm.

use reqwest::StatusCode;

use crate::client::{Sim, TIMEOUT, cancel, confirm};

#[tokio::test]
async fn approved_card_is_charged_once() {
    let sim = Sim::start().await;
    let id = sim.charged("p1", "pm_card_visa").await;

    let again = sim.post(&confirm(&id), "charge:p1", &[]).await;
    assert!(again.replayed);
    assert_eq!(again.text("/status"), "succeeded");
    let other_key = sim.post(&confirm(&id), "another", &[]).await;
    assert_eq!(
        other_key.text("/error/code"),
        "payment_intent_unexpected_state"
    );
    assert_eq!(other_key.text("/error/payment_intent/status"), "succeeded");

    let records = sim.get("/sim/books").await.body;
    assert_eq!(records["captures"], 1);
    assert_eq!(records["captured"]["eur"], 1000);
    assert_eq!(records["charges"][0]["idempotency_key"], "charge:p1");
    assert_eq!(records["intents"][0]["payment_id"], "p1");
}

#[tokio::test]
async fn declined_cards_get_402_also_when_repeated() {
    let sim = Sim::start().await;
    let cards = [
        ("p1", "pm_card_chargeDeclined", "generic_decline"),
        (
            "p2",
            "pm_card_chargeDeclinedInsufficientFunds",
            "insufficient_funds",
        ),
    ];
    for (payment, card, decline_code) in cards {
        let id = sim.intent(payment, card).await;
        let key = format!("charge:{payment}");
        for replayed in [false, true] {
            let declined = sim.post(&confirm(&id), &key, &[]).await;
            assert_eq!(declined.status, StatusCode::PAYMENT_REQUIRED);
            assert_eq!(declined.text("/error/code"), "card_declined");
            assert_eq!(declined.text("/error/decline_code"), decline_code);
            assert_eq!(declined.replayed, replayed);
        }
    }
    assert_eq!(sim.captures().await, 0);
}

#[tokio::test]
async fn repeated_confirm_gets_the_response_that_timed_out() {
    let sim = Sim::start().await;
    let id = sim.intent("p1", "pm_sim_confirm_acts_then_times_out").await;
    sim.post_without_response(&confirm(&id), "charge:p1", &[])
        .await;
    assert_eq!(sim.captures().await, 1);
    let again = sim.repeat(&confirm(&id), "charge:p1", &[]).await;
    assert!(again.replayed);
    assert_eq!(again.text("/status"), "succeeded");
    assert_eq!(sim.captures().await, 1);
}

#[tokio::test]
async fn confirm_times_out_until_the_payment_is_released() {
    let sim = Sim::start().await;
    let id = sim.intent("p1", "pm_sim_confirm_acts_untold").await;
    for _ in 0..2 {
        sim.post_without_response(&confirm(&id), "charge:p1", &[])
            .await;
        assert_eq!(sim.captures().await, 1);
    }
    let too_late = sim.post(&cancel(&id), "cancel:p1", &[]).await;
    assert_eq!(too_late.text("/error/payment_intent/status"), "succeeded");
    sim.post("/sim/release/p1", "r", &[]).await;
    let released = sim.repeat(&confirm(&id), "charge:p1", &[]).await;
    assert!(released.replayed);
    assert_eq!(released.text("/status"), "succeeded");
    assert_eq!(sim.captures().await, 1);
}

#[tokio::test]
async fn confirm_that_timed_out_without_capture_captures_when_repeated() {
    let sim = Sim::start().await;
    let id = sim.intent("p1", "pm_sim_confirm_times_out").await;
    sim.post_without_response(&confirm(&id), "charge:p1", &[])
        .await;
    assert_eq!(sim.captures().await, 0);

    // The number of confirms survives a restart.
    let sim = sim.restart().await;
    let again = sim.post(&confirm(&id), "charge:p1", &[]).await;
    assert!(!again.replayed);
    assert_eq!(again.text("/status"), "succeeded");
    assert_eq!(sim.captures().await, 1);
}

#[tokio::test]
async fn late_confirm_keeps_its_key_in_use_and_then_captures() {
    let (sim, id, busy) = Sim::during_a_late_confirm(confirm, "charge:p1").await;
    assert_eq!(busy.status, StatusCode::CONFLICT);
    assert_eq!(busy.text("/error/code"), "idempotency_key_in_use");

    eventually(async || sim.captures().await == 1).await;
    assert!(sim.repeat(&confirm(&id), "charge:p1", &[]).await.replayed);
}

#[tokio::test]
async fn cancel_prevents_a_late_capture() {
    let (sim, id, cancelled) = Sim::during_a_late_confirm(cancel, "cancel:p1").await;
    assert_eq!(cancelled.text("/status"), "canceled");

    // Once its key is free again, the late confirm has been processed.
    let late = sim.repeat(&confirm(&id), "charge:p1", &[]).await;
    assert_eq!(late.text("/error/payment_intent/status"), "canceled");
    assert_eq!(sim.captures().await, 0);
}

#[tokio::test]
async fn held_confirm_captures_after_its_release() {
    let sim = Sim::start().await;
    let id = sim.intent("p1", "pm_sim_confirm_held").await;
    sim.post_without_response(&confirm(&id), "charge:p1", &[])
        .await;
    assert_eq!(sim.captures().await, 0);
    assert_eq!(
        sim.post("/sim/release/p1", "r", &[]).await.status,
        StatusCode::OK
    );
    eventually(async || sim.captures().await == 1).await;
}

#[tokio::test]
async fn cancel_ends_a_held_confirm() {
    let sim = Sim::start().await;
    let id = sim.intent("p1", "pm_sim_confirm_held").await;
    sim.post_without_response(&confirm(&id), "charge:p1", &[])
        .await;
    assert_eq!(
        sim.post(&cancel(&id), "cancel:p1", &[])
            .await
            .text("/status"),
        "canceled"
    );
    let late = sim.repeat(&confirm(&id), "charge:p1", &[]).await;
    assert_eq!(late.text("/error/payment_intent/status"), "canceled");
    assert_eq!(sim.captures().await, 0);
}

#[tokio::test]
async fn stored_500_is_replayed_and_the_intent_has_the_real_status() {
    let sim = Sim::start().await;
    let cards = [
        ("p1", "pm_sim_500_stored", "requires_confirmation"),
        ("p2", "pm_sim_500_stored_acts", "succeeded"),
    ];
    for (payment, card, status) in cards {
        let id = sim.intent(payment, card).await;
        for replayed in [false, true] {
            let failed = sim
                .post(&confirm(&id), &format!("charge:{payment}"), &[])
                .await;
            assert_eq!(failed.status, StatusCode::INTERNAL_SERVER_ERROR);
            assert_eq!(failed.replayed, replayed);
        }
        let intent = sim.get(&format!("/v1/payment_intents/{id}")).await;
        assert_eq!(intent.text("/status"), status);
    }
}

#[tokio::test]
async fn slow_card_is_charged() {
    let sim = Sim::start().await;
    sim.charged("p1", "pm_sim_slow").await;
    assert_eq!(sim.captures().await, 1);
}

#[tokio::test]
async fn captured_intent_cannot_be_cancelled() {
    let sim = Sim::start().await;
    let id = sim.charged("p1", "pm_card_visa").await;
    let refused = sim.post(&cancel(&id), "cancel:p1", &[]).await;
    assert_eq!(refused.status, StatusCode::BAD_REQUEST);
    assert_eq!(refused.text("/error/payment_intent/status"), "succeeded");
}

/// Polls until the condition is true.
async fn eventually(mut holds: impl AsyncFnMut() -> bool) {
    tercet_testbed::eventually("the condition", TIMEOUT, async || {
        holds().await.then_some(())
    })
    .await;
}
