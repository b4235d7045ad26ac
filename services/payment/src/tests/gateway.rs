//! The HTTP adapter with the simulator: how each answer is interpreted.

use std::{ops::Range, time::Duration};

use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    fixture::{AMOUNT, ClosedPort, KEY, TIMEOUT, amount, gateway_with_key},
    sim::Sim,
};
use crate::{
    domain::{Currency, Money, PaymentId, PaymentMethod, RefundId, RefundState},
    gateway::{
        CardKind, Failure, FailureCause, Gateway as _, HttpProcessor, IntentId, IntentRequest,
        IntentState, NewRefund,
    },
};

pub(crate) fn gateway(url: &str, timeout: Duration) -> HttpProcessor {
    gateway_with_key(url, KEY, timeout).unwrap()
}

pub(crate) fn new_intent(payment_id: PaymentId) -> IntentRequest<'static> {
    IntentRequest {
        payment_id,
        amount: amount(),
        payment_method: PaymentMethod::parse("pm_card_visa").unwrap(),
        key_number: 0,
        is_hold: false,
        reference: None,
    }
}

pub(crate) fn any_time() -> Range<OffsetDateTime> {
    OffsetDateTime::UNIX_EPOCH..OffsetDateTime::now_utc() + Duration::from_hours(1)
}

/// A new payment, and its intent.
async fn create(gateway: &HttpProcessor) -> (PaymentId, IntentId) {
    let payment = PaymentId::from(Uuid::now_v7());
    let created = gateway.create_intent(&new_intent(payment)).await;
    (payment, created.unwrap().id)
}

#[tokio::test]
async fn repeated_create_returns_the_same_intent_and_captures_nothing() {
    let sim = Sim::start().await;
    let gateway = gateway(&sim.url(), TIMEOUT);
    let payment = PaymentId::from(Uuid::now_v7());
    let new = new_intent(payment);
    let first = gateway.create_intent(&new).await.unwrap();
    assert_eq!(first.state, IntentState::Open);
    assert_eq!(gateway.create_intent(&new).await.unwrap(), first);
    let found = gateway.find_intents(payment, any_time()).await.unwrap();
    assert_eq!(found, [first]);
    sim.account(payment.uuid()).await.assert_untouched();
}

#[tokio::test]
async fn minimum_is_that_of_the_accounts_settlement_currency() {
    let sim = Sim::start().await;
    for (key, minor, code, is_accepted) in [
        ("sk_test_1", 49, "EUR", false),
        ("sk_test_us_1", 49, "EUR", true),
        ("sk_test_1", 50, "JPY", true),
        ("sk_test_us_1", 50, "JPY", false),
    ] {
        let gateway = gateway_with_key(&sim.url(), key, TIMEOUT).unwrap();
        let payment = PaymentId::from(Uuid::now_v7());
        let mut new = new_intent(payment);
        new.amount = Money::new(minor, Currency::parse(code).unwrap()).unwrap();
        let created = gateway.create_intent(&new).await;
        let is_refused = matches!(&created, Err(Failure::Refused { reason, .. })
            if reason.as_str() == "AMOUNT_TOO_SMALL");
        assert_ne!(is_refused, is_accepted, "{key} {code}: {created:?}");
        let intents = sim.account(payment.uuid()).await.intents;
        assert_eq!(intents.len(), usize::from(is_accepted), "{key} {code}");
    }
}

#[tokio::test]
async fn currency_with_other_minor_units_is_refused_and_not_sent() {
    let sim = Sim::start().await;
    let gateway = gateway(&sim.url(), TIMEOUT);
    for code in ["ISK", "MGA", "UGX"] {
        let payment = PaymentId::from(Uuid::now_v7());
        let mut new = new_intent(payment);
        new.amount = Money::new(500, Currency::parse(code).unwrap()).unwrap();
        let refused = gateway.create_intent(&new).await;
        assert!(
            matches!(&refused, Err(Failure::Refused { reason, .. })
                if reason.as_str() == "CURRENCY_NOT_SUPPORTED"),
            "{refused:?}"
        );
        assert!(sim.account(payment.uuid()).await.intents.is_empty());
    }
}

#[tokio::test]
async fn cancel_after_a_capture_returns_the_captured_intent() {
    let sim = Sim::start().await;
    let gateway = gateway(&sim.url(), TIMEOUT);
    let (payment, id) = create(&gateway).await;
    gateway
        .confirm_intent(&id, payment, 0, CardKind::OneTime)
        .await
        .unwrap();
    let cancelled = gateway.cancel_intent(&id).await.unwrap();
    assert_eq!(cancelled.state, IntentState::Succeeded);

    let (other, id) = create(&gateway).await;
    for _ in 0..2 {
        let cancelled = gateway.cancel_intent(&id).await.unwrap();
        assert_eq!(cancelled.state, IntentState::Canceled);
    }
    let late = gateway
        .confirm_intent(&id, other, 0, CardKind::OneTime)
        .await
        .unwrap();
    assert_eq!(late.state, IntentState::Canceled);
}

#[tokio::test]
async fn not_found_and_refused_connections_are_unknown_outcomes() {
    let sim = Sim::start().await;
    let missing = IntentId("pi_missing".into());
    let payment = PaymentId::from(Uuid::now_v7());
    let connected = gateway(&sim.url(), TIMEOUT);
    let answers = [
        connected
            .confirm_intent(&missing, payment, 0, CardKind::OneTime)
            .await,
        connected.cancel_intent(&missing).await,
        connected.retrieve_intent(&missing).await,
    ];
    for answer in answers {
        let Err(Failure::Unknown { cause, .. }) = answer else {
            panic!("{answer:?}")
        };
        assert_eq!(cause, FailureCause::Inconclusive);
    }
    let closed = ClosedPort::reserve();
    let disconnected = gateway(&closed.url(), TIMEOUT);
    let answer = disconnected.retrieve_intent(&missing).await;
    assert!(matches!(
        answer,
        Err(Failure::Unknown {
            cause: FailureCause::NotSent,
            ..
        })
    ));
}

#[tokio::test]
async fn refund_is_listed_with_our_id() {
    let sim = Sim::start().await;
    let gateway = gateway(&sim.url(), TIMEOUT);
    let (payment, id) = create(&gateway).await;
    gateway
        .confirm_intent(&id, payment, 0, CardKind::OneTime)
        .await
        .unwrap();
    let refund = NewRefund {
        payment_id: payment,
        intent: id.clone(),
        refund_id: RefundId::new(),
        amount_minor: AMOUNT,
        idempotency_key: payment.to_string(),
    };
    for _ in 0..2 {
        let refunded = gateway.create_refund(&refund).await.unwrap();
        assert_eq!(refunded.state, RefundState::Succeeded);
    }
    let listed = gateway.list_refunds(&id).await.unwrap().refunds;
    assert_eq!(listed.len(), 1);
    assert_eq!(listed[0].refund_id, Some(refund.refund_id));

    let again = NewRefund {
        idempotency_key: "another".into(),
        ..refund
    };
    let refused = gateway.create_refund(&again).await;
    assert!(matches!(refused, Err(Failure::Refused { reason, .. })
        if reason.as_str() == "CHARGE_ALREADY_REFUNDED"));
}

#[test]
fn invalid_gateway_url_is_rejected() {
    for bad in ["", "gateway", "mailto:a@b"] {
        assert!(gateway_with_key(bad, KEY, TIMEOUT).is_err(), "{bad}");
    }
}

#[tokio::test]
async fn pending_outside_refund_and_each_of_its_ends_are_polled() {
    for (status, kind, state) in [
        ("succeeded", "refund.updated", RefundState::Succeeded),
        ("failed", "refund.failed", RefundState::Failed),
        ("canceled", "refund.updated", RefundState::Failed),
    ] {
        let sim = Sim::start().await;
        let gateway = gateway(&sim.url(), TIMEOUT);
        let payment = PaymentId::from(Uuid::now_v7());
        let mut new = new_intent(payment);
        new.payment_method = PaymentMethod::parse("pm_sim_refund_held").unwrap();
        let intent = gateway.create_intent(&new).await.unwrap().id;
        gateway
            .confirm_intent(&intent, payment, 0, CardKind::OneTime)
            .await
            .unwrap();
        let assert_polled = async |kind: &str, state: RefundState| {
            let events = gateway
                .list_events(OffsetDateTime::UNIX_EPOCH)
                .await
                .unwrap();
            let event = events.iter().find(|event| event.kind == kind);
            assert_eq!(event.unwrap().intent_id, intent.0, "{status}");
            let refunds = gateway.list_refunds(&intent).await.unwrap().refunds;
            assert_eq!(refunds[0].state, state, "{status}");
        };

        sim.refund_manually(payment.uuid(), AMOUNT).await;
        assert_polled("refund.created", RefundState::Pending).await;
        let settle = format!("sim/settle_refunds/{payment}?status={status}");
        sim.post(&settle, "none", &[]).await;
        assert_polled(kind, state).await;
    }
}
