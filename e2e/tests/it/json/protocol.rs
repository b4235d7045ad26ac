//! Keys, errors, limits, streams and the shutdown.

use std::fs;

use http::Method;
use serde_json::{Value, json};
use tercet_harness::stack::Part;
use tercet_service_kit::server::MESSAGE_BYTES_MAX;
use tercet_testbed::eventually;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use uuid::Uuid;

use super::{Api, SKU, answered, basket, restart, send, start};
use crate::{
    fixture::{self, Basket, FINISHES_WITHIN, Fixture, SOON},
    layers::root,
};

const SHOP: &str = "https://shop.example";

#[test]
fn json_has_the_keys_limits_and_streams_of_grpc() {
    fixture::run(async {
        let (mut fixture, api) = start("json", &[]).await;
        storefront_has_the_served_openapi(&api).await;
        keys_are_shared_with_grpc(&fixture, &api).await;
        invalid_requests_are_named(&api).await;
        large_bodies_are_refused_before_their_end(&api).await;
        trace_reaches_the_saga(&fixture, &api).await;
        assert!(!allows(&api, SHOP).await);

        let id = api.challenged().await;
        let watch = async || {
            api.get(&format!("/v1/orders/{id}:watch"))
                .send()
                .await
                .unwrap()
        };
        let (open, _idle) = (
            watch().await,
            TcpStream::connect(&api.address).await.unwrap(),
        );
        restart(
            &mut fixture,
            &[
                ("ORDER_HTTP_CORS_ORIGINS", SHOP),
                ("ORDER_BACKLOG_MAX", "1"),
            ],
        )
        .await;
        let text = open.text().await.unwrap();
        assert!(
            !text.contains("id: "),
            "a browser would not reconnect: {text}"
        );
        let (_, error) = text.split_once("event: error\n").expect(&text);
        assert_eq!(events(error)[0]["error"]["reason"], "WATCH_INTERRUPTED");

        let (open, payment) = (
            watch().await,
            fixture.api.order(&id).await.unwrap().payment_id,
        );
        assert_eq!(open.headers()["content-type"], "text/event-stream");
        fixture
            .post_to_processor(&format!("sim/authenticate/{payment}?result=succeeded"), &[])
            .await;
        let seen = events(&open.text().await.unwrap());
        assert_eq!(seen[0]["order"]["challengeRequired"], true);
        assert_eq!(seen.last().unwrap()["order"]["state"], "STATE_CONFIRMED");

        assert!(allows(&api, SHOP).await && !allows(&api, "https://other.example").await);
        overload_says_when_to_retry(&mut fixture, &api).await;
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.close().await;
    });
}

fn events(text: &str) -> Vec<Value> {
    let data = text.lines().filter_map(|it| it.strip_prefix("data: "));
    data.map(|it| serde_json::from_str(it).unwrap()).collect()
}

async fn storefront_has_the_served_openapi(api: &Api) {
    let (served, path) = (
        api.read("/openapi.json").await,
        root().join("examples/storefront/openapi.json"),
    );
    if std::env::var_os("UPDATE_SAMPLES").is_some() {
        fs::write(&path, format!("{served:#}\n")).unwrap();
    }
    let stored: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    assert_eq!(stored, served, "run this test with UPDATE_SAMPLES=1");
}

async fn keys_are_shared_with_grpc(fixture: &Fixture, api: &Api) {
    let same = Basket::new("pm_card_visa", &[(SKU, 1)]);
    let (order, _) = fixture.api.place_under("first", &same).await.unwrap();
    let replay = send(api.place("first", &basket())).await;
    assert_eq!(replay.headers["idempotent-replayed"], "true");
    assert_eq!(replay.headers["cache-control"], "no-store");
    assert_eq!(replay.ok()["order"]["orderId"], order.order_id);

    let mut other = basket();
    other["reference"] = json!("other");
    send(api.place("first", &other))
        .await
        .assert_error(422, "IDEMPOTENCY_KEY_REUSED");

    // As another instance does while it places the order.
    let claim = "INSERT INTO idempotency_keys (tenant, method, key, request_hash, expires_at)
                 SELECT tenant, method, 'busy', request_hash, expires_at FROM idempotency_keys WHERE key = 'first'";
    let mut tx = fixture.pools.order.begin().await.unwrap();
    sqlx::query(claim).execute(&mut *tx).await.unwrap();
    let busy = || api.place("busy", &basket());
    send(busy())
        .await
        .assert_error(409, "IDEMPOTENCY_KEY_IN_FLIGHT");
    send(busy().header("grpc-timeout", "100m"))
        .await
        .assert_error(504, "DEADLINE_EXCEEDED");
    tx.rollback().await.unwrap();
    send(busy()).await.ok();
}

async fn invalid_requests_are_named(api: &Api) {
    let post = |body: &'static str| api.request(Method::POST, "/v1/orders").body(body);
    for (request, name) in [
        (post(r#"{"coupon": 1}"#), "coupon"),
        (post(r#"{"lines": [{"colour": "red"}]}"#), "colour"),
        (
            post(r#"{"lines": [{"quantity": 1.5}]}"#),
            "lines[0].quantity",
        ),
        (post("{} {}"), "body"),
        (api.get("/v1/orders?limit=1"), "limit"),
        (api.get("/v1/orders?pageSize=many"), "pageSize"),
        (api.get("/v1/orders/a?orderId=b"), "orderId"),
    ] {
        let answer = send(request).await;
        answer.assert_error(400, "MESSAGE_MALFORMED");
        assert!(
            answer.body["error"]["details"].to_string().contains(name),
            "{name}: {answer:?}"
        );
    }
    send(post("{}")).await.assert_error(400, "INVALID_REQUEST");
    send(api.get(&format!("/v1/orders/{}", Uuid::now_v7())))
        .await
        .assert_error(404, "ORDER_NOT_FOUND");
    for path in ["/v1/orders/", "/v1/orders/:watch", "/v1/orders/:cancel"] {
        send(api.get(path)).await.assert_error(404, "UNIMPLEMENTED");
    }
    let grpc = api.request(Method::POST, "/tercet.saga.v1.SagaAdminService/ListSagas");
    send(grpc).await.assert_error(404, "UNIMPLEMENTED");
    let answer = send(api.request(Method::DELETE, "/v1/orders")).await;
    answer.assert_error(405, "UNIMPLEMENTED");
    assert_eq!(answer.headers["allow"], "POST, GET, HEAD");
}

/// Neither body ends, so a server that waits for the end answers 504.
async fn large_bodies_are_refused_before_their_end(api: &Api) {
    let size = MESSAGE_BYTES_MAX + 1;
    for rest in [
        format!("Content-Length: {size}\r\n\r\n"),
        format!(
            "Transfer-Encoding: chunked\r\n\r\n{size:x}\r\n{}",
            " ".repeat(size)
        ),
    ] {
        let mut connection = TcpStream::connect(&api.address).await.unwrap();
        let request = format!(
            "POST /v1/orders HTTP/1.1\r\nHost: {}\r\n{rest}",
            api.address
        );
        connection.write_all(request.as_bytes()).await.unwrap();
        let mut status = [0; 12];
        connection.read_exact(&mut status).await.unwrap();
        assert_eq!(String::from_utf8_lossy(&status), "HTTP/1.1 413");
    }
}

async fn trace_reaches_the_saga(fixture: &Fixture, api: &Api) {
    let trace = Uuid::now_v7().simple().to_string();
    let parent = format!("00-{trace}-00f067aa0ba902b7-01");
    send(api.place("traced", &basket()).header("traceparent", parent))
        .await
        .ok();
    let count = sqlx::query_scalar("SELECT count(*) FROM sagas WHERE strpos(traceparent, $1) > 0");
    let count: i64 = count
        .bind(trace)
        .fetch_one(&fixture.pools.order)
        .await
        .unwrap();
    assert_eq!(count, 1);
}

/// Whether a page of this origin may place an order, and read the error.
async fn allows(api: &Api, origin: &str) -> bool {
    let preflight = api
        .request(Method::OPTIONS, "/v1/orders")
        .header("access-control-request-method", "POST")
        .header("access-control-request-headers", "idempotency-key");
    let preflight = send(preflight.header("origin", origin)).await.headers;
    let call = send(api.place("cors", &json!({})).header("origin", origin))
        .await
        .headers;
    let allowed = preflight.get("access-control-allow-origin");
    assert_eq!(call.get("access-control-allow-origin"), allowed);
    if let Some(allowed) = allowed {
        assert_eq!(allowed, origin);
        assert_eq!(preflight["access-control-allow-headers"], "idempotency-key");
    }
    allowed.is_some()
}

async fn overload_says_when_to_retry(fixture: &mut Fixture, api: &Api) {
    fixture.stack.freeze(Part::Payment).unwrap();
    let refused = eventually("an order is refused", SOON, async || {
        let key = Uuid::now_v7().to_string();
        let answer = answered(|| api.place(&key, &basket())).await;
        (answer.status != 200).then_some(answer)
    })
    .await;
    fixture.stack.unfreeze(Part::Payment).unwrap();
    refused.assert_error(429, "OVERLOADED");
    assert!(
        refused.headers["retry-after"]
            .to_str()
            .unwrap()
            .parse::<u32>()
            .unwrap()
            > 0
    );
}
