//! `records.sql`: values as they are given, counted versions, and the arguments that drivers pass.

use std::time::Duration;

use serde_json::{Value, json};
use sqlx::PgPool;
use tercet_outbox::{
    Content, Error, NewRecord, RECORDS_SCHEMA, Record, SCHEMA, debezium, enqueue_record, purge,
    quarantine::{self, Justification},
    stored_records,
};
use tercet_testbed::postgres::{self, TestDatabase};

use crate::support::{Broker, committed, execute, long_lease, pending, refused, relay};

async fn database() -> TestDatabase {
    TestDatabase::from_sql("records", &[SCHEMA, RECORDS_SCHEMA, debezium::SCHEMA]).await
}

fn record(value: Option<&[u8]>) -> NewRecord {
    let bytes = |value: &[u8]| Content::Bytes {
        content_type: "application/avro".to_owned(),
        value: value.to_vec(),
    };
    let mut record = NewRecord::new(
        ("order", "A"),
        "orders",
        "Changed",
        value.map_or(Content::Tombstone, bytes),
    );
    record
        .headers
        .insert("content-type".to_owned(), "replaced".to_owned());
    record
}

async fn enqueue(pool: &PgPool, record: NewRecord) -> Result<i64, Error> {
    enqueue_record(&mut pool.acquire().await.unwrap(), record).await
}

#[tokio::test]
async fn values_are_published_as_given_after_an_event() {
    let (database, broker) = (database().await, Broker::default());
    let values = [
        Some(&b"\0\xff\\x"[..]),
        Some(br#"{"zz":1.0,"a":2}"#),
        Some(b""),
        None,
    ];
    committed(database.pool(), "A", 1).await;
    for (version, value) in (2..).zip(values) {
        assert_eq!(
            enqueue(database.pool(), record(value)).await.unwrap(),
            version
        );
    }
    relay(database.pool(), &broker, long_lease("r"))
        .one_pass()
        .await
        .unwrap();
    let records = broker.records();
    assert_eq!(
        records[1..].iter().map(Record::value).collect::<Vec<_>>(),
        values
    );
    assert_eq!(records[3].headers["content-type"], "application/avro");
    let mut conn = database.pool().acquire().await.unwrap();
    assert_eq!(
        stored_records(&mut conn, &long_lease("r"), ("order", "A"), 9)
            .await
            .unwrap(),
        records
    );

    assert_eq!(purge(database.pool(), Duration::ZERO).await.unwrap(), 5);
    assert_eq!(
        enqueue(database.pool(), record(None)).await.unwrap(),
        6,
        "the id is used again"
    );
}

#[tokio::test]
async fn concurrent_writers_get_each_version_once() {
    let database = database().await;
    let writers = (0..20).map(|_| enqueue(database.pool(), record(None)));
    let mut versions = futures::future::try_join_all(writers).await.unwrap();
    versions.sort_unstable();
    assert_eq!(versions, (1..=20).collect::<Vec<_>>());
    let mut stale = record(None);
    stale.aggregate_version = Some(7);
    assert!(matches!(
        enqueue(database.pool(), stale).await,
        Err(Error::VersionTaken { .. })
    ));
}

#[tokio::test]
async fn discarded_record_gets_a_stand_in() {
    let (database, broker, record) = (database().await, Broker::default(), record(Some(b"large")));
    enqueue(database.pool(), record.clone()).await.unwrap();
    let mut once = long_lease("r");
    once.attempts_max = 1;
    let mut relay = relay(database.pool(), broker.answers("A", 1, &[refused()]), once);
    relay.one_pass().await.unwrap();
    let (mut conn, why) = (
        database.pool().acquire().await.unwrap(),
        Justification {
            actor: "test",
            reason: "large",
        },
    );
    let unchosen = quarantine::discard(&mut conn, record.event_id, "Discarded", why).await;
    assert!(matches!(unchosen, Err(Error::NotJson { .. })));
    quarantine::replace_record(&mut conn, record.event_id, "Discarded", why)
        .await
        .unwrap();
    relay.one_pass().await.unwrap();
    let [stand_in] = &broker.records()[..] else {
        panic!("one record")
    };
    assert_eq!(stand_in.headers["content-type"], "application/json");
    assert!(serde_json::from_slice::<Value>(&stand_in.payload).unwrap()["occurredAt"].is_string());
}

#[tokio::test]
async fn record_is_refused_while_debezium_publishes() {
    let database = database().await;
    execute(
        database.pool(),
        "UPDATE outbox_debezium SET confirmed_id = 0; SELECT outbox_apply_switch()",
    )
    .await;
    let refused = enqueue(database.pool(), record(None)).await.unwrap_err();
    assert!(
        format!("{refused:?}").contains("Debezium publishes") && !refused.is_transient(),
        "{refused:?}"
    );
}

#[tokio::test]
async fn json_that_is_encoded_twice_is_read_and_other_values_are_named() {
    let (database, broker) = (database().await, Broker::default());
    let append = async |body: Value, headers: Value| {
        let append = sqlx::query(
            "SELECT outbox_append(gen_random_uuid(), 'order', 'A', NULL, 'orders', 'Changed', $1, $2)",
        );
        append
            .bind(body)
            .bind(headers)
            .execute(database.pool())
            .await
    };
    append(json!(r#"{"n": 1}"#), json!(r#"{"traceparent": "t"}"#))
        .await
        .unwrap();
    append(json!([]), json!(null)).await.unwrap();
    for (body, headers, words) in [
        (
            json!(["a"]),
            json!({}),
            "body of an event must be a JSON object, not array",
        ),
        (
            json!("a"),
            json!({}),
            "body of an event must be a JSON object, not string",
        ),
        (
            json!({}),
            json!(7),
            "headers of an event must be a JSON object, not number",
        ),
    ] {
        assert!(
            append(body, headers)
                .await
                .unwrap_err()
                .to_string()
                .contains(words),
            "{words}"
        );
    }
    relay(database.pool(), &broker, long_lease("r"))
        .one_pass()
        .await
        .unwrap();
    let first = &broker.records()[0];
    assert_eq!(
        serde_json::from_slice::<Value>(&first.payload).unwrap()["n"],
        1
    );
    assert_eq!(first.headers["traceparent"], "t");
}

#[tokio::test]
async fn writers_with_few_rights_still_append_after_the_upgrade() {
    postgres::create_roles(&postgres::server_url())
        .await
        .unwrap();
    for rights in [
        "ALTER FUNCTION outbox_append SECURITY DEFINER SET search_path = public",
        "GRANT INSERT, SELECT (id, payload) ON outbox_events TO order_service; GRANT INSERT ON outbox_pending TO order_service",
    ] {
        let database = TestDatabase::from_sql("rights", &[SCHEMA, rights, RECORDS_SCHEMA]).await;
        let append = "SELECT outbox_append(gen_random_uuid(), 'order', 'A', 1, 'orders', 'Changed', '{}', NULL)";
        execute(&database.pool_as("order_service").await, append).await;
        assert_eq!(pending(database.pool()).await, 1);
    }
}

#[tokio::test]
async fn truncated_events_leave_no_record_under_their_numbers() {
    let database = database().await;
    enqueue(database.pool(), record(None)).await.unwrap();
    execute(
        database.pool(),
        "TRUNCATE outbox_events, outbox_pending RESTART IDENTITY",
    )
    .await;
    assert_eq!(enqueue(database.pool(), record(None)).await.unwrap(), 2);
}

#[tokio::test]
async fn any_names_become_valid_cloud_events() {
    let (database, broker) = (database().await, Broker::default());
    let append = r#"
        SELECT outbox_append(gen_random_uuid(), 'order', id, NULL, 'orders', event_type, '{}',
            '{"traceparent": null, "ce_Tenant_Id": "a", "ce_user-id": "b", "ce_userid": "c", "CE_ID": "d",
              "ce_data": "e", "ce_schema_url": "g", "Content-Type": "text/xml", "X-Own_Name": "f"}')
          FROM (VALUES ('A', 'App\Events\Paid<größe> 1'), ('', '')) AS given (id, event_type)"#;
    execute(database.pool(), append).await;
    let mut relay = relay(database.pool(), &broker, long_lease("r"));
    relay.one_pass().await.unwrap();
    let mut records = broker.records();
    records.sort_by_key(|record| record.key.clone());
    let [empty, named] = &records[..] else {
        panic!("two records")
    };
    assert_eq!(empty.headers["ce_type"], "untyped");
    assert!(!empty.headers.contains_key("ce_subject"));
    let mut headers = named.headers.clone();
    assert_ne!(headers.remove("ce_id").unwrap(), "d");
    headers.retain(|name, _| !["ce_time", "ce_source", "ce_specversion"].contains(&&**name));
    let schema = "urn:tercet:schema:App%5CEvents%5CPaid%3Cgr%C3%B6%C3%9Fe%3E%201";
    assert_eq!(
        json!(headers),
        json!({
            "ce_type": "App\\Events\\Paid<größe> 1", "ce_dataschema": schema, "ce_subject": "A",
            "ce_aggregatetype": "order", "ce_aggregateversion": "1", "content-type": "application/json",
            "ce_tenantid": "a", "ce_userid": "c", "x_ce_data": "e", "X-Own_Name": "f",
            "x_ce_user-id": "b", "x_CE_ID": "d", "x_ce_schema_url": "g", "x_Content-Type": "text/xml",
        })
    );
}
