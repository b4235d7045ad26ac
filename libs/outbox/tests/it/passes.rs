//! Single passes: the order of publication, and the effect of a failure on other events.

use std::collections::BTreeSet;

use tercet_outbox::enqueue;

use crate::support::{
    Answer, Broker, committed, database, event, long_lease, pending, refused, relay, unavailable,
};

/// Events 1 and 3 of order A, 2 of order B.
async fn three_events(pool: &sqlx::PgPool) {
    assert_eq!(committed(pool, "A", 1).await, 1);
    assert_eq!(committed(pool, "B", 1).await, 2);
    assert_eq!(committed(pool, "A", 2).await, 3);
}

#[tokio::test]
async fn one_pass_publishes_each_event_once() {
    let (database, broker) = (database().await, Broker::default());
    three_events(database.pool()).await;
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    assert_eq!(relay.one_pass().await.unwrap().published, [1, 2, 3]);
    assert_eq!(relay.one_pass().await.unwrap().published, [0_i64; 0]);
    assert_eq!(pending(database.pool()).await, 0);
}

#[tokio::test]
async fn failed_event_blocks_only_its_own_aggregate() {
    let (database, broker) = (database().await, Broker::default());
    three_events(database.pool()).await;
    broker.answers("A", 1, &[refused()]);
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    let pass = relay.one_pass().await.unwrap();
    assert_eq!((pass.published, pass.failed), (vec![2], vec![1]));
    assert_eq!(relay.one_pass().await.unwrap().published, [1, 3]);
}

#[tokio::test]
async fn failed_last_event_blocks_nothing() {
    let (database, broker) = (database().await, Broker::default());
    three_events(database.pool()).await;
    broker.answers("A", 2, &[refused()]);
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    assert_eq!(relay.one_pass().await.unwrap().published, [1, 2]);
    assert_eq!(relay.one_pass().await.unwrap().published, [3]);
}

#[tokio::test]
async fn event_is_published_again_with_its_id_if_the_acknowledgement_is_lost() {
    let (database, broker) = (database().await, Broker::default());
    three_events(database.pool()).await;
    broker.answers("A", 1, &[Answer::WriteAndLoseTheAck]);
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    assert_eq!(relay.one_pass().await.unwrap().published, [2]);
    assert_eq!(relay.one_pass().await.unwrap().published, [1, 3]);

    let (mut ids, mut duplicates) = (BTreeSet::new(), 0);
    for record in broker.records() {
        duplicates += usize::from(!ids.insert(record.headers["ce_id"].clone()));
    }
    assert_eq!((ids.len(), duplicates), (3, 1));
}

/// Stored by a direct call of `outbox_append`.
#[tokio::test]
async fn headers_that_are_not_strings_block_nothing() {
    let (database, broker) = (database().await, Broker::default());
    for (aggregate, headers) in [("A", r#"{"n": 7, "text": "seven"}"#), ("B", "[]")] {
        let append =
            "SELECT id FROM outbox_append(gen_random_uuid(), 'order', $1, 1, 'orders', 'Unusual', '{}',
                                                $2::jsonb)";
        let append = sqlx::query(append).bind(aggregate).bind(headers);
        append.execute(database.pool()).await.unwrap();
    }
    committed(database.pool(), "C", 1).await;
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    assert_eq!(relay.one_pass().await.unwrap().published, [1, 2, 3]);
    let headers = &broker.records()[0].headers;
    assert_eq!((&*headers["n"], &*headers["text"]), ("7", "seven"));
}

#[tokio::test]
async fn limit_of_two_needs_two_passes() {
    let (database, broker) = (database().await, Broker::default());
    three_events(database.pool()).await;
    let mut two = long_lease("r");
    two.in_flight_max = 2;
    let mut relay = relay(database.pool(), &broker, two);
    assert_eq!(relay.one_pass().await.unwrap().published, [1, 2]);
    assert_eq!(relay.one_pass().await.unwrap().published, [3]);
}

/// X gets row number n and stays open. Y gets n+1, commits and is published. Then X commits. A relay that
/// only reads new row numbers would never find X.
#[tokio::test]
async fn event_that_commits_after_a_higher_row_number_is_published() {
    let (database, broker) = (database().await, Broker::default());
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    let mut x = database.pool().begin().await.unwrap();
    let x_id = enqueue(&mut x, event("X", 1)).await.unwrap().id;
    let y_id = committed(database.pool(), "Y", 1).await;
    assert_eq!(y_id, x_id + 1);

    assert_eq!(relay.one_pass().await.unwrap().published, [y_id]);
    x.commit().await.unwrap();
    assert_eq!(relay.one_pass().await.unwrap().published, [x_id]);
}

/// Version n+1 is sent only after the acknowledgement of n.
#[tokio::test]
async fn versions_are_published_in_order_under_all_failures() {
    let (database, broker) = (database().await, Broker::default());
    for version in 1..=5 {
        committed(database.pool(), "A", version).await;
        committed(database.pool(), "B", version).await;
    }
    broker
        .answers(
            "A",
            2,
            &[refused(), unavailable(), Answer::WriteAndLoseTheAck],
        )
        .answers("A", 4, &[unavailable(), unavailable()])
        .answers(
            "B",
            1,
            &[Answer::WriteAndLoseTheAck, Answer::WriteAndLoseTheAck],
        );
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    for _ in 0..12 {
        relay.one_pass().await.unwrap();
    }
    assert_eq!(pending(database.pool()).await, 0);
    for aggregate in ["A", "B"] {
        let mut first_seen: Vec<String> = Vec::new();
        for (of, version) in broker.topic() {
            if of == aggregate && !first_seen.contains(&version) {
                first_seen.push(version);
            }
        }
        assert_eq!(first_seen, ["1", "2", "3", "4", "5"], "{aggregate}");
    }
}

#[tokio::test]
async fn event_rejected_too_often_is_quarantined_and_blocks_only_its_aggregate() {
    let (database, broker) = (database().await, Broker::default());
    three_events(database.pool()).await;
    broker.answers("A", 1, &[refused(), refused(), refused(), refused()]);
    let mut three = long_lease("r");
    three.attempts_max = 3;
    let mut relay = relay(database.pool(), &broker, three);
    for _ in 0..6 {
        relay.one_pass().await.unwrap();
    }
    assert_eq!(broker.topic(), [("B".to_owned(), "1".to_owned())]);
    let quarantined: Vec<(i64, i32, Option<String>)> = sqlx::query_as(
        "SELECT id, attempts, last_error FROM outbox_pending WHERE quarantined_at IS NOT NULL",
    )
    .fetch_all(database.pool())
    .await
    .unwrap();
    assert_eq!(quarantined, [(1, 3, Some("refused: too large".to_owned()))]);
    assert_eq!(
        pending(database.pool()).await,
        2,
        "the event after it waits"
    );
}

#[tokio::test]
async fn outage_quarantines_nothing() {
    let (database, broker) = (database().await, Broker::default());
    committed(database.pool(), "A", 1).await;
    broker.answers("A", 1, &vec![unavailable(); 50]);
    let mut two = long_lease("r");
    two.attempts_max = 2;
    let mut relay = relay(database.pool(), &broker, two);
    for _ in 0..50 {
        assert_eq!(relay.one_pass().await.unwrap().published, [0_i64; 0]);
    }
    assert_eq!(relay.one_pass().await.unwrap().published, [1]);
}

#[tokio::test]
async fn failed_event_waits_for_its_backoff() {
    let (database, broker) = (database().await, Broker::default());
    committed(database.pool(), "A", 1).await;
    broker.answers("A", 1, &[refused()]);
    let mut slow = long_lease("r");
    slow.backoff_first = std::time::Duration::from_hours(1);
    slow.backoff_max = slow.backoff_first;
    let mut relay = relay(database.pool(), &broker, slow);
    assert_eq!(relay.one_pass().await.unwrap().failed, [1]);
    assert_eq!(relay.one_pass().await.unwrap().published, [0_i64; 0]);
    let delay: f64 = sqlx::query_scalar(
        "SELECT extract(epoch FROM next_attempt_at - now())::float8 FROM outbox_pending",
    )
    .fetch_one(database.pool())
    .await
    .unwrap();
    assert!(
        (1_700.0..=3_600.0).contains(&delay),
        "half of it is fixed, half is jitter: {delay}"
    );
}

#[tokio::test]
async fn record_has_the_cloudevents_attributes_and_the_events_headers() {
    let (database, broker) = (database().await, Broker::default());
    let mut conn = database.pool().acquire().await.unwrap();
    let written = enqueue(&mut conn, event("A", 1)).await.unwrap().event;
    relay(database.pool(), &broker, long_lease("r"))
        .one_pass()
        .await
        .unwrap();

    let record = broker.records().pop().unwrap();
    assert_eq!(
        (record.topic.as_str(), record.key.as_str()),
        ("orders", "A")
    );
    let body: serde_json::Value = serde_json::from_slice(&record.payload).unwrap();
    assert_eq!(body, written.payload);
    let expected = [
        ("ce_specversion", "1.0"),
        ("ce_id", &written.event_id.to_string()),
        ("ce_source", "//test/outbox"),
        ("ce_type", "test.v1.Happened"),
        ("ce_subject", "A"),
        ("ce_time", written.payload["occurredAt"].as_str().unwrap()),
        ("ce_dataschema", "urn:tercet:schema:test.v1.Happened"),
        ("ce_aggregatetype", "order"),
        ("ce_aggregateversion", "1"),
        ("ce_sagaid", "saga"),
        ("content-type", "application/json"),
    ];
    let headers: Vec<(&str, &str)> = record
        .headers
        .iter()
        .map(|(k, v)| (k.as_str(), v.as_str()))
        .collect();
    let mut expected = expected.to_vec();
    expected.sort_unstable();
    assert_eq!(headers, expected);
}
