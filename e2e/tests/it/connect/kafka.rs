//! Kafka with TLS, SASL and client certificates.

use std::{collections::BTreeMap, fmt::Write as _};

use tercet_harness::stack::{Broker, Part};
use tercet_testbed::local::{LocalKafka, free_port};

use super::{
    files::{Files, WRONG},
    scene::ORDER,
};
use crate::fixture::{self, Fixture};

#[test]
#[ignore = "slow: make test-all"]
fn certificates_and_credentials_work_or_are_named() {
    fixture::run(async {
        let files = Files::new();
        let (kafka, listeners) = start(&files).await;
        let mut fixture = Fixture::start("kafka-tls", |mut options| {
            options.broker = Broker::Kafka(kafka.brokers().to_owned());
            options
        })
        .await;
        let ca = files.pem("ca");
        let ssl = |listener: &str| {
            [
                ("KAFKA_BROKERS", listeners[listener].as_str()),
                ("KAFKA_SECURITY_PROTOCOL", "ssl"),
                ("KAFKA_SSL_CA_LOCATION", &ca),
            ]
        };
        let checks = ["KAFKA_SSL_CA_LOCATION", "KAFKA_BROKERS", "KAFKA_BROKERS"];
        for ((name, words), check) in WRONG.into_iter().zip(checks) {
            fixture.restart_with(Part::Inventory, &ssl(name)).await;
            assert_eq!(
                fixture
                    .reports(Part::Inventory, &format!("{words} {check}"))
                    .await,
                200
            );
        }
        fixture.restart_with(Part::Inventory, &ssl("mutual")).await;
        fixture
            .reports(
                Part::Inventory,
                "requires one; check KAFKA_SSL_CERTIFICATE_LOCATION",
            )
            .await;
        let client = files.client("inventory-service");
        let identity = [
            ("KAFKA_SSL_CERTIFICATE_LOCATION", &client),
            ("KAFKA_SSL_KEY_LOCATION", &client),
        ];
        fixture.restart_with(Part::Inventory, &identity).await;

        files.write("kafka-password", "wrong-sesame");
        let scram = files.example("Kafka", &[("kafka.example.com:9096", &listeners["sasl"])]);
        let plain = [
            scram.clone(),
            vec![("KAFKA_SASL_MECHANISM".into(), "PLAIN".into())],
        ]
        .concat();
        let refused = "credentials refused; check KAFKA_SASL_USERNAME, KAFKA_SASL_PASSWORD";
        for (part, variables) in [(ORDER, &scram), (Part::Payment, &plain)] {
            fixture.restart_with(part, variables).await;
            fixture.reports(part, refused).await;
        }
        // The producers and the consumer follow the file.
        files.write("kafka-password", "sesame\n");
        fixture.confirms_an_order().await;
        for command in ["topic create", "audit"] {
            let (exit, output) = fixture.tercet(command, &scram).await;
            assert_eq!(exit, 0, "{output}");
        }
        for part in fixture::participants_then_order() {
            assert!(!fixture.log_of(part).contains("sesame"), "{part}");
        }
        fixture.close().await;
    });
}

/// A broker with a further listener for each case. Returns their addresses by name.
pub(crate) async fn start(files: &Files) -> (LocalKafka, BTreeMap<&'static str, String>) {
    let listeners = WRONG.map(|(name, _)| (name, "SSL", name)).into_iter();
    let listeners = listeners.chain([("mutual", "SSL", "server"), ("sasl", "SASL_SSL", "server")]);
    let (mut addresses, mut urls, mut protocols) = (BTreeMap::new(), String::new(), String::new());
    let mut more = format!(
        "ssl.keystore.type=PEM
ssl.truststore.type=PEM
ssl.truststore.location={}
listener.name.mutual.ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
listener.name.sasl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_tercet=\"sesame\";
listener.name.sasl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
",
        files.pem("ca")
    );
    for (name, protocol, certificate) in listeners {
        let address = format!("127.0.0.1:{}", free_port());
        write!(urls, "{}://{address},", name.to_uppercase()).unwrap();
        write!(protocols, "{}:{protocol},", name.to_uppercase()).unwrap();
        writeln!(
            more,
            "listener.name.{name}.ssl.keystore.location={}",
            files.pem(certificate)
        )
        .unwrap();
        addresses.insert(name, address);
    }
    let adjust = |properties: String| {
        let properties = properties.replace("listeners=", &format!("listeners={urls}"));
        properties.replace("map=", &format!("map={protocols}")) + &more
    };
    let user = ["--add-scram", "SCRAM-SHA-512=[name=tercet,password=sesame]"];
    (
        LocalKafka::start_with(adjust, &user).await.unwrap(),
        addresses,
    )
}
