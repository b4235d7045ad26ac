//! Valid CloudEvents that differ from those of the outbox.

use std::time::Duration;

use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use tercet_inbox::{
    Envelope, HandleError,
    dead_letters::{OperatorAction, redrive},
};
use tercet_testbed::kafka;

use crate::support::{Journal, Script, database, effects, effects_are, options, start};

const STRUCTURED: &str = "Application/CloudEvents+JSON; charset=UTF-8";

/// The records have no key and no optional attribute.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_id_has_one_effect_for_each_source() {
    let (topic, database) = (kafka::unique("ids"), database().await);
    kafka::create_topic(&topic, 1).await;
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", kafka::brokers())
        .create()
        .unwrap();
    let long = "x".repeat(10_000);
    let events = [
        ("/a", "42"),
        ("/b", "42"),
        ("/a4", "2"),
        ("/a", "01ARZ3NDEKTSV4RRFFQ69G5FAV"),
        ("/a", "注文-7"),
        ("/a", long.as_str()),
    ];
    for (source, id) in events.into_iter().flat_map(|event| [event; 2]) {
        let mut headers = OwnedHeaders::new();
        for (key, value) in [("ce_source", Some(source)), ("ce_id", Some(id))] {
            headers = headers.insert(Header { key, value });
        }
        let payload = format!("{source} {id}");
        let record = FutureRecord::<str, String>::to(&topic)
            .payload(&payload)
            .headers(headers);
        producer.send(record, Duration::from_mins(1)).await.unwrap();
    }
    let running = start(
        database.pool(),
        &Script::default(),
        options(&topic, &topic, "a"),
    );
    assert_eq!(
        effects_are(database.pool(), events.len(), 60).await,
        events.map(|(source, id)| format!("{source} {id}"))
    );
    running.stop().await;
}

#[tokio::test]
async fn stored_dead_letter_without_a_uuid_is_redriven_once() {
    let database = database().await;
    let pool = database.pool();
    let store = r#"INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, payload, headers, error)
        VALUES ('test', 't', 0, 0, 'paid', '{"ce_id": "42", "ce_source": "/a"}', 'no id') RETURNING id"#;
    let id: i64 = sqlx::query_scalar(store).fetch_one(pool).await.unwrap();
    let journal = Journal {
        pool: pool.clone(),
        script: Script::default(),
    };
    let action = OperatorAction {
        actor: "ann",
        reason: "upgraded",
    };
    for _ in 0..2 {
        redrive(pool, &journal, id, Duration::from_hours(1), action)
            .await
            .unwrap();
    }
    assert_eq!(effects(pool).await, ["paid"]);
}

fn envelope(content_type: &str, payload: &str) -> Envelope {
    Envelope {
        topic: "t".to_owned(),
        partition: 0,
        offset: 0,
        key: None,
        payload: payload.into(),
        headers: [("content-type".to_owned(), content_type.to_owned())].into(),
        is_redriven: false,
    }
}

#[test]
fn structured_event_converts_to_binary_mode() {
    for (members, payload) in [
        (
            r#""data": {"n": 0.10000000000000000001}"#,
            r#"{"n": 0.10000000000000000001}"#,
        ),
        (
            r#""data": "a", "datacontenttype": "application/x+json; charset=utf-8""#,
            r#""a""#,
        ),
        (r#""data": "<a/>", "datacontenttype": "text/xml""#, "<a/>"),
        (r#""data_base64": "AAE=""#, "\0\u{1}"),
        (r#""subject": null"#, ""),
    ] {
        let body = format!(
            r#"{{"id": "42", "source": "/a", "type": "paid", "aggregateversion": 3, {members}}}"#
        );
        let event = envelope(STRUCTURED, &body).into_binary_mode().unwrap();
        assert_eq!(event.payload, payload.as_bytes());
        assert!(event.ce_id().is_some());
        assert_eq!(event.ce_type(), Some("paid"));
        assert_eq!(event.aggregate_version(), Some(3));
        assert_eq!(event.aggregate_id(), None);
        assert_eq!(event.clone().into_binary_mode().unwrap(), event);
    }
}

#[test]
fn unreadable_structured_event_is_poison() {
    for (content_type, body) in [
        (STRUCTURED, "{"),
        (STRUCTURED, "{}"),
        ("application/cloudevents+avro", ""),
    ] {
        let converted = envelope(content_type, body).into_binary_mode();
        assert!(matches!(converted, Err(HandleError::Poison(_))), "{body}");
    }
}
