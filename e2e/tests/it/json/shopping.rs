//! What a shop's pages need without a stream or a second service: waiting, stock, a challenge's end, and filters.

use http::Method;
use serde_json::{Value, json};
use tercet_harness::stack::Part;
use tercet_testbed::eventually;
use time::{Duration, OffsetDateTime, format_description::well_known::Rfc3339};

use super::{Api, SKU, answered, basket, send, start};
use crate::fixture::{self, FINISHES_WITHIN, Fixture, SOON, checkout::CHALLENGED};

#[test]
fn calls_wait_and_show_the_stock_and_filter() {
    fixture::run(async {
        let (mut fixture, api) = start("json-shopping", &[]).await;
        let confirmed = wait_ends_with_the_order_or_its_time(&mut fixture, &api).await;
        let cancelled = wait_ends_with_a_challenge(&fixture, &api).await;
        lists_are_filtered(&api, &confirmed, &cancelled).await;
        stock_is_shown_while_inventory_answers(&mut fixture, &api).await;
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.close().await;
    });
}

fn time(value: &Value) -> OffsetDateTime {
    OffsetDateTime::parse(value.as_str().unwrap(), &Rfc3339).unwrap()
}

fn path(order: &Value) -> String {
    format!("/v1/orders/{}", order["orderId"].as_str().unwrap())
}

/// Repeats the call until its order has this value. A wait may be too short for a slow machine.
async fn order_with(
    request: impl Fn() -> reqwest::RequestBuilder,
    field: &str,
    value: Value,
) -> Value {
    eventually(field, SOON, async || {
        let order = answered(&request).await.ok()["order"].take();
        (order[field] == value).then_some(order)
    })
    .await
}

async fn wait_ends_with_the_order_or_its_time(fixture: &mut Fixture, api: &Api) -> Value {
    let place = |seconds: i32| {
        let mut order = basket();
        order["waitSeconds"] = json!(seconds);
        api.place("waits", &order)
    };
    send(place(-1)).await.assert_error(400, "INVALID_REQUEST");

    // An order that cannot finish is returned as it is, also if the call's deadline is shorter than the wait.
    fixture.stack.freeze(Part::Payment).unwrap();
    let began = tokio::time::Instant::now();
    let pending = answered(|| place(1)).await.ok()["order"].take();
    assert!(began.elapsed() >= Duration::SECOND);
    let read = format!("{}?waitSeconds=600", path(&pending));
    let short = answered(|| api.get(&read).header("grpc-timeout", "2S")).await;
    assert_eq!(short.ok()["order"]["state"], "STATE_PENDING");
    fixture.stack.unfreeze(Part::Payment).unwrap();

    // Without a wait, a repeated call gets the first response for ever.
    let confirmed = order_with(|| place(8), "state", json!("STATE_CONFIRMED")).await;
    assert_eq!(confirmed["orderId"], pending["orderId"]);
    let replay = answered(|| place(0)).await.ok();
    assert_eq!(replay["order"]["state"], "STATE_PENDING");
    confirmed
}

async fn wait_ends_with_a_challenge(fixture: &Fixture, api: &Api) -> Value {
    let mut order = basket();
    (order["paymentMethod"], order["customerPresent"]) = (json!(CHALLENGED), json!(true));
    order["waitSeconds"] = json!(8);
    let place = || api.place("challenged", &order);
    let open = order_with(place, "challengeRequired", json!(true)).await;
    let challenge = api.read(&format!("{}/challenge", path(&open))).await;
    let earliest = time(&open["createTime"]) + Duration::minutes(15);
    let allowed = earliest..=time(&challenge["expireTime"]);
    assert!(
        allowed.contains(&time(&open["challengeExpireTime"])),
        "{open}"
    );
    let pending = api.read("/v1/orders?state=STATE_PENDING").await;
    assert_eq!(pending["orders"], json!([open]));

    let payment = open["paymentId"].as_str().unwrap();
    let fail = format!("sim/authenticate/{payment}?result=failed");
    fixture.post_to_processor(&fail, &[]).await;
    let check = format!("{}/challenge:check?waitSeconds=8", path(&open));
    let check = || api.request(Method::POST, &check);
    let cancelled = order_with(check, "state", json!("STATE_CANCELLED")).await;
    assert!(cancelled["challengeExpireTime"].is_null());
    cancelled
}

async fn lists_are_filtered(api: &Api, first: &Value, second: &Value) {
    let border = second["createTime"].as_str().unwrap();
    // As people type it: `+` is not encoded.
    let with_offset = border.replace('Z', "+00:00");
    for (query, expected) in [
        ("state=STATE_CONFIRMED".to_owned(), vec![first]),
        ("state=cancelled".to_owned(), vec![second]),
        ("state=pending".to_owned(), vec![]),
        (format!("startTime={border}"), vec![second]),
        (format!("endTime={with_offset}"), vec![first]),
        (format!("state=confirmed&startTime={border}"), vec![]),
        ("startTime=2000-01-01".to_owned(), vec![second, first]),
        ("state=confirmed&reference=none".to_owned(), vec![]),
    ] {
        let page = api.read(&format!("/v1/orders?{query}")).await;
        assert_eq!(page["orders"], json!(expected), "{query}");
    }
    let page = api.read("/v1/orders?startTime=2000-01-01&pageSize=1").await;
    let token = page["nextPageToken"].as_str().unwrap();
    let next = format!("/v1/orders?startTime=2000-01-01&pageToken={token}");
    assert_eq!(api.read(&next).await["orders"], json!([first]));
    for query in [
        format!("startTime=2001-01-01&pageToken={token}"),
        "startTime=2001-01-01&endTime=2000-01-01".to_owned(),
        "state=shipped".to_owned(),
    ] {
        let refused = send(api.get(&format!("/v1/orders?{query}"))).await;
        assert_eq!(refused.status, 400, "{query}");
    }
}

async fn stock_is_shown_while_inventory_answers(fixture: &mut Fixture, api: &Api) {
    fixture.api.offer("E2E-LAST", 1).await;
    let lines = json!([{"sku": SKU, "quantity": 1}, {"sku": "E2E-LAST", "quantity": 2}]);
    let request =
        json!({"customerId": "ada", "currency": "EUR", "validateOnly": true, "lines": lines});
    let quote = async || answered(|| api.place("unused", &request)).await.ok();
    let in_stock = async |sku: &str| {
        let page = api.read("/v1/products").await;
        let mut products = page["products"].as_array().unwrap().iter();
        products.find(|it| it["sku"] == sku).unwrap()["inStock"].as_bool()
    };
    let known = async || Some(quote().await).filter(|it| !it["inStock"].is_null());
    let short = eventually("the quote has the stock", SOON, known).await;
    let missing = json!([{"sku": "E2E-LAST", "requested": "2", "available": "1"}]);
    assert_eq!(
        (&short["inStock"], &short["missingLines"]),
        (&json!(false), &missing)
    );
    assert!(eventually("it is known", SOON, async || in_stock("E2E-LAST").await).await);
    let last = fixture.api.place("pm_card_visa", &[("E2E-LAST", 1)]).await;
    fixture.api.ended(&last.order_id).await;
    assert!(!eventually("it is known", SOON, async || in_stock("E2E-LAST").await).await);

    // Nothing is shown as sold out because inventory-service is away.
    fixture.stack.freeze(Part::Inventory).unwrap();
    let (unknown, product) = (quote().await, in_stock(SKU).await);
    fixture.stack.unfreeze(Part::Inventory).unwrap();
    assert!(
        unknown["inStock"].is_null() && product.is_none(),
        "{unknown}"
    );
    assert_eq!(unknown["missingLines"], json!([]));
}
