//! A message that can never take effect: the service moves it to the dead letters, and an operator
//! finds and redrives it. Also a message that outlives its inbox row.

use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use serde_json::Value;
use tercet_client::service::Service;
use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_testbed::{
    eventually,
    kafka::{self, Record},
};
use tokio::process::Command;
use uuid::Uuid;

use crate::fixture::{self, Fixture, SOON, program};

const SKU: &str = "E2E-DEAD-LETTERS";
const REFUSED: i32 = 4;

#[test]
fn dead_letter_is_listed_and_redriven_under_its_id() {
    fixture::run(async {
        let fixture = Fixture::start("dead-letters", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        fixture.api.ended(&order.order_id).await;
        let good = first_outcome(&fixture, &order).await;
        let message_id = Uuid::now_v7().to_string();
        send(&fixture, &good, &message_id, b"{").await;

        let letter = eventually("the message is in the dead letters", SOON, async || {
            let (exit, listed) = inbox(&fixture, &["list"]).await;
            assert_eq!(exit, 0);
            listed.as_array().unwrap().first().cloned()
        })
        .await;
        assert_eq!(letter["message_id"], *message_id);
        let id = letter["dead_letter_id"].to_string();
        let (_, whole) = inbox(&fixture, &["show", &id]).await;
        assert_eq!(whole["payload"], "{");
        assert_eq!(
            whole["headers"]["ce_commandid"],
            good.headers["ce_commandid"]
        );

        let redrive = ["redrive", &id, "--actor", "ann", "--reason", "it is fixed"];
        assert_eq!(inbox(&fixture, &redrive).await.0, REFUSED);
        // As if this version of the service could decode it.
        sqlx::query("UPDATE dead_letters SET payload = $1")
            .bind(&good.payload)
            .execute(&fixture.pools.order)
            .await
            .unwrap();
        let (exit, handled) = inbox(&fixture, &redrive).await;
        assert_eq!(exit, 0);
        assert!(handled[0]["redrive_time"].is_string(), "{handled}");
        let rows: i64 =
            sqlx::query_scalar("SELECT count(*) FROM inbox_messages WHERE message_id = $1::uuid")
                .bind(&message_id)
                .fetch_one(&fixture.pools.order)
                .await
                .unwrap();
        assert_eq!(rows, 1);
        let (_, whole) = inbox(&fixture, &["show", &id]).await;
        let log = whole["log"].as_array().unwrap().iter();
        let log: Vec<&str> = log.map(|line| line["entry"].as_str().unwrap()).collect();
        assert_eq!(log, ["REDRIVE", "POISON", "REDRIVE", "DONE"]);
        fixture.close().await;
    });
}

#[test]
fn reply_with_a_negative_sum_moves_to_dead_letters() {
    fixture::run(async {
        let fixture = Fixture::start("negative-sum", |options| options).await;
        let order = fixture.api.place("pm_card_visa", &[("MUG-STONE", 1)]).await;
        fixture.api.ended(&order.order_id).await;
        fixture.published().await;
        let mut reply = first_outcome(&fixture, &order).await;
        let undo = format!("{}:charge-payment:backward", order.saga_id);
        let name = "tercet.events.v1.PaymentRefunded".to_owned();
        reply.headers.insert("ce_commandid".to_owned(), undo);
        reply.headers.insert("ce_type".to_owned(), name);
        let payload = br#"{"withdrawnMinor": "-1"}"#;
        send(&fixture, &reply, &Uuid::now_v7().to_string(), payload).await;

        let letter = eventually("the reply is in the dead letters", SOON, async || {
            let row =
                sqlx::query_scalar::<_, String>("SELECT dead_letters::text FROM dead_letters");
            row.fetch_optional(&fixture.pools.order).await.unwrap()
        })
        .await;
        assert!(letter.contains("an amount is negative"), "{letter}");
        // No audit, because no outbox has that reply.
        fixture.remove().await;
    });
}

/// That is why order-service accepts topics with any retention.
#[test]
#[ignore = "slow: make test-all"]
fn outcome_replayed_after_inbox_purge_changes_nothing() {
    fixture::run(async {
        let fixture = Fixture::start("outlived", |options| options).await;
        let order = fixture.api.place("pm_card_visa", &[("MUG-STONE", 1)]).await;
        let confirmed = fixture.api.ended(&order.order_id).await;
        fixture.published().await;
        let (outcome, pool) = (first_outcome(&fixture, &order).await, &fixture.pools.order);
        let id = &outcome.headers["ce_id"];
        sqlx::query("DELETE FROM inbox_messages")
            .execute(pool)
            .await
            .unwrap();
        send(&fixture, &outcome, id, &outcome.payload).await;
        eventually("it is handled again", SOON, async || {
            let row =
                sqlx::query("SELECT FROM inbox_messages WHERE message_id = $1::uuid").bind(id);
            row.fetch_optional(pool).await.unwrap()
        })
        .await;
        assert_eq!(fixture.api.order(&order.order_id).await.unwrap(), confirmed);
        fixture.close().await;
    });
}

/// Runs `tercet inbox …`. Returns its exit code, and its data if there is any.
async fn inbox(fixture: &Fixture, arguments: &[&str]) -> (i32, Value) {
    let mut command = Command::new(program("tercet"));
    command.arg("inbox").args(arguments).arg("--json");
    command.env("TERCET_ORDER_URL", fixture.stack.url(Part::Order(0)));
    let output = command.output().await.unwrap();
    let data = serde_json::from_slice(&output.stdout).unwrap_or_default();
    (output.status.code().unwrap(), data)
}

/// The outcome of the order's first command, as stored on its topic.
async fn first_outcome(fixture: &Fixture, order: &Order) -> Record {
    let inventory = Service::Inventory.topic(fixture.stack.topic_prefix());
    let command_id = format!("{}:reserve-stock:forward", order.saga_id);
    let records = kafka::read_all(&inventory).await;
    let of_command = |it: &Record| it.headers.get("ce_commandid") == Some(&command_id);
    records.into_iter().find(of_command).unwrap()
}

/// A copy of a message with another ID.
async fn send(fixture: &Fixture, like: &Record, message_id: &str, payload: &[u8]) {
    let inventory = Service::Inventory.topic(fixture.stack.topic_prefix());
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", fixture.stack.brokers())
        .create()
        .unwrap();
    let headers = like
        .headers
        .iter()
        .fold(OwnedHeaders::new(), |all, (key, value)| {
            let value = if key == "ce_id" { message_id } else { value };
            all.insert(Header {
                key,
                value: Some(value),
            })
        });
    let record = FutureRecord::to(&inventory)
        .payload(payload)
        .headers(headers);
    let record = record.key(like.key.as_ref().unwrap());
    producer.send(record, SOON).await.unwrap();
}
