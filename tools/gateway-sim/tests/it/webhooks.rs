//! Webhooks, and their faults. `stripe_library` checks the signature.

use axum::{Json, Router, routing::post};
use serde_json::Value;
use tercet_gateway_sim::settings::{WebhookFault, WebhookSettings};
use tokio::{net::TcpListener, sync::mpsc, task::JoinSet, time::timeout};

use crate::client::{Sim, TIMEOUT};

#[tokio::test]
async fn webhooks_are_lost_reordered_and_doubled_in_turn() {
    use WebhookFault::{Double, Lose, None, Reorder};
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let sim = Sim::start_with(WebhookSettings {
        webhook_url: Some(format!("http://{}/", listener.local_addr().unwrap())),
        webhook_secret: "whsec_1".to_owned(),
        webhook_faults: vec![Lose, Reorder, Double, None],
    })
    .await;
    let (sender, mut received) = mpsc::unbounded_channel();
    let receive = async move |Json(event): Json<Value>| {
        let amount = event["data"]["object"]["amount"].as_i64();
        sender.send(amount.unwrap()).unwrap();
    };
    let mut server = JoinSet::new();
    server.spawn(axum::serve(listener, Router::new().route("/", post(receive))).into_future());

    let intent = sim.charged("p1", "pm_card_visa").await;
    for amount in ["1", "2", "3"] {
        let form = [("payment_intent", intent.as_str()), ("amount", amount)];
        sim.post("/v1/refunds", amount, &form).await;
    }
    let mut amounts = Vec::new();
    while amounts.len() < 3 {
        amounts.push(timeout(TIMEOUT, received.recv()).await.unwrap().unwrap());
    }
    // On a very slow machine, the third refund is made after the second was held back, and they swap their turns.
    assert!(amounts == [3, 3, 2] || amounts == [2, 2, 3], "{amounts:?}");
    let events = sim.get("/v1/events").await.body;
    assert_eq!(
        events["data"].as_array().unwrap().len(),
        4,
        "the list has all, and the capture"
    );
}
