//! The same stored events, published first by the relay and then by Debezium.

use std::collections::BTreeMap;

use serde_json::Value;
use tercet_order_model::Service;
use tercet_testbed::{
    kafka::{self, Record},
    local::LocalConnect,
};

use super::{Logical, SKU};
use crate::fixture::{self, print_line};

/// Text beyond ASCII and beyond 16 bits, escapes, and a header that is no string. No consumer reads its topic.
const UNUSUAL: &str = r#"
    SELECT outbox_append(gen_random_uuid(), 'note', 'zoë 🛒', 1, 'TOPIC', 'test.v1.Note',
                         '{"text": "größer \"€\" \\u00e4 🛒\n", "price": 1.50}', '{"tracestate": "ü=1", "ce_sagaid": 7}')"#;

#[test]
#[ignore = "needs debezium: make test-all"]
fn debezium_sends_the_records_that_the_relay_sends() {
    compare_records("cdc-records", false);
}

#[test]
#[ignore = "needs debezium: make test-all"]
fn oldest_debezium_sends_the_same_records() {
    compare_records("cdc-oldest", true);
}

fn compare_records(name: &str, is_oldest: bool) {
    fixture::run(async {
        let mut system = Logical::start(name, |options| options).await;
        let prefix = system.stack.topic_prefix().to_owned();
        let notes = format!("{prefix}.notes");
        kafka::create_topic(&notes, 7).await;
        for card in ["pm_card_visa", "pm_card_chargeDeclined"].repeat(4) {
            let order = system.api.place(card, &[(SKU, 1)]).await;
            system.api.ended(&order.order_id).await;
        }
        system
            .sql(Service::Payment, &UNUSUAL.replace("TOPIC", &notes))
            .await;
        system.published().await;
        let topics = Service::ALL.map(|it| it.topic(&prefix));
        let mut of_relay = BTreeMap::new();
        for topic in topics.into_iter().chain([notes]) {
            of_relay.insert(topic.clone(), kafka::read_all(&topic).await);
        }

        if is_oldest {
            let connect = LocalConnect::start_oldest(system.stack.brokers(), &prefix).await;
            system.stack.use_connect(connect.unwrap()).await.unwrap();
        } else {
            system.stack.start_connect().await.unwrap();
        }
        for part in fixture::services() {
            system.set_publisher(part, "debezium").await;
        }
        for service in Service::ALL {
            system.debezium_publishes(service).await;
        }
        assert_eq!(
            system
                .prints("outbox republish --yes", "REPUBLISHED")
                .await
                .0,
            0
        );

        for (topic, of_relay) in of_relay {
            let of_debezium = kafka::read_all(&topic).await;
            let (relay, all) = (by_id(&of_relay), by_id(&of_debezium));
            assert!(!relay.is_empty(), "{topic}");
            for (id, first) in &relay {
                let (again, first) = (all[id].last().unwrap(), first.last().unwrap());
                assert_eq!(all[id].len(), relay[id].len() + 1, "{id}");
                assert_eq!(as_consumed(again), as_consumed(first));
            }
            print_line(&format!("{topic}: {} records are the same", relay.len()));
        }
        system.close_without_notes().await;
    });
}

fn by_id(records: &[Record]) -> BTreeMap<&str, Vec<&Record>> {
    let mut by_id = BTreeMap::<_, Vec<_>>::new();
    for record in records {
        by_id
            .entry(record.headers["ce_id"].as_str())
            .or_default()
            .push(record);
    }
    by_id
}

fn as_consumed(record: &Record) -> (Option<&str>, i32, &BTreeMap<String, String>, Value) {
    let value = serde_json::from_slice(&record.payload).unwrap();
    (
        record.key.as_deref(),
        record.partition,
        &record.headers,
        value,
    )
}
