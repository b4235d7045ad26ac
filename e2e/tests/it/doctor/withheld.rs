//! Servers that answer and still withhold progress. Health and the commands name the server's own reason.

use futures::future::join_all;
use rdkafka::{
    ClientConfig,
    producer::{FutureProducer, FutureRecord, Producer as _},
};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_contracts::order::v1::order::State;
use tercet_order_model::Service;
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions},
    network_proxy::NetworkProxy,
    postgres,
};
use tonic::Code;

use super::{
    database_faults::{readyz_becomes, run},
    running::becomes,
    stopped_work::{becomes_healthy, stopped_work},
};
use crate::fixture::{self, Basket, FINISHES_WITHIN, Fixture, SOON, print_line};

const SKU: &str = "E2E-WITHHELD";
const VISA: &str = "pm_card_visa";
const NO_VARIABLES: &[(&str, &str)] = &[];

async fn shop_on_its_own_server(name: &str, connections_max: u16) -> (Fixture, LocalPostgres) {
    let options = PostgresOptions {
        connections_max,
        ..PostgresOptions::default()
    };
    let server = LocalPostgres::start(options).await.unwrap();
    let fixture = Box::pin(Fixture::start_alone(name, |mut options| {
        server.url().clone_into(&mut options.postgres_url);
        options
    }))
    .await;
    fixture.api.offer(SKU, 100).await;
    is_confirmed(
        &fixture,
        &fixture.api.place(VISA, &[(SKU, 1)]).await.order_id,
    )
    .await;
    (fixture, server)
}

async fn is_confirmed(fixture: &Fixture, order_id: &str) {
    assert_eq!(fixture.api.ended(order_id).await.state(), State::Confirmed);
}

async fn work_names(fixture: &Fixture, words: &str) {
    eventually(words, FINISHES_WITHIN, async || {
        stopped_work(fixture).await?.contains(words).then_some(())
    })
    .await;
}

#[test]
#[ignore = "slow: make test-all"]
fn absent_synchronous_standby_is_named_and_no_commit_is_ended() {
    fixture::run(async {
        let (fixture, primary) = shop_on_its_own_server("standby", 200).await;
        let link = NetworkProxy::to(postgres::address_of(primary.url())).await;
        let url = format!("postgres://{}/postgres", link.address());
        let _standby = primary
            .standby(&format!("{url}?application_name=standby1"))
            .await
            .unwrap();
        run(
            &fixture,
            Service::Order,
            "ALTER SYSTEM SET synchronous_standby_names = 'standby1'",
        )
        .await;
        run(&fixture, Service::Order, "SELECT pg_reload_conf()").await;
        let is_synchronous = ["synchronous to standby1"];
        becomes(&fixture, &[], |doctor| {
            doctor.has("OK", "order replication", &is_synchronous)
        })
        .await;

        for (key, why) in [
            ("paused", "has stopped"),
            ("cut", "standby1 is not connected"),
        ] {
            if key == "cut" {
                link.cut();
            } else {
                link.pause();
            }
            let basket = Basket::new(VISA, &[(SKU, 1)]);
            let named = async {
                readyz_becomes(&fixture, Service::Order, 503, why).await;
                let words = [why, "'standby1'", "Do not end"];
                becomes(&fixture, &[], |doctor| {
                    doctor.has("PROBLEM", "order replication", &words)
                })
                .await;
                let (_, output) = fixture.tercet(&format!("why {key}"), NO_VARIABLES).await;
                print_line(&output);
                let output = output.split_whitespace().collect::<Vec<_>>().join(" ");
                assert!(
                    output.contains(why) && !output.contains("pg_terminate"),
                    "{output}"
                );
            };
            let (_timed_out, ()) = tokio::join!(fixture.api.try_place_under(key, &basket), named);
            link.restore();
            readyz_becomes(&fixture, Service::Order, 200, "").await;
            let (order, is_replayed) = fixture.api.place_under(key, &basket).await.unwrap();
            assert!(is_replayed, "the waiting commit has ended");
            is_confirmed(&fixture, &order.order_id).await;
        }
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn customers_share_the_open_connections_and_the_limit_is_named() {
    fixture::run(async {
        let (fixture, server) = shop_on_its_own_server("limit", 100).await;
        run(
            &fixture,
            Service::Order,
            "CREATE ROLE other LOGIN PASSWORD 'other'",
        )
        .await;
        let other_url = postgres::url_of(server.url(), "postgres", Some("other")).unwrap();
        let mut taken = Vec::new();
        while let Ok(one) = PgConnection::connect(&other_url).await {
            taken.push(one);
        }
        let customers = (0..20).map(async |customer| {
            let (key, basket) = (format!("key-{customer}"), Basket::new(VISA, &[(SKU, 1)]));
            if let Err(status) = fixture.api.try_place_under(&key, &basket).await {
                assert_ne!(status.code(), Code::Unavailable, "{status:?}");
            }
            fixture.api.place_under(&key, &basket).await.unwrap().0
        });
        for order in join_all(customers).await {
            is_confirmed(&fixture, &order.order_id).await;
        }
        // The services may have returned some.
        while let Ok(one) = PgConnection::connect(&other_url).await {
            taken.push(one);
        }
        let words = ["connection limit is reached", "max_connections"];
        becomes(&fixture, &[], |doctor| {
            doctor.has("PROBLEM", "order database", &words)
        })
        .await;
        work_names(
            &fixture,
            "PostgreSQL refuses new connections: remaining connection slots",
        )
        .await;
        drop(taken);
        becomes_healthy(&fixture).await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn lock_on_a_table_is_named_with_its_holder() {
    fixture::run(async {
        let fixture = Fixture::start("table-lock", |options| options).await;
        let url = &fixture.stack.databases().order.admin_url;
        let mut holder = PgConnection::connect(url).await.unwrap();
        let pid = sqlx::query_scalar::<_, i32>("SELECT pg_backend_pid()");
        let pid = format!("pid {} (", pid.fetch_one(&mut holder).await.unwrap());
        // As a CREATE INDEX takes it. Reads go on, so only an order would notice.
        let lock = AssertSqlSafe("BEGIN; LOCK orders IN SHARE MODE");
        sqlx::raw_sql(lock).execute(&mut holder).await.unwrap();
        let words = [&pid, "holds ShareLock on the table orders"];
        becomes(&fixture, &[], |doctor| {
            doctor.has("PROBLEM", "order writes", &words)
        })
        .await;
        work_names(&fixture, &pid).await;
        holder.close().await.unwrap();
        becomes_healthy(&fixture).await;

        // A request that waits behind a reader stops all later reads too.
        let (mut reader, mut vacuum) = (
            PgConnection::connect(url).await.unwrap(),
            PgConnection::connect(url).await.unwrap(),
        );
        sqlx::raw_sql("BEGIN; SELECT FROM orders")
            .execute(&mut reader)
            .await
            .unwrap();
        let named = async {
            let why = format!("why {} --json", uuid::Uuid::now_v7());
            eventually("why names the request", SOON, async || {
                let (_, output) = fixture.tercet(&why, NO_VARIABLES).await;
                output
                    .contains("waits for AccessExclusiveLock on the table orders, behind pid")
                    .then_some(())
            })
            .await;
            reader.close().await.unwrap();
        };
        let (vacuumed, ()) = tokio::join!(
            sqlx::raw_sql("VACUUM FULL orders").execute(&mut vacuum),
            named
        );
        vacuumed.unwrap();
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn open_kafka_transaction_is_named_and_hides_no_event_from_the_audit() {
    fixture::run(async {
        let fixture = Fixture::start("open-transaction", |options| options).await;
        fixture.api.offer(SKU, 1).await;
        let other = open_transaction(&fixture, Service::Payment).await;
        is_confirmed(
            &fixture,
            &fixture.api.place(VISA, &[(SKU, 1)]).await.order_id,
        )
        .await;
        fixture.published().await;

        let (exit, output) = fixture.tercet("audit --json", NO_VARIABLES).await;
        assert!(
            exit != 0 && output.contains("left a transaction open"),
            "{output}"
        );
        let words = ["a producer has left a transaction open"];
        becomes(&fixture, &[], |doctor| {
            doctor.has("PROBLEM", "order-service", &words)
        })
        .await;
        other.abort_transaction(SOON).unwrap();
        becomes_healthy(&fixture).await;
        fixture.close().await;
    });
}

/// Only the order history reads that topic, because the shop has no webhooks.
#[test]
#[ignore = "slow: make test-all"]
fn open_kafka_transaction_that_stops_the_order_history_is_named() {
    fixture::run(async {
        let fixture = Fixture::start("open-history", |options| options).await;
        fixture.api.offer(SKU, 2).await;
        let order = fixture.api.place(VISA, &[(SKU, 1)]).await;
        is_confirmed(&fixture, &order.order_id).await;
        let other = open_transaction(&fixture, Service::Order).await;
        let words = ["history", "a producer has left a transaction open"];
        becomes(&fixture, &[], |doctor| {
            doctor.has("PROBLEM", "order-service", &words)
        })
        .await;
        other.abort_transaction(SOON).unwrap();
        becomes_healthy(&fixture).await;
        fixture.close().await;
    });
}

/// Returns a foreign producer, which has begun a transaction in each partition of the service's topic.
async fn open_transaction(fixture: &Fixture, service: Service) -> FutureProducer {
    let topic = service.topic(fixture.stack.topic_prefix());
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", fixture.stack.brokers())
        .set("transactional.id", &topic)
        .set("transaction.timeout.ms", "600000");
    let other: FutureProducer = config.create().unwrap();
    other.init_transactions(SOON).unwrap();
    other.begin_transaction().unwrap();
    for partition in 0..3 {
        let record = FutureRecord::<(), _>::to(&topic)
            .partition(partition)
            .payload("x");
        other.send(record, SOON).await.unwrap();
    }
    other
}

#[test]
#[ignore = "slow: make test-all"]
fn lock_that_the_saga_does_not_need_is_not_its_cause() {
    fixture::run(async {
        let fixture = Fixture::start("other-lock", |options| options).await;
        fixture.api.offer(SKU, 1).await;
        let fail = "ALTER TABLE payments ADD CONSTRAINT on_purpose CHECK (false) NOT VALID";
        run(&fixture, Service::Payment, fail).await;
        let order_id = fixture.api.place(VISA, &[(SKU, 1)]).await.order_id;
        let why = async || {
            fixture
                .tercet(&format!("why {order_id} --json"), NO_VARIABLES)
                .await
                .1
        };
        eventually("the charge fails", SOON, async || {
            why().await.find("NO_ACK")
        })
        .await;

        let (databases, mut holders) = (fixture.stack.databases(), Vec::new());
        for (url, lock) in [
            (
                &databases.order.admin_url,
                "BEGIN; LOCK products IN SHARE MODE",
            ),
            (
                &databases.inventory.admin_url,
                "BEGIN; LOCK stock_journal IN SHARE MODE",
            ),
        ] {
            let mut holder = PgConnection::connect(url).await.unwrap();
            sqlx::raw_sql(lock).execute(&mut holder).await.unwrap();
            holders.push(holder);
        }
        let output = why().await;
        assert!(
            output.contains("NO_ACK") && !output.contains("LOCK_HELD"),
            "{output}"
        );
        drop(holders);
        run(
            &fixture,
            Service::Payment,
            "ALTER TABLE payments DROP CONSTRAINT on_purpose",
        )
        .await;
        fixture.api.ended(&order_id).await;
        fixture.close().await;
    });
}
