//! A decided outcome that does not arrive: no relay publishes it, or a consumer does not read it.

use std::time::Duration;

use rdkafka::{
    ClientConfig,
    consumer::{BaseConsumer, Consumer as _},
};
use tercet_harness::stack::{Part, Timings};
use tercet_order_model::Service;
use tercet_testbed::eventually;

use crate::fixture::{
    self, Fixture, NEVER, SOON, long_timings,
    topics::{LARGE_ENOUGH, SIZE_MAX, TOO_SMALL},
};

const SKU: &str = "E2E-WHY-BACK";

#[test]
#[ignore = "slow: make test-all"]
fn stopped_relay_is_named() {
    fixture::run(async {
        let mut fixture = Fixture::start("why-relay", |options| options).await;
        fixture.api.offer(SKU, 10).await;

        fixture.arm(Part::Payment, "payment.mark.after").await;
        // It crashes right after the commit; its relay may already have published the event.
        let topic = format!("{}.payment.events.v1", fixture.stack.topic_prefix());
        fixture.set_topic(&topic, SIZE_MAX, TOO_SMALL).await;
        let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        fixture.crashed(Part::Payment, "payment.mark.after").await;
        let words = [
            "PaymentCharged is decided but not published",
            "payment-service does not answer",
        ];
        fixture
            .why_becomes(&order.order_id, "RELAY_STOPPED", &words)
            .await;
        fixture.set_topic(&topic, SIZE_MAX, LARGE_ENOUGH).await;
        fixture.disarm(Part::Payment).await;
        fixture.api.ended(&order.order_id).await;
        fixture.close().await;
    });
}

/// A member of the order service's consumer group that takes its share of the partitions and reads
/// nothing.
#[test]
#[ignore = "slow: make test-all"]
fn idle_consumer_on_the_partition_is_named() {
    fixture::run(async {
        let fixture = Fixture::start("why-consumer", |options| {
            options.with_timings(Timings {
                // While the saga does not resend its command, only the topic can deliver the
                // outcome.
                no_ack_first: NEVER,
                ..long_timings()
            })
        })
        .await;
        fixture.api.offer(SKU, 1_000).await;
        let stranger = stranger(&fixture).await;

        // About half of the outcomes are in the idle member's partitions and wait.
        let mut orders = Vec::new();
        for _ in 0..12 {
            orders.push(fixture.api.place("pm_card_visa", &[(SKU, 1)]).await);
        }
        let order = eventually("an outcome that is not consumed", SOON, async || {
            for order in &orders {
                if fixture.why(&order.order_id).await.cause() == "CONSUMER_BEHIND" {
                    return Some(order);
                }
            }
            None
        })
        .await;
        let words = ["records behind", "the-stranger"];
        fixture
            .why_becomes(&order.order_id, "CONSUMER_BEHIND", &words)
            .await;

        drop(stranger);
        for order in &orders {
            fixture.api.ended(&order.order_id).await;
        }
        fixture.close().await;
    });
}

async fn stranger(fixture: &Fixture) -> BaseConsumer {
    let prefix = fixture.stack.topic_prefix().to_owned();
    let (brokers, group) = (
        fixture.stack.brokers().to_owned(),
        format!("{prefix}.order-service"),
    );
    let joined = tokio::task::spawn_blocking(move || {
        let consumer: BaseConsumer = ClientConfig::new()
            .set("bootstrap.servers", brokers)
            .set("group.id", group)
            .set("client.id", "the-stranger")
            .set("group.protocol", "classic")
            .set("session.timeout.ms", "8000")
            .set("enable.auto.commit", "false")
            .set("partition.assignment.strategy", "cooperative-sticky")
            .create()
            .unwrap();
        let topics: Vec<String> = Service::participants()
            .map(|it| it.topic(&prefix))
            .collect();
        let topics: Vec<&str> = topics.iter().map(String::as_str).collect();
        consumer.subscribe(&topics).unwrap();
        for _ in 0..600 {
            drop(consumer.poll(Duration::from_millis(100)));
            if consumer.assignment().unwrap().count() > 0 {
                return consumer;
            }
        }
        panic!("the stranger was given no partition");
    });
    joined.await.unwrap()
}
