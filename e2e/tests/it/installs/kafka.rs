//! The examples of the outbox and the inbox: as installed, and then with the feature `tls`.

use rdkafka::{
    ClientConfig,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use serde_json::json;
use tercet_connect::NO_TLS;
use tercet_testbed::{eventually, kafka, local::LocalKafka};
use tokio::process::Child;
use uuid::Uuid;

use super::example::Example;
use crate::{
    connect::{self, files::Files},
    fixture::FINISHES_WITHIN,
};

const TOPIC: &str = "shop.order.events.v1";
const EVENT_TYPE: &str = "shop.events.v1.OrderPaid";
const CODECS: [&str; 4] = ["gzip", "snappy", "lz4", "zstd"];
const ULID: &str = "01ARZ3NDEKTSV4RRFFQ69G5FAV";

/// No test in the workspace can do this, because there librdkafka always has OpenSSL.
const FROM_CONFIG: &str = r#"fn main() {
    for (protocol, mechanism) in [("ssl", "PLAIN"), ("sasl_plaintext", "SCRAM-SHA-256"), ("sasl_plaintext", "OAUTHBEARER")] {
        let mut config = tercet_connect::kafka::KafkaSettings::default().client_config("");
        config.set("security.protocol", protocol).set("sasl.mechanism", mechanism);
        let error = tercet_outbox::KafkaPublisher::from_config(config, std::time::Duration::from_secs(2)).err();
        assert!(format!("{error:?}").contains("feature `tls`"), "{protocol}, {mechanism}: {error:?}");
    }
}"#;

pub(super) async fn check_outbox(example: &Example) {
    let broker = Broker::start().await;
    // Each run publishes the order's next version.
    for (version, codec) in (1..).zip(CODECS) {
        let _running = example.start(&[broker.plain(), ("KAFKA_COMPRESSION_TYPE", codec)]);
        broker.has_version(version).await;
    }
    example
        .project
        .write("examples/from_config.rs", FROM_CONFIG);
    example
        .project
        .cargo("run", &["--example", "from_config"])
        .await;
    let _running = broker.switch_to_tls(example).await;
    broker.has_version(CODECS.len() + 1).await;
}

pub(super) async fn check_inbox(example: &Example) {
    let broker = Broker::start().await;
    for codec in CODECS {
        broker.send(codec, &Uuid::now_v7().to_string()).await;
    }
    let running = example.start(&[broker.plain()]);
    example.has_row("points WHERE total = 4").await;
    broker.send("none", ULID).await;
    example.has_row("points WHERE total = 5").await;
    drop(running);

    let _running = broker.switch_to_tls(example).await;
    broker.send("none", &Uuid::now_v7().to_string()).await;
    example.has_row("points WHERE total = 6").await;
}

/// A private one, because the examples have fixed names for their topic and their group.
struct Broker {
    kafka: LocalKafka,
    sasl_address: String,
    files: Files,
}

impl Broker {
    async fn start() -> Self {
        let files = Files::new();
        let (kafka, listeners) = connect::kafka::start(&files).await;
        kafka::create_topic_on(kafka.brokers(), TOPIC, 1)
            .await
            .unwrap();
        Self {
            kafka,
            sasl_address: listeners["sasl"].clone(),
            files,
        }
    }

    fn plain(&self) -> (&str, &str) {
        ("KAFKA_BROKERS", self.kafka.brokers())
    }

    /// Checks that TLS and SCRAM each ask for the feature. Then adds it, and starts the example with both.
    async fn switch_to_tls(&self, example: &Example) -> Child {
        let variables = |protocol: &'static str, mechanism: &'static str| {
            vec![
                ("KAFKA_BROKERS", self.sasl_address.as_str()),
                ("KAFKA_SECURITY_PROTOCOL", protocol),
                ("KAFKA_SASL_MECHANISM", mechanism),
                ("KAFKA_SASL_USERNAME", "tercet"),
                ("KAFKA_SASL_PASSWORD", "sesame"),
            ]
        };
        for (protocol, mechanism) in [("SASL_SSL", "PLAIN"), ("SASL_PLAINTEXT", "SCRAM-SHA-512")] {
            let output = example.output(&variables(protocol, mechanism)).await;
            assert!(
                String::from_utf8_lossy(&output.stderr).contains(NO_TLS),
                "{output:?}"
            );
        }
        example.install("--features tls").await;
        let ca = self.files.pem("ca");
        let mut both = variables("SASL_SSL", "SCRAM-SHA-512");
        both.push(("KAFKA_SSL_CA_LOCATION", ca.as_str()));
        example.start(&both)
    }

    async fn has_version(&self, version: usize) {
        let version = version.to_string();
        eventually(
            &format!("version {version} is published"),
            FINISHES_WITHIN,
            async || {
                let records = kafka::read_all_from(self.kafka.brokers(), TOPIC)
                    .await
                    .ok()?;
                records.into_iter().find(|it| {
                    it.headers["ce_type"] == EVENT_TYPE
                        && it.headers["ce_aggregateversion"] == version
                })
            },
        )
        .await;
    }

    async fn send(&self, codec: &str, id: &str) {
        let producer: FutureProducer = ClientConfig::new()
            .set("bootstrap.servers", self.kafka.brokers())
            .set("compression.type", codec)
            .create()
            .unwrap();
        let mut headers = OwnedHeaders::new();
        for (key, value) in [
            ("ce_id", id),
            ("ce_source", "//shop/order"),
            ("ce_type", EVENT_TYPE),
        ] {
            headers = headers.insert(Header {
                key,
                value: Some(value),
            });
        }
        // Long, because a batch is compressed only if that makes it smaller.
        let payload = json!({ "customerId": "ada", "note": codec.repeat(200) }).to_string();
        let record = FutureRecord::to(TOPIC).key("order-7").payload(&payload);
        producer
            .send(record.headers(headers), FINISHES_WITHIN)
            .await
            .unwrap();
    }
}
