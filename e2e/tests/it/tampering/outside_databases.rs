//! Changes at the processor and on the topics, which cannot be undone.

use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use serde_json::Value;
use tercet_harness::stack::Part;
use tercet_inspect::topics;
use uuid::Uuid;

use super::scene::Scene;
use crate::fixture::{Fixture, PRICE_MINOR, SOON};

/// A change that none of our services made.
pub(super) struct OutsideChange {
    pub(super) what: &'static str,
    action: Tampering,
    /// `PROMISE kind id`
    pub(super) found: &'static [&'static str],
}

enum Tampering {
    /// The processor charges a card and refunds parts of the charge.
    Charge {
        payment: &'static str,
        key: &'static str,
        refunds: &'static [(i64, &'static str)],
    },
    /// An event is published.
    Publish {
        aggregate: &'static str,
        version: &'static str,
    },
}

pub(super) const ALL: &[OutsideChange] = &[
    OutsideChange {
        what: "an order is charged again",
        action: Tampering::Charge {
            payment: "{paid.payment}",
            key: "again",
            refunds: &[],
        },
        found: &[
            "CONFIRMED_IS_PAID_ONCE order {paid.order}",
            "PAYMENT_CHARGED_ONCE payment {paid.payment}",
            "PAYMENTS_EQUAL_THE_BOOKS payment {paid.payment}",
        ],
    },
    OutsideChange {
        what: "a charge without a payment",
        action: Tampering::Charge {
            payment: "00000000-0000-7000-8000-000000000002",
            key: "charge:00000000-0000-7000-8000-000000000002",
            refunds: &[],
        },
        found: &["CAPTURED_IS_CONFIRMED payment 00000000-0000-7000-8000-000000000002"],
    },
    OutsideChange {
        what: "a charge is asked for under a key of its own, and undone",
        action: Tampering::Charge {
            payment: "00000000-0000-7000-8000-000000000003",
            key: "another",
            refunds: &[(PRICE_MINOR, "00000000-0000-7000-8000-000000000003")],
        },
        found: &["PAYMENT_CHARGED_ONCE payment 00000000-0000-7000-8000-000000000003"],
    },
    OutsideChange {
        what: "a refund is asked for under a key of its own",
        action: Tampering::Charge {
            payment: "00000000-0000-7000-8000-000000000004",
            key: "charge:00000000-0000-7000-8000-000000000004",
            refunds: &[(PRICE_MINOR, "a refund")],
        },
        found: &["REFUND_UNDER_THE_PAYMENT_ID payment 00000000-0000-7000-8000-000000000004"],
    },
    OutsideChange {
        what: "a charge is undone twice",
        action: Tampering::Charge {
            payment: "00000000-0000-7000-8000-000000000005",
            key: "charge:00000000-0000-7000-8000-000000000005",
            refunds: &[
                (PRICE_MINOR / 2, "00000000-0000-7000-8000-000000000005"),
                (PRICE_MINOR / 2, "00000000-0000-7000-8000-000000000005:r1"),
            ],
        },
        found: &[
            "PAYMENT_REFUNDED_ONCE payment 00000000-0000-7000-8000-000000000005",
            "REFUND_UNDER_THE_PAYMENT_ID payment 00000000-0000-7000-8000-000000000005",
        ],
    },
    OutsideChange {
        what: "an event is published before its predecessor",
        action: Tampering::Publish {
            aggregate: "00000000-0000-7000-8000-000000000006",
            version: "2",
        },
        found: &[
            "TOPICS_ARE_IN_VERSION_ORDER aggregate 00000000-0000-7000-8000-000000000006",
            "PUBLISHED_IS_REMEMBERED aggregate 00000000-0000-7000-8000-000000000006",
        ],
    },
];

impl OutsideChange {
    pub(super) async fn act(&self, fixture: &Fixture, scene: &Scene) {
        match &self.action {
            Tampering::Charge {
                payment,
                key,
                refunds,
            } => charge(fixture, &scene.named(payment), key, refunds).await,
            Tampering::Publish { aggregate, version } => publish(fixture, aggregate, version).await,
        }
    }
}

async fn charge(fixture: &Fixture, payment: &str, key: &str, refunds: &[(i64, &str)]) {
    let intent = [
        ("amount", PRICE_MINOR.to_string()),
        ("currency", "eur".to_owned()),
        ("payment_method", "pm_card_visa".to_owned()),
        ("payment_method_types[]", "card".to_owned()),
        ("metadata[payment_id]", payment.to_owned()),
    ];
    let created = post(
        fixture,
        "payment_intents",
        &Uuid::now_v7().to_string(),
        &intent,
    )
    .await;
    let intent = created["id"].as_str().unwrap();
    let confirmed = post(
        fixture,
        &format!("payment_intents/{intent}/confirm"),
        key,
        &[],
    )
    .await;
    assert_eq!(confirmed["status"], "succeeded", "{confirmed}");
    for (amount, key) in refunds {
        let refund = [
            ("payment_intent", intent.to_owned()),
            ("amount", amount.to_string()),
            ("metadata[refund_id]", Uuid::now_v7().to_string()),
        ];
        let refunded = post(fixture, "refunds", key, &refund).await;
        assert_eq!(refunded["status"], "succeeded", "{refunded}");
    }
}

async fn post(fixture: &Fixture, path: &str, key: &str, form: &[(&str, String)]) -> Value {
    let url = format!("{}/v1/{path}", fixture.stack.url(Part::Gateway));
    let request = reqwest::Client::new()
        .post(url)
        .bearer_auth("sk_test_tercet");
    let answer = request
        .header("idempotency-key", key)
        .form(form)
        .send()
        .await;
    answer.unwrap().json().await.unwrap()
}

async fn publish(fixture: &Fixture, aggregate: &str, version: &str) {
    let [orders, ..] = topics::names(fixture.stack.topic_prefix());
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", fixture.stack.brokers())
        .create()
        .unwrap();
    let event_id = Uuid::now_v7().to_string();
    let header = |key, value| Header { key, value };
    let headers = OwnedHeaders::new()
        .insert(header("ce_id", Some(event_id.as_str())))
        .insert(header("ce_aggregateversion", Some(version)))
        .insert(header("ce_type", Some("tercet.events.v1.OrderConfirmed")));
    let record = FutureRecord::to(&orders).key(aggregate).payload("{}");
    producer.send(record.headers(headers), SOON).await.unwrap();
}
