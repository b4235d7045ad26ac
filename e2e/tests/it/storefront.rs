//! `examples/storefront` in Chromium. Each purchase of `e2e/browser/storefront.js` has a product of its own.

use std::net::SocketAddr;

use serde_json::{Value, json};
use tercet_testbed::{
    local::{built, free_port},
    process::{Process, ProcessOptions, Ready},
};

use crate::{
    console::{browse, browser},
    evidence::Story,
    fixture::{self, FINISHES_WITHIN, Fixture, PRICE_MINOR, SOON, receiver::SECRET},
    json::Api,
    layers::root,
};

/// Two units and shipping.
const TOTAL_MINOR: i64 = 2 * PRICE_MINOR + 490;
/// The product, and why its order is cancelled.
type Purchase = (&'static str, Option<&'static str>);
const PURCHASES: [Purchase; 5] = [
    ("PASSED", None),
    ("FAILED", Some("AUTHENTICATION_FAILED")),
    ("ABANDONED", Some("AUTHENTICATION_EXPIRED")),
    ("TAB-CLOSED", None),
    ("DOUBLE-CLICK", None),
];
/// Those of `storefront-stripe.js`.
const WITH_STRIPE_JS: [Purchase; 3] = [
    ("PLAIN", None),
    ("APPROVED", None),
    ("REJECTED", Some("AUTHENTICATION_FAILED")),
];

#[test]
#[ignore = "needs storefront-browser: make test-all"]
fn only_a_passed_challenge_moves_money_and_stock() {
    fixture::run(Box::pin(visit("storefront.js", "", &PURCHASES)));
}

#[test]
#[ignore = "needs storefront-browser: make test-all"]
fn payment_element_pays_with_and_without_a_challenge() {
    let visits = visit("storefront-stripe.js", "pk_test_shop", &WITH_STRIPE_JS);
    fixture::run(Box::pin(visits));
}

#[test]
#[ignore = "needs storefront-browser: make test-all"]
fn basket_is_paid_once_across_reloads_tabs_and_restarts() {
    fixture::run(Box::pin(pay_once(None)));
}

#[test]
#[ignore = "needs storefront-browser: make test-all"]
fn direct_payment_survives_the_loss_of_each_response() {
    fixture::run(Box::pin(pay_once(Some("direct payment"))));
}

#[test]
#[ignore = "needs storefront-browser: make test-all"]
fn challenge_survives_the_loss_of_each_response() {
    fixture::run(Box::pin(pay_once(Some("challenge"))));
}

#[test]
#[ignore = "needs storefront-browser: make test-all"]
fn cancel_survives_the_loss_of_each_response() {
    fixture::run(Box::pin(pay_once(Some("cancel"))));
}

/// The script starts the shop, and checks the card processor's records.
async fn pay_once(journey: Option<&str>) {
    let (fixture, api) = crate::json::start("storefront", &[]).await;
    fixture.api.offer("ONCE", 1_000).await;
    let port = free_port();
    let scene = json!({
        "gateway": fixture.sources.gateway_url,
        "api": api.address,
        "python": built("storefront-python").expect("scripts/setup.sh storefront"),
        "shop": root().join("examples/storefront/shop.py"),
        "port": port,
        "sku": "ONCE",
        "journey": journey,
    });
    let url = format!("http://127.0.0.1:{port}");
    browse(&url, &browser(), "storefront-once.js", scene).await;
    fixture.all_ended(FINISHES_WITHIN).await;
    // The other cases leave the debt of a failed refund, which the audit reports.
    if journey.is_some() {
        fixture.audit().await;
    }
    fixture.remove().await;
}

async fn visit(script: &str, publishable_key: &str, purchases: &[Purchase]) {
    let address = SocketAddr::from(([127, 0, 0, 1], free_port()));
    let url = format!("http://{address}/webhook");
    let variables = [
        ("ORDER_CHALLENGE_SECONDS", "30"),
        ("ORDER_WEBHOOKS", "shop"),
        ("ORDER_WEBHOOK_SHOP_URL", &url),
        ("ORDER_WEBHOOK_SHOP_SECRET", SECRET),
    ];
    let (fixture, api) = crate::json::start("storefront", &variables).await;
    for (sku, _) in purchases {
        fixture.api.offer(sku, 10).await;
    }
    fixture.api.offer("SOLD-OUT", 1).await;
    fixture.api.adjust("SOLD-OUT", -1).await;
    let log = fixture.stack.directory().join("storefront.log");
    let mut shop = Process::start(ProcessOptions {
        name: "storefront".to_owned(),
        program: built("storefront-python").expect("scripts/setup.sh storefront"),
        arguments: vec![
            root()
                .join("examples/storefront/shop.py")
                .display()
                .to_string(),
        ],
        variables: vec![
            ("ORDER_HTTP_ADDR".to_owned(), api.address.clone()),
            ("ORDER_WEBHOOK_SHOP_SECRET".to_owned(), SECRET.to_owned()),
            ("STOREFRONT_PORT".to_owned(), address.port().to_string()),
            (
                "STRIPE_PUBLISHABLE_KEY".to_owned(),
                publishable_key.to_owned(),
            ),
        ],
        log: log.clone(),
        ready: Ready::Tcp(address),
    })
    .unwrap();
    shop.wait_ready(SOON).await.unwrap();
    let scene =
        json!({"gateway": fixture.sources.gateway_url, "api": format!("http://{}", api.address)});
    browse(&format!("http://{address}"), &browser(), script, scene).await;
    fixture.all_ended(FINISHES_WITHIN).await;

    assert_money_and_stock(&fixture, &api, purchases).await;
    let log = std::fs::read_to_string(log).unwrap();
    assert!(
        !log.contains("_secret") && !log.contains("Traceback"),
        "{log}"
    );
    drop(shop);
    fixture.close().await;
}

async fn assert_money_and_stock(fixture: &Fixture, api: &Api, purchases: &[Purchase]) {
    let books = reqwest::get(format!("{}/sim/books", fixture.sources.gateway_url))
        .await
        .unwrap();
    let (books, list): (Value, _) = (books.json().await.unwrap(), api.read("/v1/orders").await);
    let (intents, orders) = (
        books["intents"].as_array().unwrap(),
        list["orders"].as_array().unwrap(),
    );
    assert_eq!([intents.len(), orders.len()], [purchases.len(); 2]);
    let refunds = books["refunds"].as_array().unwrap().iter();
    let refunded: Vec<_> = refunds.map(|it| it["amount"].as_i64()).collect();
    let returned = purchases.iter().filter(|(sku, _)| *sku == "PASSED");
    let expected: Vec<_> = returned.map(|_| Some(PRICE_MINOR)).collect();
    assert_eq!(refunded, expected);
    for &(sku, reason) in purchases {
        let order = orders
            .iter()
            .find(|it| it["lines"][0]["sku"] == sku)
            .unwrap();
        assert_eq!(order["cancelReason"]["reason"].as_str(), reason, "{order}");
        let (captured, on_hand) =
            reason.map_or((TOTAL_MINOR, 8 + i64::from(sku == "PASSED")), |_| (0, 10));
        let intent = intents
            .iter()
            .find(|it| it["reference"] == order["reference"])
            .unwrap();
        assert!(
            intent["captured"] == captured && intent["held"] == 0,
            "{sku}: {intent}"
        );
        assert_ne!(intent["status"], "requires_action", "{sku}");
        let order = fixture.api.ended(order["orderId"].as_str().unwrap()).await;
        assert_eq!(
            Story::of(fixture, &order).await.stock_of(sku),
            (on_hand, 0),
            "{sku}"
        );
    }
}
