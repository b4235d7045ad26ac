//! The orders as HTTP/JSON.

mod access;
mod clients;
mod conventions;
mod cross_site;
mod protocol;
mod schemathesis;
mod shopping;

use http::{HeaderMap, Method};
use reqwest::{Client, RequestBuilder};
use serde_json::{Value, json};
use tercet_harness::stack::Part;
use tercet_testbed::{eventually, local::free_port, retry_transient};
use uuid::Uuid;

use crate::fixture::{Fixture, SOON, canaries::CUSTOMER};

const ORDER: Part = Part::Order(0);
const SKU: &str = "TEA-GREEN-100G";

/// A system whose order service also has these variables.
pub(crate) async fn start(name: &str, variables: &[(&str, &str)]) -> (Fixture, Api) {
    let address = format!("127.0.0.1:{}", free_port());
    let fixture = Fixture::start(name, |options| {
        let options = options.with_variable(ORDER, "ORDER_HTTP_ADDR", &address);
        variables.iter().fold(options, |it, (name, value)| {
            it.with_variable(ORDER, name, value)
        })
    })
    .await;
    let api = Api {
        client: Client::builder().no_proxy().build().unwrap(),
        url: format!("http://{address}"),
        address,
        token: None,
    };
    (fixture, api)
}

async fn restart(fixture: &mut Fixture, variables: &[(&str, &str)]) {
    for (name, value) in variables {
        fixture
            .stack
            .set_variable(ORDER, name, Some(value))
            .unwrap();
    }
    assert!(fixture.stack.terminate(ORDER).await.unwrap().success());
    fixture.stack.restart(ORDER).await.unwrap();
}

#[derive(Clone)]
pub(crate) struct Api {
    pub(crate) address: String,
    client: Client,
    url: String,
    token: Option<String>,
}

impl Api {
    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.client.request(method, format!("{}{path}", self.url));
        self.token
            .iter()
            .fold(request.timeout(SOON), RequestBuilder::bearer_auth)
    }

    fn get(&self, path: &str) -> RequestBuilder {
        self.request(Method::GET, path)
    }

    fn place(&self, key: &str, order: &Value) -> RequestBuilder {
        self.request(Method::POST, "/v1/orders")
            .header("Idempotency-Key", key)
            .json(order)
    }

    pub(crate) async fn read(&self, path: &str) -> Value {
        answered(|| self.get(path)).await.ok()
    }

    /// The id of a new order that waits for its challenge.
    async fn challenged(&self) -> String {
        let mut order = basket();
        order["paymentMethod"] = json!("pm_card_threeDSecure2Required");
        order["customerPresent"] = json!(true);
        let key = Uuid::now_v7().to_string();
        let placed = answered(|| self.place(&key, &order)).await.ok();
        let id = placed["order"]["orderId"].as_str().unwrap();
        eventually("the order has a challenge", SOON, async || {
            let read = self.read(&format!("/v1/orders/{id}")).await;
            (read["order"]["challengeRequired"] == true).then(|| id.to_owned())
        })
        .await
    }
}

/// The value has the type of a schema of `/openapi.json`, and so has all that it contains.
pub(crate) fn assert_described(value: &Value, schema: &Value, document: &Value) {
    let schema = schema["$ref"].as_str().map_or(schema, |reference| {
        document.pointer(reference.trim_start_matches('#')).unwrap()
    });
    let kind = match value {
        Value::Object(_) => "object",
        Value::Array(_) => "array",
        Value::Number(_) => "integer",
        Value::Bool(_) => "boolean",
        Value::String(_) | Value::Null => "string",
    };
    assert_eq!(schema["type"], kind, "{value}");
    for (name, field) in value.as_object().into_iter().flatten() {
        assert_described(field, &schema["properties"][name], document);
    }
    for item in value.as_array().into_iter().flatten() {
        assert_described(item, &schema["items"], document);
    }
}

fn basket() -> Value {
    json!({"customerId": CUSTOMER, "currency": "EUR", "paymentMethod": "pm_card_visa", "lines": [{"sku": SKU, "quantity": 1}]})
}

#[derive(Debug)]
struct Answer {
    status: u16,
    headers: HeaderMap,
    /// Null unless it is JSON.
    body: Value,
}

async fn send(request: RequestBuilder) -> Answer {
    let response = request.send().await.unwrap();
    let (status, headers) = (response.status().as_u16(), response.headers().clone());
    let body = match headers.get("content-type") {
        Some(it) if it == "application/json" => response.json().await.unwrap(),
        _ => Value::Null,
    };
    Answer {
        status,
        headers,
        body,
    }
}

/// Repeats an idempotent request while the service is too slow for it.
async fn answered(request: impl Fn() -> RequestBuilder) -> Answer {
    let call = async || {
        let answer = send(request()).await;
        if matches!(answer.status, 503 | 504) {
            Err(answer)
        } else {
            Ok(answer)
        }
    };
    retry_transient(|_| true, call).await.unwrap()
}

impl Answer {
    #[track_caller]
    fn ok(self) -> Value {
        assert_eq!(self.status, 200, "{self:?}");
        self.body
    }

    #[track_caller]
    fn assert_error(&self, status: u16, reason: &str) {
        let error = &self.body["error"];
        let is_expected =
            self.status == status && error["code"] == status && error["reason"] == reason;
        assert!(is_expected, "not {status} {reason}: {self:?}");
    }
}
