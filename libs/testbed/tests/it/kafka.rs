use std::process::Command;
use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, FutureProducer, FutureRecord};
use tercet_testbed::kafka;

#[tokio::test]
async fn read_all_returns_what_was_produced() {
    let topic = kafka::unique("testbed");
    kafka::create_topic(&topic, 3).await;
    assert!(kafka::read_all(&topic).await.is_empty());

    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", kafka::brokers())
        .create()
        .unwrap();
    for (key, payload) in [("a", "1"), ("a", "2"), ("b", "3")] {
        let headers = OwnedHeaders::new().insert(Header {
            key: "ce_id",
            value: Some(payload),
        });
        let record = FutureRecord::to(&topic)
            .key(key)
            .payload(payload)
            .headers(headers);
        producer
            .send(record, Duration::from_secs(10))
            .await
            .unwrap();
    }

    let records = kafka::read_all(&topic).await;
    let of_a: Vec<_> = records
        .iter()
        .filter(|r| r.key.as_deref() == Some("a"))
        .collect();
    assert_eq!(records.len(), 3);
    assert_eq!(of_a[0].payload, b"1");
    assert_eq!(of_a[1].payload, b"2");
    assert_eq!(of_a[1].headers["ce_id"], "2");

    kafka::delete_topic(&topic).await;
    assert!(
        kafka::read_all_from(&kafka::brokers(), &topic)
            .await
            .is_err()
    );
}

const FIRST_CALL: &str = "TERCET_TEST_FIRST_CALL";

#[test]
#[ignore = "a process that the other test starts"]
#[expect(clippy::disallowed_methods, reason = "a test's own switch")]
fn leaves_clients_running() {
    match std::env::var(FIRST_CALL).as_deref() {
        Ok("mock_cluster") => drop(kafka::mock_cluster(1)),
        Ok("brokers") => drop(kafka::brokers()),
        _ => return,
    }
    let (started, has_started) = std::sync::mpsc::channel();
    for started in vec![started; 16] {
        std::thread::spawn(move || {
            // With TLS, the creation of a client spends most of its time in OpenSSL.
            let mut config = ClientConfig::new();
            config.set("security.protocol", "ssl");
            config.set("ssl.ca.location", ".");
            loop {
                let _: BaseProducer = config.create().unwrap();
                let _ = started.send(());
            }
        });
    }
    has_started.iter().nth(16).unwrap();
}

/// Without the protection, about one process in five crashes.
#[test]
fn client_that_is_left_running_does_not_crash_the_exit() {
    let mut child = Command::new(std::env::current_exe().unwrap());
    child.args(["--ignored", "--exact", "kafka::leaves_clients_running"]);
    child.env(kafka::BROKERS_VARIABLE, "127.0.0.1:1");
    for first_call in ["mock_cluster", "brokers"].repeat(20) {
        let output = child.env(FIRST_CALL, first_call).output().unwrap();
        let has_run = String::from_utf8_lossy(&output.stdout).contains(" 1 passed");
        assert!(output.status.success() && has_run, "{output:?}");
    }
}
