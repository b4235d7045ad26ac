//! The topics are deleted with the replies on them, and created again. A saga that waits for a lost
//! reply resends its command, and the participant returns the stored outcome.

use std::time::{Duration, Instant};

use tercet_contracts::order::v1::{Order, order::State};
use tercet_harness::stack::Part;
use tercet_inspect::topics;
use tercet_order_model::Service;
use tercet_testbed::{eventually, kafka};
use tokio::{task::JoinSet, time::sleep};
use uuid::Uuid;

use crate::fixture::{self, FINISHES_WITHIN, Fixture, SOON, print_line};

const SKU: &str = "E2E-LOST";
const WHY_UNREAD: &str = "the topics were deleted on purpose";
/// Orders before the topics are deleted, while they are missing, and after they are back.
const RUN_BEFORE: Duration = Duration::from_secs(4);
const RUN_WITHOUT: Duration = Duration::from_secs(4);
const RUN_AFTER: Duration = Duration::from_secs(4);
const PLACERS: usize = 3;
const CARDS: [&str; 4] = [
    "pm_card_visa",
    "pm_card_chargeDeclined",
    "pm_card_visa",
    "pm_sim_confirm_acts_then_times_out",
];

/// A reply is on the topic, and no consumer has read it, when the topic is deleted.
#[test]
#[ignore = "slow: make test-all"]
fn unread_reply_on_a_deleted_topic_is_recovered() {
    fixture::run(async {
        let mut fixture = Fixture::start("lost-reply", |options| options).await;
        fixture.api.offer(SKU, 5).await;
        let order = fixture.api.place("pm_sim_confirm_held", &[(SKU, 1)]).await;
        fixture.charging(&order).await;
        fixture.stack.kill9(Part::Order(0)).await.unwrap();
        assert!(fixture.api.release(&order.payment_id).await);
        replied(&fixture, &order).await;
        delete_topics(&fixture).await;
        make_topics(&fixture).await;
        fixture.stack.restart(Part::Order(0)).await.unwrap();

        let began = Instant::now();
        let ended = fixture.api.ended(&order.order_id).await;
        print_line(&format!(
            "the lost reply was made good after {:.1?}",
            began.elapsed()
        ));
        assert_eq!(ended.state(), State::Confirmed);
        fixture.audit_without_topics(WHY_UNREAD).await;
        fixture.remove().await;
    });
}

/// The topics are deleted while orders are at every step.
#[test]
#[ignore = "slow: make test-all"]
fn orders_finish_after_topics_are_deleted() {
    fixture::run(async {
        let fixture = Fixture::start("lost-replies", |options| options).await;
        fixture.api.offer(SKU, 100_000).await;
        let (stop, stopped) = tokio::sync::watch::channel(false);
        let mut placers = JoinSet::new();
        for placer in 0..PLACERS {
            let (api, stopped) = (fixture.api.clone(), stopped.clone());
            placers.spawn(async move {
                let mut placed = Vec::new();
                for card in CARDS.iter().cycle().skip(placer) {
                    if *stopped.borrow() {
                        break;
                    }
                    placed.push(api.place(card, &[(SKU, 1)]).await.order_id);
                    sleep(Duration::from_millis(50)).await;
                }
                placed
            });
        }
        sleep(RUN_BEFORE).await;
        delete_topics(&fixture).await;
        sleep(RUN_WITHOUT).await;
        make_topics(&fixture).await;
        let made = Instant::now();
        sleep(RUN_AFTER).await;
        stop.send_replace(true);
        let placed: Vec<String> = placers.join_all().await.concat();

        let ends_within = FINISHES_WITHIN.saturating_sub(made.elapsed());
        fixture.all_ended(ends_within).await;
        print_line(&format!(
            "{} orders, all finished {:.1?} after the topics existed again",
            placed.len(),
            made.elapsed()
        ));
        fixture.audit_without_topics(WHY_UNREAD).await;
        fixture.remove().await;
    });
}

/// Waits until the charge's outcome is on its topic.
async fn replied(fixture: &Fixture, order: &Order) {
    let id: Uuid = order.payment_id.parse().unwrap();
    eventually("the payment is charged", SOON, async || {
        let status: String =
            sqlx::query_scalar("SELECT status FROM payments WHERE payment_id = $1")
                .bind(id)
                .fetch_one(&fixture.pools.payment)
                .await
                .ok()?;
        (status == "CHARGED").then_some(())
    })
    .await;
    for service in Service::participants() {
        fixture.published_by(service).await;
    }
    let topic = format!("{}.payment.events.v1", fixture.stack.topic_prefix());
    let records = kafka::read_all(&topic).await;
    let replies = records
        .iter()
        .filter(|record| record.key.as_ref() == Some(&order.payment_id));
    assert!(replies.count() > 0);
}

async fn delete_topics(fixture: &Fixture) {
    for topic in topics::names(fixture.stack.topic_prefix()) {
        kafka::delete_topic(&topic).await;
    }
}

async fn make_topics(fixture: &Fixture) {
    let (brokers, prefix) = (fixture.stack.brokers(), fixture.stack.topic_prefix());
    let made = topics::create_missing(brokers, prefix, topics::DEFAULT_PARTITIONS).await;
    made.unwrap_or_else(|error| panic!("{error:#}"));
}
