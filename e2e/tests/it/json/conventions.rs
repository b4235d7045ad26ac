//! What HTTP's tools expect: HEAD, quoted keys, health checks, idle connections, and their own field names in errors.

use http::Method;
use serde_json::{Value, json};
use tercet_testbed::eventually;
use tokio::{io::AsyncReadExt as _, net::TcpStream, time::timeout};

use super::{Api, SKU, answered, basket, send, start};
use crate::{
    fixture::{self, FINISHES_WITHIN, Fixture, SOON},
    layers::root,
};

#[test]
fn json_port_follows_the_conventions_of_http() {
    fixture::run(async {
        let variables = [
            ("ORDER_HTTP_IDLE_SECONDS", "3"),
            ("ORDER_HTTP_HOSTS", "shop"),
        ];
        let (fixture, mut api) = start("json-conventions", &variables).await;
        // A pooled connection could be closed just as it is used.
        let client = reqwest::Client::builder().no_proxy();
        api.client = client.pool_max_idle_per_host(0).build().unwrap();
        let mut idle = TcpStream::connect(&api.address).await.unwrap();

        let id = quoted_key_is_its_content(&fixture, &api).await;
        finished_stream_is_not_opened_again(&api, &id).await;
        head_has_the_headers_of_get(&api).await;
        errors_name_fields_as_they_were_sent(&api).await;
        readmes_order_is_valid_by_the_schema(&api).await;
        let compressed = api
            .place("zipped", &basket())
            .header("content-encoding", "gzip");
        assert_eq!(send(compressed).await.status, 415);
        for path in ["/healthz", "/readyz"] {
            let check = async || send(api.get(path).header("host", "balancer")).await.status;
            eventually(path, SOON, async || (check().await == 200).then_some(())).await;
        }
        // The default would be 75 seconds.
        let minute = std::time::Duration::from_mins(1);
        let closed = timeout(minute, idle.read_to_end(&mut Vec::new())).await;
        assert!(closed.is_ok(), "the idle connection is still open");
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.close().await;
    });
}

/// Returns the id of a confirmed order.
async fn quoted_key_is_its_content(fixture: &Fixture, api: &Api) -> String {
    let mut order = basket();
    order["lines"][0]["quantity"] = json!(3);
    let place =
        async |key| answered(|| api.place(key, &order)).await.ok()["order"]["orderId"].take();
    let placed = place("\"first\"").await;
    assert_eq!(place("first").await, placed);
    let id = placed.as_str().unwrap();
    fixture.api.ended(id).await;

    let take_back = async |key| {
        let request = || api.request(Method::POST, &format!("/v1/orders/{id}:return"));
        let one = json!({"lines": [{"sku": SKU, "quantity": 1}]});
        let answer = answered(|| request().header("Idempotency-Key", key).json(&one)).await;
        answer.ok()["orderReturn"]["returnId"].take()
    };
    let taken = take_back("\"back\"").await;
    assert_eq!(take_back("back").await, taken);
    fixture.all_ended(FINISHES_WITHIN).await;

    // As an earlier release has stored them.
    let with_quotes = r#"UPDATE idempotency_keys SET key = '"first"' WHERE key = 'first';
                         UPDATE orders SET after_sale = jsonb_set(after_sale, '{returns,0,key}', '"\"old\""')"#;
    let update = sqlx::raw_sql(with_quotes).execute(&fixture.pools.order);
    update.await.unwrap();
    assert_eq!(place("\"first\"").await, placed);
    assert_eq!(take_back("\"old\"").await, taken);
    id.to_owned()
}

async fn finished_stream_is_not_opened_again(api: &Api, id: &str) {
    let watch = || api.get(&format!("/v1/orders/{id}:watch"));
    let events = watch().send().await.unwrap().text().await.unwrap();
    let (_, last_id) = events.rsplit_once("id: ").expect(&events);
    let again = send(watch().header("Last-Event-ID", last_id.trim())).await;
    assert_eq!(again.status, 204);
}

async fn head_has_the_headers_of_get(api: &Api) {
    for (path, status) in [
        ("/v1/orders", 200),
        ("/openapi.json", 200),
        ("/v1/orders/none", 400),
    ] {
        let head = api.request(Method::HEAD, path).send().await.unwrap();
        let get = send(api.get(path)).await;
        assert_eq!([head.status().as_u16(), get.status], [status; 2], "{path}");
        for name in ["content-type", "content-length"] {
            assert_eq!(head.headers()[name], get.headers[name], "{path}");
        }
    }
}

async fn errors_name_fields_as_they_were_sent(api: &Api) {
    let place = |body| api.place("invalid", &body);
    for (request, sent, other) in [
        (
            place(json!({"paymentMethod": "tok_visa"})),
            "paymentMethod",
            "payment_method",
        ),
        (
            place(json!({"payment_method": "tok_visa"})),
            "payment_method",
            "paymentMethod",
        ),
        // Fields that are missing, and those that a description names.
        (
            place(json!({"returnUrl": "https://shop.example"})),
            "customerPresent",
            "_present",
        ),
        (
            place(json!({"return_url": "https://shop.example"})),
            "customer_id",
            "customerId",
        ),
        (
            place(json!({"return_url": "x", "customerId": ""})),
            "customerId",
            "returnUrl",
        ),
        (api.get("/v1/orders?pageSize=-1"), "pageSize", "page_size"),
        (api.get("/v1/orders?page_size=-1"), "page_size", "pageSize"),
    ] {
        let mut error = send(request).await.body["error"].take();
        for text in [
            error["message"].take().to_string(),
            error["details"].to_string(),
        ] {
            assert!(
                text.contains(sent) && !text.contains(other),
                "{sent}: {text}"
            );
        }
    }
}

/// The service also takes a number for a quantity, but a generated client or a validating proxy does not.
async fn readmes_order_is_valid_by_the_schema(api: &Api) {
    let readme = std::fs::read_to_string(root().join("docs/getting-started.md")).unwrap();
    let (_, command) = readme.split_once("/v1/orders").unwrap();
    let body = command.split_once("-d '").unwrap().1.split('\'').next();
    let body: Value = serde_json::from_str(body.unwrap()).unwrap();
    let document = api.read("/openapi.json").await;
    let schema = &document["components"]["schemas"]["PlaceOrderRequest"];
    super::assert_described(&body, schema, &document);
}
