//! Idempotency keys, search and lists, and invalid requests.

use reqwest::StatusCode;

use crate::client::{Sim, confirm};

#[tokio::test]
async fn key_keeps_its_response_after_a_restart() {
    let sim = Sim::start().await;
    let id = sim.intent("p1", "pm_card_visa").await;
    let sim = sim.restart().await;
    assert_eq!(sim.intent("p1", "pm_card_visa").await, id);

    let form = [
        ("amount", "2000"),
        ("currency", "eur"),
        ("payment_method", "pm_card_visa"),
    ];
    let other = sim.post("/v1/payment_intents", "create:p1", &form).await;
    assert_eq!(other.status, StatusCode::BAD_REQUEST);
    assert_eq!(other.text("/error/type"), "idempotency_error");
}

#[tokio::test]
async fn twenty_concurrent_requests_with_one_key_capture_once() {
    let sim = Sim::start().await;
    let id = sim.intent("p1", "pm_card_visa").await;
    let path = confirm(&id);
    let confirms = (0..20).map(|_| sim.post(&path, "charge:p1", &[]));
    for response in futures::future::join_all(confirms).await {
        assert!(matches!(
            response.status,
            StatusCode::OK | StatusCode::CONFLICT
        ));
    }
    assert_eq!(sim.captures().await, 1);
}

#[tokio::test]
async fn intents_are_found_by_payment_and_listed_newest_first() {
    let sim = Sim::start().await;
    let first = sim.intent("p1", "pm_card_visa").await;
    let second = sim.intent("p2", "pm_card_visa").await;

    let found = sim
        .get("/v1/payment_intents/search?query=metadata['payment_id']:'p1'")
        .await;
    assert_eq!(found.body["data"].as_array().unwrap().len(), 1);
    assert_eq!(found.text("/data/0/id"), first);
    let none = sim
        .get("/v1/payment_intents/search?query=metadata['payment_id']:'p'")
        .await;
    assert_eq!(none.body["data"].as_array().unwrap().len(), 0);

    let page = sim.get("/v1/payment_intents?limit=1").await;
    assert_eq!(page.text("/data/0/id"), second);
    assert_eq!(page.body["has_more"], true);
    let next = sim
        .get(&format!(
            "/v1/payment_intents?limit=1&starting_after={second}"
        ))
        .await;
    assert_eq!(next.text("/data/0/id"), first);
    assert_eq!(next.body["has_more"], false);
}

#[tokio::test]
async fn invalid_requests_are_rejected_and_do_not_use_up_the_key() {
    let sim = Sim::start().await;
    let wrong: [&[(&str, &str)]; 5] = [
        &[("currency", "eur")],
        &[("amount", "0"), ("currency", "eur")],
        &[("amount", "50"), ("currency", "euro")],
        &[
            ("amount", "50"),
            ("currency", "eur"),
            ("payment_method", "pm_unknown"),
        ],
        &[("amount", "50"), ("currency", "eur"), ("ammount", "1")],
    ];
    for form in wrong {
        let refused = sim.post("/v1/payment_intents", "k", form).await;
        assert_eq!(refused.status, StatusCode::BAD_REQUEST, "{form:?}");
        assert_eq!(refused.text("/error/type"), "invalid_request_error");
    }
    let right = [("amount", "50"), ("currency", "eur")];
    let created = sim.post("/v1/payment_intents", "k", &right).await;
    assert_eq!(created.text("/status"), "requires_payment_method");

    assert_eq!(
        sim.post(&confirm("pi_none"), "c", &[]).await.status,
        StatusCode::NOT_FOUND
    );
    assert_eq!(
        sim.get("/v1/payment_intents/pi_none").await.status,
        StatusCode::NOT_FOUND
    );
    let url = format!("http://{}/v1/payment_intents", sim.addr);
    assert_eq!(
        reqwest::get(url).await.unwrap().status(),
        StatusCode::UNAUTHORIZED
    );
}

#[tokio::test]
async fn amounts_outside_stripes_limits_are_rejected() {
    let sim = Sim::start().await;
    for (amount, currency, code) in [
        ("49", "eur", "amount_too_small"),
        ("100000000", "eur", "amount_too_large"),
        ("5124", "kwd", "parameter_invalid_integer"),
    ] {
        let form = [("amount", amount), ("currency", currency)];
        let created = sim.post("/v1/payment_intents", "key", &form).await;
        assert_eq!(created.text("/error/code"), code);
    }
}
