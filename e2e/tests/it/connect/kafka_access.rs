//! OAUTHBEARER and the ACLs of docs/operate/connect.md, on a broker that verifies tokens and denies all else.

use std::time::{Duration, UNIX_EPOCH};

use rdkafka::{
    ClientConfig, TopicPartitionList,
    consumer::{BaseConsumer, Consumer as _},
};
use tercet_connect::kafka::{KafkaSettings, Members};
use tercet_harness::stack::{Broker, Part};
use tercet_testbed::{
    eventually, kafka,
    local::{LocalKafka, free_port},
};

use super::{
    files::Files,
    provider::{Provider, SECRET},
    scene::ORDER,
};
use crate::{
    fixture::{self, Fixture, SOON},
    layers::root,
};

const CLIENT_ID: &str = "KAFKA_SASL_OAUTHBEARER_CLIENT_ID";

#[test]
#[ignore = "slow: make test-all"]
fn every_client_works_with_tokens_and_the_documented_acls() {
    fixture::run(async {
        let (files, provider) = (Files::new(), Provider::start().await);
        provider.realm().token_seconds = 30;
        let (kafka, listener) = start(&files, &provider).await;
        let mut fixture = Fixture::start("kafka-oauth", |mut options| {
            options.broker = Broker::Kafka(kafka.brokers().to_owned());
            options
        })
        .await;
        let prefix = fixture.stack.topic_prefix().to_owned();
        add_acls(&kafka, &prefix).await;
        let local = [
            ("kafka.example.com:9096", listener.as_str()),
            ("https://id.example.com", &provider.url),
        ];
        let example = files.example("Kafka with OAUTHBEARER", &local);
        let client = |id: &str| [example.clone(), vec![(CLIENT_ID.into(), id.into())]].concat();

        files.write("kafka-secret", "wrong-sesame");
        fixture.restart_with(ORDER, &client("order-service")).await;
        fixture
            .reports(ORDER, &format!("invalid_client; check {CLIENT_ID}"))
            .await;
        files.write("kafka-secret", SECRET);
        let timeouts = [("KAFKA_DELIVERY_TIMEOUT_MS".into(), "4000".into())];
        for (part, id) in [
            (Part::Inventory, "inventory-service"),
            (Part::Payment, "payment-service"),
        ] {
            fixture
                .restart_with(part, &[&client(id)[..], &timeouts].concat())
                .await;
        }
        order_reaches_every_reader(&fixture, &kafka).await;

        // The broker closes a connection whose token has expired.
        let issued = || provider.realm().tokens_issued["order-service"];
        let before = issued();
        eventually("the tokens in use have expired", SOON * 2, async || {
            (issued() >= before + 3).then_some(())
        })
        .await;
        order_reaches_every_reader(&fixture, &kafka).await;

        let run = async |id: &str, command: &str, exit: Option<i32>, words: &str| {
            let (code, output) = fixture.tercet(command, &client(id)).await;
            assert!(
                exit.is_none_or(|it| it == code) && output.contains(words),
                "{command}: {code}: {output}"
            );
        };
        let create = format!("topic create --topic-prefix {prefix}.new");
        run("stranger", &create, Some(5), "TopicAuthorizationFailed").await;
        run("ops", &create, Some(0), ".new.order.events.v1").await;
        run("ops", "audit", Some(0), "everything adds up").await;
        run("ops", "doctor --for running", None, "min.insync.replicas 1").await;

        let settings = |id| KafkaSettings::read(&client(id).into_iter().collect()).unwrap();
        let topic = format!("{prefix}.payment.events.v1");
        refusal_is_no_empty_topic(&kafka, (&listener, &topic), settings).await;
        for part in fixture::participants_then_order() {
            let log = fixture.log_of(part).to_lowercase();
            assert!(!log.contains("authorization failed"), "{part}: {log}");
        }
        fixture.close().await;
    });
}

/// After a failover, a service that may only write would otherwise conclude that its database has lost no event.
async fn refusal_is_no_empty_topic(
    kafka: &LocalKafka,
    (listener, topic): (&str, &str),
    settings: impl Fn(&'static str) -> KafkaSettings,
) {
    allow(
        kafka,
        &format!("User:writer --operation Write --topic {topic}"),
    )
    .await;
    let read = async |id| {
        settings(id)
            .headers_around(listener, topic, UNIX_EPOCH)
            .await
    };
    let events = eventually("ops reads the topic", SOON, async || read("ops").await);
    assert!(!events.await.is_empty());
    eventually("Kafka answers the writer", SOON, async || {
        let publishers = settings("writer").last_publishers(listener, topic).await;
        (publishers == Members::Listed(Vec::new())).then_some(())
    })
    .await;
    assert_eq!(read("writer").await, None);
}

/// A saga also finishes without Kafka, so this checks the group's offsets and the history.
async fn order_reaches_every_reader(fixture: &Fixture, kafka: &LocalKafka) {
    fixture.confirms_an_order().await;
    let prefix = fixture.stack.topic_prefix();
    let topic = format!("{prefix}.payment.events.v1");
    let records = kafka::read_all_from(kafka.brokers(), &topic)
        .await
        .unwrap()
        .len();
    let consumer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", kafka.brokers())
        .set("group.id", format!("{prefix}.order-service"))
        .create()
        .unwrap();
    let mut partitions = TopicPartitionList::new();
    partitions.add_partition_range(&topic, 0, 2);
    eventually("the group has read the payments", SOON, async || {
        let offsets = consumer.committed_offsets(partitions.clone(), Duration::from_secs(1));
        let offsets = offsets.ok()?.to_topic_map().into_values();
        let read: usize = offsets
            .filter_map(|it| usize::try_from(it.to_raw()?).ok())
            .sum();
        (read >= records).then_some(())
    })
    .await;
    eventually("the history has every order", SOON, async || {
        let query =
            "SELECT NOT EXISTS (SELECT id FROM orders EXCEPT SELECT order_id FROM order_history)";
        let has_all: bool = sqlx::query_scalar(query)
            .fetch_one(&fixture.pools.order)
            .await
            .unwrap();
        has_all.then_some(())
    })
    .await;
}

async fn add_acls(kafka: &LocalKafka, prefix: &str) {
    let page = std::fs::read_to_string(root().join("docs/operate/connect.md")).unwrap();
    for line in page.lines().filter_map(|it| it.strip_prefix("allow User:")) {
        let arguments = format!("User:{}", line.replace("tercet.", &format!("{prefix}.")));
        allow(kafka, &arguments).await;
    }
}

async fn allow(kafka: &LocalKafka, arguments: &str) {
    let mut command = tokio::process::Command::from(kafka.program());
    command
        .args([
            "org.apache.kafka.tools.AclCommand",
            "--bootstrap-server",
            kafka.brokers(),
        ])
        .args(["--add", "--allow-principal"])
        .args(arguments.split_whitespace());
    let output = command.output().await.unwrap();
    assert!(output.status.success(), "{arguments}: {output:?}");
}

/// The test itself uses the listener without authentication. Returns the address of the other.
async fn start(files: &Files, provider: &Provider) -> (LocalKafka, String) {
    let (address, issuer) = (format!("127.0.0.1:{}", free_port()), &provider.url);
    let package = "org.apache.kafka.common.security.oauthbearer";
    let more = format!(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
connections.max.reauth.ms=600000
ssl.keystore.type=PEM
ssl.keystore.location={}
sasl.enabled.mechanisms=OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url={issuer}/keys
sasl.oauthbearer.expected.issuer={issuer}
sasl.oauthbearer.expected.audience=tercet
listener.name.oauth.oauthbearer.sasl.jaas.config={package}.OAuthBearerLoginModule required;
listener.name.oauth.oauthbearer.sasl.server.callback.handler.class={package}.OAuthBearerValidatorCallbackHandler
",
        files.pem("server")
    );
    let adjust = |properties: String| {
        let properties = properties.replace("listeners=", &format!("listeners=OAUTH://{address},"));
        properties.replace("map=", "map=OAUTH:SASL_SSL,") + &more
    };
    (LocalKafka::start_with(adjust, &[]).await.unwrap(), address)
}
