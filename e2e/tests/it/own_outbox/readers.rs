//! What the readers of a topic get after an operator's discard, a late delivery, and through Debezium's trigger.

use tercet_testbed::{
    local::{LocalPostgres, PostgresOptions},
    network_proxy::NetworkProxy,
};

use super::*;

/// Appends a record of the account 7. `None` is a tombstone.
async fn append_record(database: &TestDatabase, topic: &str, value: Option<&[u8]>) -> Uuid {
    let id = Uuid::now_v7();
    let append = sqlx::query(
        "SELECT outbox_append_record($1, 'account', '7', NULL, $2, 'Changed', $3, $4, NULL)",
    );
    let append = append
        .bind(id)
        .bind(topic)
        .bind(value)
        .bind(value.and(Some("application/avro")));
    append.execute(database.pool()).await.unwrap();
    id
}

/// Runs `tercet outbox …`, and returns its exit code and all its output.
async fn outbox(database: &TestDatabase, line: &str) -> (i32, String) {
    let mut command = Command::new(program("tercet"));
    command
        .arg("outbox")
        .args(line.split(' '))
        .args(["--database-url", &database.url_as(ROLE)]);
    let output = command
        .stdin(std::process::Stdio::null())
        .output()
        .await
        .unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text)
}

async fn versions(brokers: &str, topic: &str) -> Vec<String> {
    let records = kafka::read_all_from(brokers, topic).await.unwrap();
    records
        .iter()
        .map(|record| record.headers["ce_aggregateversion"].clone())
        .collect()
}

#[test]
fn record_is_discarded_without_a_stand_in_also_in_a_republication() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let (database, topic) = (database().await, kafka::unique("avro"));
        kafka::create_topic(&topic, 1).await;
        apply_schema(&database, &["--grant", ROLE]).await;
        append_record(&database, &topic, Some(b"\0good")).await;
        let refused = append_record(&database, &topic, Some(b"\0refused")).await;
        append_record(&database, &topic, Some(b"\0later")).await;
        let (_, _, json) = commit_event(&database, "elsewhere").await;
        let other = Uuid::now_v7();
        let quarantine = format!(
            "SELECT outbox_append_record('{other}', 'account', '8', NULL, 'elsewhere', 'Changed', 'x', 'a/b', NULL);
             UPDATE outbox_pending SET quarantined_at = now() WHERE aggregate_version = 2 OR aggregate_id <> '7'"
        );
        sqlx::raw_sql(AssertSqlSafe(quarantine))
            .execute(database.pool())
            .await
            .unwrap();
        let relay = Relay::start(&database.url_with_long_timeouts(ROLE), &kafka::brokers());
        wait_until(
            &database,
            "SELECT count(*) = 1 FROM outbox_pending WHERE held",
        )
        .await;

        for (arguments, exit, words) in [
            (format!("{json} --no-stand-in"), 4, "is JSON"),
            (
                format!("{refused} --no-stand-in"),
                0,
                "nothing in its place",
            ),
            (
                format!("{refused} --no-stand-in"),
                3,
                "no quarantined event",
            ),
            (other.to_string(), 2, "add --no-stand-in or --json-stand-in"),
            (format!("{other} --json-stand-in"), 0, "discarded"),
        ] {
            let ended = outbox(&database, &format!("discard {arguments} --reason large")).await;
            assert!(ended.0 == exit && ended.1.contains(words), "{ended:?}");
        }
        let others = "DELETE FROM outbox_pending WHERE aggregate_id <> '7'; DELETE FROM outbox_events WHERE aggregate_id <> '7'";
        sqlx::raw_sql(others)
            .execute(database.pool())
            .await
            .unwrap();
        wait_until(&database, ALL_PUBLISHED).await;
        assert_eq!(outbox(&database, "republish --yes").await.0, 0);
        let mut published = versions(&kafka::brokers(), &topic).await;
        published.dedup();
        assert_eq!(published, ["1", "3", "1", "3"]);
        relay.stop().await;
    });
}

/// Kafka does not fence a producer that has no transactions.
#[test]
#[ignore = "slow: make test-all"]
fn tombstone_stays_last_after_a_former_relays_late_copy() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let listener = format!("127.0.0.1:{}", free_port());
        let link = NetworkProxy::to(&listener).await;
        let add_listener = |properties: String| {
            properties
                .replace("\nlisteners=", &format!("\nlisteners=FAR://{listener},"))
                .replace(
                    ".listeners=",
                    &format!(".listeners=FAR://{},", link.address()),
                )
                .replace("protocol.map=", "protocol.map=FAR:PLAINTEXT,")
        };
        let broker = LocalKafka::start_with(add_listener, &[]).await.unwrap();
        let (database, topic) = (database().await, "accounts");
        kafka::create_topic_on(broker.brokers(), topic, 1)
            .await
            .unwrap();
        apply_schema(&database, &["--grant", ROLE]).await;
        let url = database.url_with_long_timeouts(ROLE);
        let mut far = Relay::start(&url, &link.address().to_string());
        append_record(&database, topic, Some(b"one")).await;
        wait_until(&database, ALL_PUBLISHED).await;

        link.pause();
        append_record(&database, topic, Some(b"two")).await;
        wait_until(
            &database,
            "SELECT count(last_error) > 0 FROM outbox_pending",
        )
        .await;
        far.process.kill().await.unwrap();
        let near = Relay::start(&url, broker.brokers());
        append_record(&database, topic, None).await;
        wait_until(&database, ALL_PUBLISHED).await;
        link.restore();
        eventually(
            "version 2 follows the tombstone",
            FINISHES_WITHIN,
            async || {
                versions(broker.brokers(), topic)
                    .await
                    .ends_with(&["3".to_owned(), "2".to_owned()])
                    .then_some(())
            },
        )
        .await;

        let a_minute_later = "UPDATE outbox_relays SET alive_until = alive_until - interval '1 minute' WHERE owner LIKE 'resend %'";
        sqlx::query(a_minute_later)
            .execute(database.pool())
            .await
            .unwrap();
        let records = eventually(
            "the tombstone is published again",
            FINISHES_WITHIN,
            async || {
                let records = kafka::read_all_from(broker.brokers(), topic).await.unwrap();
                records.last()?.payload.is_empty().then_some(records)
            },
        )
        .await;
        let last = records.last().unwrap();
        assert_eq!(
            (&*last.headers["ce_aggregateversion"], &*last.payload),
            ("3", &[][..])
        );
        near.stop().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn trigger_for_debezium_writes_the_attributes_that_the_relay_sends() {
    fixture::run(async {
        let server = LocalPostgres::start_with(PostgresOptions::default(), &["wal_level=logical"]);
        let server = server.await.unwrap();
        let pool = PgPool::connect(server.url()).await.unwrap();
        let install = schema(&["--debezium"]).await;
        for sql in [
            &install,
            &install,
            "UPDATE outbox_debezium SET confirmed_id = 0, schema_base = 'urn:a:'; SELECT outbox_apply_switch()",
            "SELECT pg_create_logical_replication_slot('seen', 'test_decoding')",
            r#"SELECT outbox_append(gen_random_uuid(), 'a', 'b', NULL, 't', event_type, '{}', '{"tracestate": null, "n": 7}')
                 FROM unnest(ARRAY['App\Paid<ö> 1', '']) AS event_type"#,
        ] {
            sqlx::raw_sql(AssertSqlSafe(sql))
                .execute(&pool)
                .await
                .unwrap();
        }
        let messages = sqlx::query_scalar(
            "SELECT substring(data, 'content:(.*)')::jsonb FROM pg_logical_slot_get_changes('seen', NULL, NULL)
              WHERE data LIKE 'message:%'",
        );
        let messages: Vec<Value> = messages.fetch_all(&pool).await.unwrap();
        assert_eq!(
            messages[0]["ce_dataschema"],
            "urn:a:App%5CPaid%3C%C3%B6%3E%201"
        );
        assert_eq!(
            (messages[0].get("tracestate"), &messages[0]["n"]),
            (None, &"7".into())
        );
        assert_eq!(messages[1]["ce_type"], "untyped");
    });
}
