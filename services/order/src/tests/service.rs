//! The complete service on a real broker: two instances share one database.

use std::{collections::BTreeSet, time::Duration};

use prost::Name;
use rdkafka::{
    ClientConfig,
    consumer::{BaseConsumer, Consumer as _},
    groups::GroupInfo,
    message::{Header, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use tercet_connect::kafka::Place;
use tercet_contracts::{
    events::v1 as events,
    order::v1::{self as pb, order::State, order_service_client::OrderServiceClient},
};
use tercet_order_model::Service;
use tercet_service_kit::{client, settings::try_parse_from, shutdown::Shutdown};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};
use tokio::task::JoinHandle;
use tonic::{Streaming, transport::Channel};

use super::{
    fakes::{Fakes, RemoteStep},
    fixture::{a_basket, answered, fresh_key, keyed, success},
};
use crate::{MIGRATOR, settings::Settings, startup::build};

/// Long, because a consumer group has to form first.
const WITHIN: Duration = Duration::from_secs(80);

struct Process {
    orders: OrderServiceClient<Channel>,
    shutdown: Shutdown,
    running: JoinHandle<()>,
}

impl Process {
    async fn start(database: &TestDatabase, fakes: &str, prefix: &str, id: &str) -> Self {
        let (owner, service) = (
            database.url_as("order_owner"),
            database.url_with_long_timeouts("order_service"),
        );
        let brokers = kafka::brokers();
        let arguments = [
            ("--grpc-addr", "127.0.0.1:0"),
            ("--admin-addr", "127.0.0.1:0"),
            ("--database-url", &service),
            ("--migrate-url", &owner),
            ("--kafka-brokers", &brokers),
            ("--topic-prefix", prefix),
            ("--instance-id", &format!("{prefix}-{id}")),
            ("--database-connections", "8"),
            ("--no-ack-first-ms", "600000"), // no timer helps
            ("--migrate", "off"),            // the database is a copy of a migrated one
        ];
        let arguments = arguments.map(|(name, value)| format!("{name}={value}"));
        let arguments = ["order-service".to_owned(), "--seed-demo".to_owned()]
            .into_iter()
            .chain(arguments)
            .chain(Service::participants().map(|it| format!("--{it}-url={fakes}")));
        let settings = try_parse_from(arguments, Settings::problems).unwrap();
        // Long, because shutdown waits for all tasks of this process, including those of other tests.
        let shutdown = Shutdown::new(Duration::from_mins(5));
        let application = build(&settings, shutdown.clone()).await.unwrap().unwrap();
        let channel = client::channel(&format!("http://{}", application.grpc_addr)).unwrap();
        let running = tokio::spawn(async move { application.run().await.unwrap() });
        Self {
            orders: OrderServiceClient::new(channel),
            shutdown,
            running,
        }
    }

    async fn place(&self) -> pb::Order {
        let key = fresh_key();
        let call = async || {
            self.orders
                .clone()
                .place_order(keyed(a_basket(), &key))
                .await
        };
        answered(call).await.unwrap().order.unwrap()
    }

    async fn watch(&self, order: &pb::Order) -> Streaming<pb::WatchOrderResponse> {
        let order_id = order.order_id.clone();
        let request = pb::WatchOrderRequest { order_id };
        let call = async || self.orders.clone().watch_order(request.clone()).await;
        answered(call).await.unwrap()
    }

    async fn wait_for_confirmed(&self, order: &pb::Order) {
        eventually("the order is confirmed", WITHIN, async || {
            let request = pb::GetOrderRequest {
                order_id: order.order_id.clone(),
                ..Default::default()
            };
            let call = async || self.orders.clone().get_order(request.clone()).await;
            let now = answered(call).await.unwrap().order.unwrap();
            (now.state() == State::Confirmed).then_some(())
        })
        .await;
    }

    async fn stop(self) {
        self.shutdown.begin();
        self.running.await.unwrap();
    }
}

/// Publishes outcomes as the participants' outbox relays do.
struct Outcomes {
    producer: FutureProducer,
    prefix: String,
}

impl Outcomes {
    fn new(prefix: &str) -> Self {
        let producer = ClientConfig::new()
            .set("bootstrap.servers", kafka::brokers())
            .create()
            .unwrap();
        Self {
            producer,
            prefix: prefix.to_owned(),
        }
    }

    async fn publish_success(&self, order: &pb::Order, step: &RemoteStep) {
        let message = success(order, step);
        let topic = step.service.topic(&self.prefix);
        let headers = message.headers.iter();
        let headers = headers.fold(OwnedHeaders::new(), |headers, (key, value)| {
            headers.insert(Header {
                key,
                value: Some(value),
            })
        });
        let record = FutureRecord::to(&topic)
            .key(&order.reservation_id)
            .payload(&message.payload)
            .headers(headers);
        self.producer.send(record, WITHIN).await.unwrap();
    }
}

/// The instances in the consumer group of the order services.
async fn members(prefix: &str) -> Vec<String> {
    let group = format!("{prefix}.order-service");
    let describe = move || {
        let client: BaseConsumer = ClientConfig::new()
            .set("bootstrap.servers", kafka::brokers())
            .create()
            .unwrap();
        let groups = client.fetch_group_list(Some(&group), WITHIN).unwrap();
        let members = groups.groups().iter().flat_map(GroupInfo::members);
        members
            .map(|it| Place::instance_of(it.client_id()).to_owned())
            .collect()
    };
    tokio::task::spawn_blocking(describe).await.unwrap()
}

#[tokio::test]
async fn leaving_instance_keeps_no_partition_and_no_lease() {
    let database = TestDatabase::migrated("order", &MIGRATOR).await;
    let prefix = kafka::unique("order-it");
    for service in Service::ALL {
        kafka::create_topic(&service.topic(&prefix), 3).await;
    }
    let (fakes, address) = Fakes::start().await;
    let (url, outcomes) = (format!("http://{address}"), Outcomes::new(&prefix));
    let finish = async |order: &pb::Order| {
        for step in &RemoteStep::placing() {
            fakes.wait_for(&order.saga_id, &step.command).await;
            outcomes.publish_success(order, step).await;
        }
    };
    let one = Process::start(&database, &url, &prefix, "one").await;
    let two = Process::start(&database, &url, &prefix, "two").await;
    eventually("both are in the group", WITHIN, async || {
        (members(&prefix).await.len() == 2).then_some(())
    })
    .await;

    // One of the two watchers is not on the instance that finishes the order.
    let watched = one.place().await;
    let streams = [one.watch(&watched).await, two.watch(&watched).await];
    finish(&watched).await;
    for mut changes in streams {
        let mut last = None;
        while let Some(change) = changes.message().await.unwrap() {
            last = change.order;
        }
        assert_eq!(last.unwrap().state(), State::Confirmed);
    }

    let left_behind = one.place().await;
    one.stop().await;
    assert_eq!(members(&prefix).await, [format!("{prefix}-two")]);
    let leases = sqlx::query_scalar(
        "SELECT count(*) FROM (SELECT owner, lease_until FROM outbox_partitions
                     UNION ALL SELECT owner, lease_until FROM order_history_reader) AS leases
          WHERE owner LIKE '%-one' AND lease_until > now()",
    );
    let leases: i64 = leases.fetch_one(database.pool()).await.unwrap();
    assert_eq!(leases, 0);
    finish(&left_behind).await;
    two.wait_for_confirmed(&left_behind).await;
    two.stop().await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn second_instance_finishes_the_orders_after_the_first_stops() {
    let database = TestDatabase::migrated("order", &MIGRATOR).await;
    let prefix = kafka::unique("order-it");
    let topics = Service::ALL.map(|service| service.topic(&prefix));
    for topic in &topics {
        kafka::create_topic(topic, 3).await;
    }
    let (fakes, address) = Fakes::start().await;
    let url = format!("http://{address}");
    let one = Process::start(&database, &url, &prefix, "one").await;
    let two = Process::start(&database, &url, &prefix, "two").await;
    let outcomes = Outcomes::new(&prefix);

    let first = one.place().await;
    let second = two.place().await;
    let steps = RemoteStep::placing();
    for order in [&first, &second] {
        fakes.wait_for(&order.saga_id, &steps[0].command).await;
        outcomes.publish_success(order, &steps[0]).await;
    }
    for order in [&first, &second] {
        fakes.wait_for(&order.saga_id, &steps[1].command).await;
    }

    // Graceful shutdown releases the partitions; the other instance finishes both orders.
    one.stop().await;
    for order in [&first, &second] {
        for step in &steps[1..] {
            fakes.wait_for(&order.saga_id, &step.command).await;
            outcomes.publish_success(order, step).await;
        }
        two.wait_for_confirmed(order).await;
    }
    two.stop().await;

    let published = kafka::read_all(&Service::Order.topic(&prefix)).await;
    for order in [&first, &second] {
        let records = published
            .iter()
            .filter(|record| record.key.as_deref() == Some(&order.order_id));
        let mut seen = BTreeSet::new(); // events may be published more than once
        let types: Vec<_> = records
            .map(|record| record.headers["ce_type"].clone())
            .filter(|name| seen.insert(name.clone()))
            .collect();
        assert_eq!(
            types,
            [
                events::OrderPlaced::full_name(),
                events::OrderConfirmed::full_name()
            ]
        );
    }
    for topic in &topics {
        kafka::delete_topic(topic).await;
    }
}
