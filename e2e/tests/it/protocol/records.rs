//! The records of running services have the topics, keys and headers that the page describes.

use std::collections::BTreeSet;

use serde_json::Value;
use tercet_inspect::topics;
use tercet_testbed::kafka::{self, Record};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use uuid::Uuid;

use super::page::{self, Row};
use crate::fixture::{self, FINISHES_WITHIN, Fixture};

const SKU: &str = "E2E-PROTOCOL";

#[test]
fn records_match_the_page() {
    fixture::run(async {
        let fixture = Fixture::start("protocol-records", |options| options).await;
        send_every_command(&fixture).await;

        let topics = topics::names("tercet");
        assert_eq!(page::column("Topics", "topic"), topics.clone().into());
        let (mut answered, mut outcomes) = (BTreeSet::new(), BTreeSet::new());
        for name in topics {
            let topic = page::row("Topics", "topic", &name);
            let name = name.replacen("tercet", fixture.stack.topic_prefix(), 1);
            let records = kafka::read_all(&name).await;
            assert!(!records.is_empty(), "{name}");
            for record in &records {
                answered.extend(check(record, &topic));
                outcomes.extend(record.headers.get("ce_outcome").cloned());
            }
        }
        let commands = page::table("Commands");
        assert_eq!(answered, commands.iter().map(step_of).collect());
        let listed = page::row("Headers", "header", "ce_outcome").names("value");
        assert_eq!(outcomes, listed.into_iter().map(str::to_owned).collect());
        fixture.close().await;
    });
}

/// Also causes a participant's event that is not a reply, and one that only reports progress.
async fn send_every_command(fixture: &Fixture) {
    let api = &fixture.api;
    api.offer(SKU, 10).await;
    api.place("pm_card_chargeDeclined", &[(SKU, 1)]).await;
    api.place("pm_card_visa", &[(SKU, 11)]).await;

    let charging = api.place("pm_sim_confirm_held", &[(SKU, 1)]).await;
    fixture.charging(&charging).await;
    api.cancel(&charging.order_id).await.unwrap();

    let card = "pm_sim_refund_pending";
    let confirmed = api.place(card, &[(SKU, 1)]).await;
    api.ended(&confirmed.order_id).await;
    api.cancel(&confirmed.order_id).await.unwrap();

    let refused = fixture::checkout::request("pm_sim_capture_refused", &[(SKU, 1)]);
    fixture.check_out(refused).await;

    let partly_refunded = api.place("pm_card_visa", &[(SKU, 1)]).await;
    api.ended(&partly_refunded.order_id).await;
    fixture.refund_part(&partly_refunded, 1).await;
    fixture.ship(&partly_refunded).await.unwrap();
    let unit = fixture::after_sale::units_back(&partly_refunded, 1);
    fixture.take_back("a", unit).await.unwrap();

    fixture.all_ended(FINISHES_WITHIN).await;
    fixture.published().await;
}

/// `reserve-stock:forward`.
fn step_of(command: &Row) -> String {
    format!("{}:{}", command.name("step"), command.name("direction"))
}

/// Returns the step that the record is a reply to.
fn check(record: &Record, topic: &Row) -> Option<String> {
    let headers = &record.headers;
    let (_, event) = headers["ce_type"].rsplit_once('.').unwrap();
    let aggregate = page::row("Events", "event", event).name("aggregate");
    assert_eq!(aggregate, topic.name("aggregate"), "{event}");
    let body: Value = serde_json::from_slice(&record.payload).unwrap();
    let key = record.key.as_deref().unwrap();
    assert_eq!(body[topic.name("key")], key, "{event}");

    let step = headers.get("ce_commandid").map(|id| {
        let mut commands = page::table("Commands").into_iter();
        let command = commands.find(|it| id.ends_with(&format!(":{}", step_of(it))));
        let command =
            command.unwrap_or_else(|| panic!("docs/reference/protocol.md has no command {id}"));
        assert!(command.names("replies").contains(&event), "{id}: {event}");
        step_of(&command)
    });
    let placeholders = [
        ("{event}", event),
        ("{source}", topic.name("source")),
        ("{aggregate}", aggregate),
        ("{key}", key),
        ("{ce_sagaid}", headers.get("ce_sagaid").map_or("", |it| it)),
        ("{step}:{direction}", step.as_deref().unwrap_or_default()),
    ];
    for (name, value) in headers {
        let header = page::row("Headers", "header", name);
        let is_valid = is_described(value, &header, &placeholders);
        assert!(is_valid, "{event}: {value} is not {header:?}");
    }
    for header in page::table("Headers") {
        let is_expected = match header.text("on") {
            "all" => true,
            "replies" => step.is_some(),
            "replies, order events" => step.is_some() || aggregate == "order",
            "optional" => continue,
            other => panic!("no check for headers on {other}"),
        };
        let is_present = headers.contains_key(header.name("header"));
        assert_eq!(is_present, is_expected, "{event}: {header:?}");
    }
    step
}

fn is_described(value: &str, header: &Row, placeholders: &[(&str, &str)]) -> bool {
    match header.text("value") {
        "a UUID" => Uuid::try_parse(value).is_ok(),
        "a decimal number" => value.parse::<i64>().is_ok(),
        "RFC 3339, in UTC" => {
            OffsetDateTime::parse(value, &Rfc3339).is_ok_and(|it| it.offset().is_utc())
        }
        // The tests of `trace_shape` follow it.
        "W3C trace context" => true,
        _ => header.names("value").into_iter().any(|pattern| {
            let fill = |text: String, (name, value): &(&str, &str)| text.replace(name, value);
            placeholders.iter().fold(pattern.to_owned(), fill) == value
        }),
    }
}
