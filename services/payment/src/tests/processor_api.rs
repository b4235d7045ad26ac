//! How the processor's API is used: authentication of cards, lists, the version, request IDs.

use futures::{StreamExt as _, stream};

use super::{
    faulty_gateway::FaultyGateway,
    fixture::{Fixture, Saga, TIMEOUT},
    gateway::{gateway, new_intent},
    scene::Scene,
};
use crate::{
    domain::PaymentId,
    gateway::{CardKind, Gateway as _},
};
use tercet_payment_model::API_VERSION;

const NEEDS_3DS: &str = "pm_card_authenticationRequired";
const FORGET_KEY: &str = "UPDATE payments SET created_at = now() - interval '23 hours 1 minute',
                                 gateway_intent_id = NULL WHERE payment_id = $1";

#[tokio::test]
async fn card_that_needs_authentication_is_declined_by_its_confirm() {
    let scene = Scene::with(NEEDS_3DS).await;
    assert_eq!(
        scene.calls(scene.saga).await,
        ["CREATE_INTENT OPEN", "CONFIRM DECLINED"]
    );
    let events = scene.events(scene.saga).await;
    assert_eq!(events[0].name, "PaymentDeclined");
    assert_eq!(events[0].payload["reason"], "AUTHENTICATION_REQUIRED");
}

/// Confirmed without `error_on_requires_action`, as an earlier version of the service does.
#[tokio::test]
async fn intent_that_waits_for_authentication_is_cancelled() {
    let (fixture, saga) = (Fixture::new().await, Saga::new());
    let instance = fixture.instance("a");
    let mut new = new_intent(saga.payment.into());
    new.payment_method = saga.charge(NEEDS_3DS).payment_method;
    let intent = gateway(&fixture.sim.url(), TIMEOUT)
        .create_intent(&new)
        .await;
    let confirm = format!("v1/payment_intents/{}/confirm", intent.unwrap().id.0);
    let key = format!("charge:{}", saga.payment);
    assert_eq!(
        fixture.sim.post(&confirm, &key, &[]).await["status"],
        "requires_action"
    );

    saga.send_charge(&instance.app, NEEDS_3DS).await;
    fixture.advance(&instance, saga).await;
    let events = fixture.events(saga).await;
    assert_eq!(events[0].payload["reason"], "AUTHENTICATION_REQUIRED");
    assert_eq!(fixture.account(saga).await.intents[0]["status"], "canceled");
}

/// The list is newest first, so the payment's intent is on its third page.
#[tokio::test]
async fn old_charge_is_found_in_the_list_without_a_search() {
    let (fixture, saga) = (Fixture::new().await, Saga::new());
    let proxy = FaultyGateway::start(fixture.sim.addr).await;
    let instance = fixture.instance_at("a", &proxy.url());
    let direct = gateway(&fixture.sim.url(), TIMEOUT);
    let intent = direct.create_intent(&new_intent(saga.payment.into())).await;
    let intent = intent.unwrap().id;
    let confirm = direct.confirm_intent(&intent, saga.payment.into(), 0, CardKind::OneTime);
    confirm.await.unwrap();
    let create_other = async |_| {
        let other = new_intent(PaymentId::new());
        direct.create_intent(&other).await.unwrap();
    };
    stream::iter(0..210)
        .for_each_concurrent(16, create_other)
        .await;

    saga.send_charge(&instance.app, "pm_card_visa").await;
    fixture.execute(FORGET_KEY, saga).await;
    fixture.advance(&instance, saga).await;
    fixture.assert_status(saga, "CHARGED").await;
    fixture.assert_charged_once(saga).await;
    let count = |text| {
        proxy
            .requests()
            .iter()
            .filter(|it| it.contains(text))
            .count()
    };
    assert_eq!(count("starting_after="), 2);
    assert_eq!((count("/search"), count("create:")), (0, 0));
}

/// The list is never behind, and after 23 hours no intent is created.
#[tokio::test]
async fn old_charge_that_is_not_listed_is_declined() {
    let (fixture, saga) = (Fixture::new().await, Saga::new());
    let instance = fixture.instance("a");
    saga.send_charge(&instance.app, "pm_card_visa").await;
    fixture.execute(FORGET_KEY, saga).await;
    fixture.advance(&instance, saga).await;
    let events = fixture.events(saga).await;
    assert_eq!(events[0].payload["reason"], "CHARGE_NOT_FOUND");
    assert!(fixture.account(saga).await.intents.is_empty());
}

#[tokio::test]
async fn every_call_names_the_pinned_api_version() {
    let (fixture, saga) = (Fixture::new().await, Saga::new());
    let proxy = FaultyGateway::start(fixture.sim.addr).await;
    let instance = fixture.instance_at("a", &proxy.url());
    saga.send_charge(&instance.app, "pm_card_visa").await;
    fixture.advance(&instance, saga).await;
    instance.worker.poll_events().await.unwrap();
    let version = format!("stripe-version: {API_VERSION}\r\n");
    let requests = proxy.requests();
    assert_eq!(requests.len(), 3);
    assert!(
        requests.iter().all(|it| it.contains(&version)),
        "{requests:?}"
    );
}

#[tokio::test]
async fn request_ids_of_answered_calls_are_stored() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    let card = "pm_sim_confirm_times_out";
    let saga = Saga::new().charged(&fixture, &app, card).await;
    let calls = app.load_payment(saga.payment.into()).await.unwrap().calls;
    let (timed_out, answered): (Vec<_>, Vec<_>) =
        calls.into_iter().partition(|it| it.result == "TIMED_OUT");
    assert_eq!(timed_out[0].request_id, None);
    let ids = answered.into_iter().map(|it| it.request_id.unwrap());
    let ids: Vec<String> = ids.collect();
    assert!(ids[0].starts_with("req_") && ids[0] != ids[1], "{ids:?}");
}
