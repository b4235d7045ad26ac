//! Every call of the adapter against Stripe's own mock, which checks it with Stripe's API description.

use std::{fmt::Debug, process::Stdio};

use tercet_service_kit::startup::Dependency as _;
use tercet_testbed::{
    eventually,
    local::{built, free_port},
};
use tokio::process::{Child, Command};
use uuid::Uuid;

use super::{
    faulty_gateway::FaultyGateway,
    fixture::{AMOUNT, TIMEOUT},
    gateway::{any_time, gateway, new_intent},
    permissions::restricted,
    sim::Sim,
};
use crate::{
    domain::{PaymentId, PaymentMethod, RefundId},
    gateway::{CardKind, Failure, Gateway as _, HoldCall, IntentId, IntentRequest, NewRefund},
};

/// The mock runs until the value is dropped.
async fn start() -> (Child, String) {
    let program = built("stripe-mock").expect("scripts/setup.sh stripe has built it");
    let address = |port| format!("127.0.0.1:{port}");
    let (http, https) = (address(free_port()), address(free_port()));
    let mut mock = Command::new(program);
    mock.args(["-http-addr", &http, "-https-addr", &https]);
    // It then rejects another version than that of its description.
    mock.arg("-strict-version-check");
    mock.stdout(Stdio::null()).kill_on_drop(true);
    let mock = mock.spawn().unwrap();
    let url = format!("http://{http}");
    eventually("Stripe's mock answers", 2 * TIMEOUT, async || {
        reqwest::get(&url).await.ok()
    })
    .await;
    (mock, url)
}

/// The mock rejects calls that the description does not allow. It stores nothing and returns examples, so
/// most answers are about another object.
fn assert_allowed<T: Debug>(call: &str, answer: Result<T, Failure>) {
    match answer {
        Ok(_) => {}
        Err(Failure::Unknown { detail, .. }) if detail.contains("about another object") => {}
        Err(failure) => panic!("{call}: {failure:?}"),
    }
}

#[tokio::test]
#[ignore = "needs stripe: make test-all"]
async fn calls_match_stripes_api_description() {
    let (_mock, url) = start().await;
    let gateway = gateway(&url, 2 * TIMEOUT);
    let (intent, payment_id) = (IntentId("pi_1".into()), PaymentId::from(Uuid::now_v7()));
    let new = new_intent(payment_id);
    assert_allowed("create", gateway.create_intent(&new).await);
    assert_allowed(
        "confirm",
        gateway
            .confirm_intent(&intent, payment_id, 0, CardKind::OneTime)
            .await,
    );
    let payment_method = PaymentMethod::parse("cus_1:pm_1").unwrap();
    let saved = IntentRequest {
        payment_method,
        ..new
    };
    assert_allowed("create, saved card", gateway.create_intent(&saved).await);
    let confirmed = gateway.confirm_intent(&intent, payment_id, 0, CardKind::Saved);
    assert_allowed("confirm, saved card", confirmed.await);
    let hold = IntentRequest {
        is_hold: true,
        reference: Some("#1001"),
        ..saved
    };
    assert_allowed("create a hold", gateway.create_intent(&hold).await);
    let key_number = 0;
    let confirm = |return_url| HoldCall::Confirm {
        key_number,
        return_url,
    };
    for call in [
        confirm(None),
        confirm(Some("https://shop.example/paid")),
        HoldCall::Capture { key_number },
        HoldCall::Retrieve,
    ] {
        assert_allowed(
            &format!("{call:?}"),
            gateway.call_hold(&intent, payment_id, call).await,
        );
    }
    assert_allowed(
        "list challenges",
        gateway.list_challenge_events(any_time().start).await,
    );
    assert_allowed("cancel", gateway.cancel_intent(&intent).await);
    assert_allowed("retrieve", gateway.retrieve_intent(&intent).await);
    assert_allowed("list", gateway.find_intents(payment_id, any_time()).await);
    assert_allowed("find payment", gateway.find_payment(&intent).await);
    assert_allowed("list disputes", gateway.list_disputes(&intent).await);
    assert_allowed("list events", gateway.list_events(any_time().start).await);
    assert_allowed("list refunds", gateway.list_refunds(&intent).await);
    let refund = NewRefund {
        payment_id,
        intent,
        refund_id: RefundId::new(),
        amount_minor: AMOUNT,
        idempotency_key: payment_id.to_string(),
    };
    assert_allowed("refund", gateway.create_refund(&refund).await);
}

#[tokio::test]
#[ignore = "needs stripe: make test-all"]
async fn calls_with_a_confirmation_token_match_stripes_api_description() {
    let (_mock, url) = start().await;
    let gateway = gateway(&url, 2 * TIMEOUT);
    let (intent, payment_id) = (IntentId("pi_1".into()), PaymentId::from(Uuid::now_v7()));
    let token = &PaymentMethod::parse("ctoken_1").unwrap();
    let new = IntentRequest {
        payment_method: token.clone(),
        ..new_intent(payment_id)
    };
    assert_allowed("create", gateway.create_intent(&new).await);
    let charged = gateway.confirm_intent(&intent, payment_id, 0, CardKind::Token(token));
    assert_allowed("confirm", charged.await);
    for return_url in [None, Some("https://shop.example/paid")] {
        let hold = HoldCall::ConfirmToken {
            key_number: 0,
            return_url,
            token,
        };
        assert_allowed("hold", gateway.call_hold(&intent, payment_id, hold).await);
    }
}

/// The mock accepts no restricted key, so the probes are recorded and sent again with a secret one.
#[tokio::test]
#[ignore = "needs stripe: make test-all"]
async fn permission_probes_match_stripes_api_description() {
    let (_mock, url) = start().await;
    let sim = Sim::start().await;
    let proxy = FaultyGateway::start(sim.addr).await;
    restricted(&proxy.url()).check().await.unwrap();
    let requests = proxy.requests();
    let probes: Vec<_> = requests.iter().filter(|it| it.contains(" /v1/")).collect();
    assert_eq!(probes.len(), 5);
    for probe in probes {
        let (head, body) = probe.split_once("\r\n\r\n").unwrap();
        let mut words = head.split(' ');
        let (method, path) = (words.next().unwrap(), words.next().unwrap());
        let request =
            reqwest::Client::new().request(method.parse().unwrap(), format!("{url}{path}"));
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        let answer = request
            .bearer_auth("sk_test_1")
            .body(body.to_owned())
            .send();
        assert_eq!(answer.await.unwrap().status(), 200, "{method} {path}");
    }
}
