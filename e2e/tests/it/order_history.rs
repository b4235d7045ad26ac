//! The order history and `tercet tail`.

use std::{collections::BTreeMap, process::Stdio};

use futures::future::join_all;
use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use serde_json::{Value, json};
use tercet_harness::stack::Part;
use tercet_model::installation::HEADER;
use tercet_order_model::Service;
use tercet_testbed::eventually;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
    time::timeout,
};
use uuid::Uuid;

use crate::{
    confirmed_order,
    fixture::{self, Fixture, SOON, receiver::Receiver},
    recover::scene::as_owner,
};

const ORDER: Part = Part::Order(0);
const JSON: [(&str, &str); 1] = [("TERCET_OUTPUT", "json")];

#[test]
#[ignore = "slow: make test-all"]
fn history_survives_a_takeover_and_a_rebuild() {
    fixture::run(async {
        let mut fixture =
            Fixture::start("history", |options| options.with_order_instances(2)).await;
        let events = confirmed_order::events();
        let confirmed = events.join(" ");
        // So the other instance is the reader.
        fixture.stack.kill9(ORDER).await.unwrap();
        let first = fixture
            .api
            .at_instance(1)
            .place("pm_card_visa", &[("MUG-STONE", 1)])
            .await;
        rows_become(&fixture, events.len()).await;
        fixture.stack.kill9(Part::Order(1)).await.unwrap();
        fixture.stack.restart(ORDER).await.unwrap();
        let second = fixture
            .api
            .at_instance(0)
            .place("pm_card_visa", &[("MUG-STONE", 1)])
            .await;
        becomes(&fixture, &second.order_id, &confirmed).await;

        run(&fixture, "UPDATE order_history SET event_type = 'Damaged'").await;
        assert_eq!(
            fixture
                .tercet("order rebuild-history --reason damaged", &JSON)
                .await
                .0,
            2
        );
        becomes(
            &fixture,
            &first.order_id,
            &vec!["Damaged"; events.len()].join(" "),
        )
        .await;
        assert_eq!(
            fixture
                .tercet("order rebuild-history --reason damaged --yes", &JSON)
                .await
                .0,
            0
        );
        becomes(&fixture, &first.order_id, &confirmed).await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn gaps_wait_repeats_drop_and_late_events_count() {
    fixture::run(async {
        let mut fixture = Fixture::start("gaps", |options| options).await;
        let order = Uuid::now_v7().to_string();
        publish(&fixture, &order, &["1", "not a version", "1", "3"], &[]).await;
        rows_become(&fixture, 2).await;
        becomes(&fixture, &order, "V1").await;
        counts(&fixture, "events_total", &[("result", "duplicate")]).await;
        counts(&fixture, "events_total", &[("result", "invalid")]).await;

        run(
            &fixture,
            "UPDATE order_history SET received_at = now() - interval '61 s'",
        )
        .await;
        assert_eq!(
            becomes(&fixture, &order, "V1 V3").await[1]["missing_before"],
            1
        );
        // It counts the gaps when it starts.
        fixture.stack.restart(ORDER).await.unwrap();
        counts(&fixture, "gaps", &[]).await;
        publish(&fixture, &order, &["2"], &[]).await;
        assert_eq!(becomes(&fixture, &order, "V1 V2 V3").await[1]["late"], true);
        counts(&fixture, "events_total", &[("result", "late")]).await;
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn event_whose_version_a_restore_has_set_back_is_shown() {
    fixture::run(async {
        let fixture = Fixture::start("reused", |options| options).await;
        let (order, id) = (Uuid::now_v7().to_string(), Uuid::now_v7().to_string());
        publish(&fixture, &order, &["1", "2", "3"], &[]).await;
        rows_become(&fixture, 3).await;
        let after_the_restore = [
            ("ce_id", &*id),
            ("ce_type", "Parcel"),
            ("ce_time", "2026-01-02T00:00:00Z"),
        ];
        publish(&fixture, &order, &["2", "2"], &after_the_restore).await;
        counts(&fixture, "events_total", &[("result", "duplicate")]).await;
        becomes(&fixture, &order, "V1 V2 V3 Parcel").await;
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn event_of_another_installation_reaches_neither_history_nor_webhook() {
    fixture::run(async {
        let receiver = Receiver::start(|_| Some(200)).await;
        let fixture = Fixture::start("foreign", |options| receiver.add_to(options)).await;
        let before_the_events = "UPDATE webhook_endpoints SET since = '2020-01-01'";
        as_owner(&fixture, Service::Order, before_the_events).await;
        let (order, other) = (Uuid::now_v7().to_string(), Uuid::now_v7().to_string());
        let kind = ("ce_type", "tercet.events.v1.OrderConfirmed");
        // One partition has both, so the first was read when the second shows.
        publish(&fixture, &order, &["2"], &[kind, (HEADER, &*other)]).await;
        publish(&fixture, &order, &["1"], &[kind]).await;
        counts(&fixture, "events_total", &[("result", "invalid")]).await;
        rows_become(&fixture, 1).await;
        let received = async || receiver.events_of(&order).pop();
        let event = eventually("a webhook has arrived", SOON, received).await;
        assert_eq!(event["version"], 1);
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn tail_prints_everything_once_across_a_restart() {
    fixture::run(async {
        let mut fixture = Fixture::start("tail", |options| options).await;
        fixture.api.offer("TAIL", 100).await;
        let mut command = Command::new(fixture::program("tercet"));
        command
            .args(["tail", "--json", "--since", "600"])
            .env("TERCET_ORDER_URL", fixture.stack.url(ORDER));
        let mut tail = command
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(tail.stdout.take().unwrap()).lines();
        let mut next = async || {
            timeout(SOON, lines.next_line())
                .await
                .unwrap()
                .unwrap()
                .unwrap()
        };
        let orders =
            join_all((0..60).map(|_| fixture.api.place("pm_card_visa", &[("TAIL", 1)]))).await;
        let mut printed = vec![next().await];
        fixture.stack.restart(ORDER).await.unwrap();
        let events = orders.len() * confirmed_order::events().len();
        rows_become(&fixture, events).await;

        let steps = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM saga_log")
            .fetch_one(&fixture.pools.order);
        let total = events + usize::try_from(steps.await.unwrap()).unwrap();
        while printed.len() < total {
            printed.push(next().await);
        }
        printed.sort();
        printed.dedup();
        assert_eq!(printed.len(), total);
        // More than one page, and one order.
        for (filter, count) in [
            (String::new(), 60),
            (format!(" --order {}", orders[0].order_id), 1),
        ] {
            let (_, output) = fixture
                .tercet(&format!("tail --no-follow --since 600{filter}"), &JSON)
                .await;
            assert_eq!(output.matches("\"OrderConfirmed\"").count(), count);
        }

        drop(lines);
        let last = fixture.api.place("pm_card_visa", &[("TAIL", 1)]).await;
        assert!(
            timeout(SOON, tail.wait())
                .await
                .expect("it exits with its reader")
                .unwrap()
                .success()
        );
        fixture.api.ended(&last.order_id).await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn topic_that_was_created_again_is_read_from_its_beginning() {
    fixture::run(async {
        let mut fixture = Fixture::start("history-new-topic", |options| options).await;
        let order = Uuid::now_v7().to_string();
        publish(&fixture, &order, &["1", "2"], &[]).await;
        becomes(&fixture, &order, "V1 V2").await;
        fixture.stack.terminate(ORDER).await.unwrap();

        // Release 0.1.12 has stored no times with its offsets.
        let forget = "UPDATE order_history_reader
            SET offsets = (SELECT jsonb_object_agg(key, value) FROM jsonb_each(offsets) WHERE key NOT LIKE '%/at')";
        sqlx::query(forget)
            .execute(&fixture.pools.order)
            .await
            .unwrap();
        fixture.stack.restart(ORDER).await.unwrap();
        eventually("the time is stored", SOON, async || {
            let find =
                sqlx::query("SELECT FROM order_history_reader WHERE offsets::text LIKE '%/at%'");
            find.fetch_one(&fixture.pools.order).await.ok()
        })
        .await;
        fixture.stack.terminate(ORDER).await.unwrap();

        let (brokers, prefix) = (fixture.stack.brokers(), fixture.stack.topic_prefix());
        tercet_inspect::topics::delete(brokers, prefix)
            .await
            .unwrap();
        let (exit, output) = fixture.tercet("topic create", &JSON).await;
        assert_eq!(exit, 0, "{output}");
        publish(&fixture, &order, &["3", "4", "5"], &[]).await;
        fixture.stack.restart(ORDER).await.unwrap();
        becomes(&fixture, &order, "V1 V2 V3 V4 V5").await;
        fixture.remove().await;
    });
}

/// Waits until `tercet order history` lists events of these types.
async fn becomes(fixture: &Fixture, order: &str, types: &str) -> Vec<Value> {
    eventually(types, SOON, async || {
        let (_, output) = fixture
            .tercet(&format!("order history {order}"), &JSON)
            .await;
        let events: Vec<Value> = serde_json::Deserializer::from_str(&output)
            .into_iter()
            .next()?
            .ok()?;
        let is_equal = events
            .iter()
            .map(|it| it["event_type"].as_str().unwrap())
            .eq(types.split(' '));
        is_equal.then_some(events)
    })
    .await
}

async fn rows_become(fixture: &Fixture, rows: usize) {
    eventually(
        &format!("the history has {rows} events"),
        SOON,
        async || {
            let count = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM order_history")
                .fetch_one(&fixture.pools.order);
            (usize::try_from(count.await.unwrap()) == Ok(rows)).then_some(())
        },
    )
    .await;
}

async fn counts(fixture: &Fixture, metric: &str, labels: &[(&str, &str)]) {
    let metric = format!("tercet_order_history_{metric}");
    eventually(&format!("{metric} {labels:?} is 1"), SOON, async || {
        (fixture.measured_as(ORDER, &metric, labels).await == Some(1.0)).then_some(())
    })
    .await;
}

async fn run(fixture: &Fixture, sql: &'static str) {
    sqlx::query(sql)
        .execute(&fixture.pools.order)
        .await
        .unwrap();
}

async fn publish(fixture: &Fixture, order: &str, versions: &[&str], overrides: &[(&str, &str)]) {
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", fixture.stack.brokers())
        .create()
        .unwrap();
    let (topic, payload) = (
        format!("{}.order.events.v1", fixture.stack.topic_prefix()),
        json!({ "orderId": order }).to_string(),
    );
    for version in versions {
        let name = format!("V{version}");
        let mut headers = BTreeMap::from([
            ("ce_id", order),
            ("ce_subject", order),
            ("ce_type", name.as_str()),
            ("ce_aggregateversion", *version),
            ("ce_time", "2026-01-01T00:00:00Z"),
        ]);
        headers.extend(overrides.iter().copied());
        let headers = headers
            .into_iter()
            .fold(OwnedHeaders::new(), |all, (key, value)| {
                all.insert(Header {
                    key,
                    value: Some(value),
                })
            });
        producer
            .send(
                FutureRecord::to(&topic)
                    .key(order)
                    .payload(&payload)
                    .headers(headers),
                SOON,
            )
            .await
            .unwrap();
    }
}
