use std::{
    collections::BTreeMap,
    sync::mpsc,
    task::{Context, Wake, Waker},
};

use rdkafka::producer::PurgeConfig;
use tercet_testbed::eventually;

use super::*;

const LONG: Duration = Duration::from_mins(1);

fn without_broker() -> KafkaPublisher {
    KafkaPublisher::new("127.0.0.1:1", "test", LONG).unwrap()
}

fn record() -> Record {
    Record {
        topic: "orders".to_owned(),
        key: "A".to_owned(),
        payload: Vec::new(),
        headers: BTreeMap::new(),
    }
}

/// Only tokio's clock advances, so librdkafka's own timeout does not pass.
#[tokio::test(start_paused = true)]
async fn producer_that_reports_nothing_has_failed() {
    let result = without_broker().publish(record()).await;
    assert!(matches!(result, Err(PublishError::Fatal(_))), "{result:?}");
}

/// Holds the thread that delivers a report, from the first message until the second.
struct Hang(Mutex<Option<mpsc::Receiver<()>>>);

impl Wake for Hang {
    fn wake(self: Arc<Self>) {
        let messages = self.0.lock().unwrap().take().unwrap();
        for _ in 0..2 {
            let _ = messages.recv_timeout(LONG);
        }
    }
}

#[tokio::test]
async fn last_record_of_a_replaced_producer_does_not_wait_for_its_thread() {
    let publisher = without_broker();
    let (meet, messages) = mpsc::sync_channel(0);
    let waker = Waker::from(Arc::new(Hang(Mutex::new(Some(messages)))));
    let mut publishing = Box::pin(publisher.publish(record()));
    let polled = publishing.as_mut().poll(&mut Context::from_waker(&waker));
    assert!(polled.is_pending());

    publisher.rebuild().await.unwrap();
    meet.send(()).unwrap();
    drop(publishing);
    meet.send(()).expect("the thread still hangs");
}

#[tokio::test]
async fn dropped_client_does_not_wait_for_its_thread() {
    let (publisher, record) = (without_broker(), record());
    let client = producer::Client::new(&publisher.config, &publisher.log).unwrap();
    let (meet, messages) = mpsc::sync_channel(0);
    let waker = Waker::from(Arc::new(Hang(Mutex::new(Some(messages)))));
    let mut report = Box::pin(publisher.queue(&client.handle, &record, 0).unwrap());
    let polled = report.as_mut().poll(&mut Context::from_waker(&waker));
    assert!(polled.is_pending());

    client
        .handle
        .purge(PurgeConfig::default().queue().inflight());
    meet.send(()).unwrap();
    drop(report);
    drop(client);
    meet.send(()).expect("the thread still hangs");
}

#[tokio::test]
async fn dropped_client_purges_its_records() {
    let (publisher, record) = (without_broker(), record());
    let client = producer::Client::new(&publisher.config, &publisher.log).unwrap();
    let handle = client.handle.clone();
    let report = publisher.queue(&handle, &record, 0).unwrap();
    drop(client);
    let report = report.await;
    assert!(format!("{report:?}").contains("Purge"), "{report:?}");
}

#[test]
fn producer_has_the_settings_that_the_guarantees_need() {
    let mut unsafe_config = ClientConfig::new();
    unsafe_config.set("acks", "0").set("client.id", "test");
    let config = with_guarantees(unsafe_config, Duration::from_secs(2));
    let native = config
        .create_native_config()
        .expect("librdkafka accepts every setting");
    for (setting, value) in [
        ("enable.idempotence", "true"),
        ("acks", "-1"),
        ("client.id", "test"),
        ("message.timeout.ms", "2000"),
        ("linger.ms", "0"),
        ("partitioner", "murmur2_random"),
        ("topic.metadata.refresh.interval.ms", "5000"),
        ("socket.keepalive.enable", "true"),
    ] {
        assert_eq!(native.get(setting).as_deref(), Ok(value), "{setting}");
    }
}

#[tokio::test]
async fn record_above_a_megabyte_is_queued_only_with_a_higher_limit() {
    let large = || Record {
        payload: vec![0; 1_500_000],
        ..record()
    };
    let refused = without_broker().publish(large()).await;
    assert!(
        matches!(refused, Err(PublishError::Refused(_))),
        "{refused:?}"
    );

    let variables = tercet_connect::Variables::from_iter([("KAFKA_MESSAGE_MAX_BYTES", "2000000")]);
    let settings = KafkaSettings::read(&variables).unwrap();
    assert_eq!(settings.record_bytes_max(), 2_000_000);
    let publisher = KafkaPublisher::with_settings("127.0.0.1:1", "test", LONG, settings).unwrap();
    assert!(futures::poll!(Box::pin(publisher.publish(large()))).is_pending());
}

#[tokio::test]
async fn records_are_collected_only_under_load_and_are_purged_too() {
    let cluster = tercet_testbed::kafka::mock_cluster(1);
    let publisher = KafkaPublisher::new(&cluster.bootstrap_servers(), "test", LONG * 10).unwrap();
    let producer = publisher.producer();
    let is_immediate = || std::ptr::eq(producer.for_next_record(), producer.immediate());
    let in_flight: Vec<_> = (0..100).map(|_| publisher.producer()).collect();
    eventually("it collects", LONG, async || {
        (!is_immediate()).then_some(())
    })
    .await;

    cluster.broker_round_trip_time(1, LONG * 10).unwrap();
    let mut collected = Box::pin(publisher.publish(record()));
    assert!(futures::poll!(&mut collected).is_pending());
    publisher.rebuild().await.unwrap();
    let report = tokio::time::timeout(LONG, collected).await.unwrap();
    assert!(format!("{report:?}").contains("Purge"), "{report:?}");

    drop(in_flight);
    eventually("it sends immediately", LONG, async || {
        is_immediate().then_some(())
    })
    .await;
}
