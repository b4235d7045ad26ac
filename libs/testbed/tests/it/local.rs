//! Private servers have the settings of production, and leave nothing behind.

use std::net::TcpStream;
use std::os::unix::process::ExitStatusExt;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rdkafka::ClientConfig;
use rdkafka::producer::{FutureProducer, FutureRecord};
use sqlx::{Connection, PgConnection};
use tercet_testbed::eventually;
use tercet_testbed::kafka::{create_topic_on, read_all_from};
use tercet_testbed::local::{LocalJaeger, LocalKafka, LocalPostgres, PostgresOptions};

#[tokio::test]
async fn postgres_and_its_snapshot_refuse_logins_without_their_password() {
    let server = LocalPostgres::start(PostgresOptions::default())
        .await
        .unwrap();
    let mut superuser = PgConnection::connect(server.url()).await.unwrap();
    let create = sqlx::query("CREATE ROLE other LOGIN");
    create.execute(&mut superuser).await.unwrap();
    let snapshot = server.snapshot().await.unwrap();
    for url in [server.url(), snapshot.url()] {
        let address = tercet_testbed::postgres::address_of(url);
        for login in ["postgres", "postgres:postgres", "other", "other:other"] {
            let url = format!("postgres://{login}@{address}/postgres");
            let error = PgConnection::connect(&url).await.unwrap_err();
            let code = error.as_database_error().unwrap().code().unwrap();
            assert_eq!(code, "28P01", "{login}");
        }
    }
}

#[tokio::test]
async fn postgres_is_durable_and_removed_on_drop() {
    let options = PostgresOptions {
        connections_max: 37,
        ..PostgresOptions::default()
    };
    let server = LocalPostgres::start(options).await.unwrap();
    let mut connection = PgConnection::connect(server.url()).await.unwrap();
    for (setting, expected) in [
        ("max_connections", "37"),
        ("fsync", "on"),
        ("synchronous_commit", "on"),
        ("full_page_writes", "on"),
        ("server_encoding", "UTF8"),
    ] {
        let actual: String = sqlx::query_scalar("SELECT current_setting($1)")
            .bind(setting)
            .fetch_one(&mut connection)
            .await
            .unwrap();
        assert_eq!(actual, expected, "{setting}");
    }
    let data: String = sqlx::query_scalar("SHOW data_directory")
        .fetch_one(&mut connection)
        .await
        .unwrap();

    let url = server.url().to_owned();
    drop(server); // with an open session
    assert!(PgConnection::connect(&url).await.is_err());
    assert!(!std::path::Path::new(&data).exists(), "{data}");
}

#[tokio::test]
async fn a_killed_postgres_is_resumed_with_its_data() {
    let options = PostgresOptions::default();
    let mut server = LocalPostgres::start(options).await.unwrap();
    let mut before = PgConnection::connect(server.url()).await.unwrap();
    let made = sqlx::query("CREATE TABLE kept AS SELECT 1 AS one");
    made.execute(&mut before).await.unwrap();

    let pid = Pid::from_raw(server.pid().cast_signed());
    kill(pid, Signal::SIGKILL).unwrap();
    let status = server.wait_for_exit().await.unwrap();
    assert_eq!(status.signal(), Some(9), "{status}");
    // It cannot start while a process of the old server still uses the shared memory.
    eventually(
        "the server is resumed",
        Duration::from_secs(10),
        async || server.resume().await.ok(),
    )
    .await;
    let mut after = PgConnection::connect(server.url()).await.unwrap();
    let kept: i32 = sqlx::query_scalar("SELECT one FROM kept")
        .fetch_one(&mut after)
        .await
        .unwrap();
    assert_eq!(kept, 1);
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn kafka_creates_no_topics_automatically_and_is_removed_on_drop() {
    let broker = LocalKafka::start().await.unwrap();
    let brokers = broker.brokers().to_owned();
    create_topic_on(&brokers, "created", 3).await.unwrap();
    let producer: FutureProducer = ClientConfig::new()
        .set("bootstrap.servers", &brokers)
        .set("topic.metadata.propagation.max.ms", "1000")
        .create()
        .unwrap();
    let wait = Duration::from_secs(30);
    let sent = |topic| producer.send(FutureRecord::to(topic).key("a").payload("1"), wait);
    sent("created").await.unwrap();
    let (error, _) = sent("not_created").await.unwrap_err();
    assert!(error.to_string().contains("UnknownTopic"), "{error}");
    assert_eq!(read_all_from(&brokers, "created").await.unwrap().len(), 1);

    drop(broker);
    assert!(TcpStream::connect(&brokers).is_err());
}

#[tokio::test]
#[ignore = "needs jaeger: make test-all"]
async fn jaeger_listens_until_it_is_dropped() {
    let jaeger = LocalJaeger::start().await.unwrap();
    let address = |url: &str| url.strip_prefix("http://").unwrap().to_owned();
    let addresses = [address(jaeger.otlp_url()), address(jaeger.query_url())];
    for address in &addresses {
        TcpStream::connect(address).unwrap();
    }
    drop(jaeger);
    for address in &addresses {
        assert!(TcpStream::connect(address).is_err(), "{address}");
    }
}
