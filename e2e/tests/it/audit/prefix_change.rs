//! After a change of `TOPIC_PREFIX`, the stored events name the topics of two prefixes.

use serde_json::Value;
use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::{Part, StackOptions};
use tercet_inspect::topics;
use tercet_order_model::Service;
use tercet_testbed::eventually;

use super::{AUDIT, SKU, broken, confirmed};
use crate::{
    fixture::{
        self, FINISHES_WITHIN, Fixture, SOON, participants_then_order,
        receiver::Receiver,
        services,
        topics::{LARGE_ENOUGH, SIZE_MAX, TOO_SMALL},
    },
    recover::scene::{as_owner, recover, run},
};

/// A shop, with its first prefix and another one whose topics exist.
async fn start(
    name: &str,
    options: impl FnOnce(StackOptions) -> StackOptions,
) -> (Fixture, String, String) {
    let fixture = Fixture::start(name, options).await;
    fixture.api.offer(SKU, 10).await;
    let old = fixture.stack.topic_prefix().to_owned();
    let new = format!("{old}-new");
    create_topics(&fixture, &new).await;
    (fixture, old, new)
}

async fn create_topics(fixture: &Fixture, prefix: &str) {
    let created = topics::create_missing(fixture.stack.brokers(), prefix, 3).await;
    created.unwrap();
}

async fn restart_with(fixture: &mut Fixture, prefix: &str) {
    for part in services() {
        if fixture.stack.is_running(part) {
            fixture.stack.terminate(part).await.unwrap();
        }
    }
    for part in participants_then_order() {
        let stack = &mut fixture.stack;
        let set = stack.set_variable(part, "TOPIC_PREFIX", Some(prefix));
        set.unwrap();
        stack.restart(part).await.unwrap();
    }
}

/// Repeats the audit until it has this exit code, because Kafka creates, deletes and commits in the background.
async fn audit_exits(fixture: &Fixture, prefix: &str, expected: i32) -> Value {
    fixture.published().await;
    let line = format!("{AUDIT} --topic-prefix {prefix}");
    eventually(&format!("{line} exits with {expected}"), SOON, async || {
        let (exit, audit) = run(fixture, &line).await;
        (exit == expected).then_some(audit)
    })
    .await
}

async fn remove(fixture: Fixture, new: &str) {
    topics::delete(fixture.stack.brokers(), new).await.unwrap();
    fixture.remove().await;
}

#[test]
fn each_event_is_judged_by_the_topic_that_it_names() {
    fixture::run(async {
        let (mut fixture, old, new) = start("audit-prefix", |options| options).await;
        let order = confirmed(&fixture).await;
        // The consumer of the old topics has read them.
        audit_exits(&fixture, &new, 0).await;

        // The versions of the order, its payment and its reservation are now spread over two topics each.
        restart_with(&mut fixture, &new).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        let ended = fixture.api.ended(&order.order_id).await;
        assert_eq!(ended.state(), State::Cancelled);
        let audit = audit_exits(&fixture, &new, 0).await;
        assert_eq!(audit["former_prefixes"][0]["prefix"], old);
        let (exit, plan) = recover(&fixture, &format!("--dry-run --topic-prefix {new}")).await;
        assert!(
            exit == 0 && !plan.to_string().contains(&order.order_id),
            "{plan:#}"
        );
        assert_eq!(run(&fixture, "archive --dry-run").await.0, 0);
        // Copies that no consumer reads are no loss.
        assert_eq!(run(&fixture, "outbox republish --yes").await.0, 0);
        audit_exits(&fixture, &new, 0).await;

        // A record on another topic than its row names does not count.
        let topic = Service::Order.topic(&old);
        let edit = format!("UPDATE outbox_events SET topic = '{topic}'");
        as_owner(&fixture, Service::Order, &edit).await;
        let audit = audit_exits(&fixture, &new, 1).await;
        assert_eq!(broken(&audit), ["TOPICS_HOLD_EVERY_EVENT"], "{audit:#}");
        assert!(audit.to_string().contains(&format!("is not on {topic}")));
        assert_eq!(run(&fixture, "outbox republish --yes").await.0, 0);
        audit_exits(&fixture, &new, 0).await;

        // Retention is no loss either.
        fixture.empty_topic(&topic).await;
        let audit = audit_exits(&fixture, &new, 0).await;
        let skipped = audit["former_prefixes"][0]["skipped"].to_string();
        assert!(skipped.contains(&topic), "{audit:#}");
        remove(fixture, &new).await;
    });
}

#[test]
fn deleted_topics_of_a_former_prefix_are_named() {
    fixture::run(async {
        let (mut fixture, old, new) = start("audit-deleted", |options| options).await;
        confirmed(&fixture).await;
        fixture.published().await;
        restart_with(&mut fixture, &new).await;
        topics::delete(fixture.stack.brokers(), &old).await.unwrap();

        let audit = audit_exits(&fixture, &new, 5).await;
        let advice = format!("tercet topic create --topic-prefix {old}");
        assert!(audit["left_out"].to_string().contains(&advice), "{audit:#}");
        assert!(!audit["verdicts"].to_string().contains("\"skipped\""));
        let (exit, error) = run(&fixture, "outbox republish --yes --wait 1").await;
        assert!(exit == 5 && error.to_string().contains("TOPIC_PREFIX"));

        create_topics(&fixture, &old).await;
        fixture.published().await;
        assert_eq!(run(&fixture, "outbox republish --yes").await.0, 0);
        audit_exits(&fixture, &new, 0).await;
        remove(fixture, &new).await;
    });
}

#[test]
fn event_left_unread_under_a_former_prefix_is_found() {
    fixture::run(async {
        let (mut fixture, old, new) = start("audit-unread", |options| options).await;
        let order = confirmed(&fixture).await;
        audit_exits(&fixture, &new, 0).await;
        fixture.stack.terminate(Part::Order(0)).await.unwrap();
        fixture.refund_part(&order, 400).await;
        fixture.published().await;
        restart_with(&mut fixture, &new).await;

        let audit = audit_exits(&fixture, &new, 1).await;
        let verdicts = audit["verdicts"].as_array().unwrap().iter();
        let findings = verdicts.flat_map(|verdict| verdict["findings"].as_array().unwrap());
        let findings: Vec<_> = findings.collect();
        assert_eq!(findings.len(), 1, "{audit:#}");
        assert_eq!(findings[0]["ids"]["aggregate"], order.payment_id);
        let remedy = findings[0]["remedy"].to_string();
        assert!(remedy.contains(&format!("TOPIC_PREFIX={old}")), "{remedy}");

        restart_with(&mut fixture, &old).await;
        fixture.shows_withdrawn(&order, 400).await;
        restart_with(&mut fixture, &new).await;
        audit_exits(&fixture, &new, 0).await;
        remove(fixture, &new).await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn webhook_event_published_after_the_change_is_found() {
    fixture::run(async {
        let receiver = Receiver::start(|_| Some(200)).await;
        let (mut fixture, old, new) = start("audit-late", |options| receiver.add_to(options)).await;
        let order = confirmed(&fixture).await;
        audit_exits(&fixture, &new, 0).await;
        let topic = Service::Order.topic(&old);
        fixture.set_topic(&topic, SIZE_MAX, TOO_SMALL).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        fixture.api.ended(&order.order_id).await;
        restart_with(&mut fixture, &new).await;
        fixture.set_topic(&topic, SIZE_MAX, LARGE_ENOUGH).await;

        let audit = audit_exits(&fixture, &new, 1).await.to_string();
        assert!(
            audit.contains(&format!("left unread on {topic}")),
            "{audit}"
        );
        eventually("the alarm names the audit", FINISHES_WITHIN, async || {
            let (_, checks) = fixture.admin(Part::Order(0), "/readyz?all").await;
            checks
                .contains("TOPIC_PREFIX, run tercet audit")
                .then_some(())
        })
        .await;

        restart_with(&mut fixture, &old).await;
        receiver.has_all(&fixture, "").await;
        restart_with(&mut fixture, &new).await;
        audit_exits(&fixture, &new, 0).await;
        remove(fixture, &new).await;
    });
}
