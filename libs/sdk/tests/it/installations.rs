//! A second installation with the same Kafka and topic prefix.

use tercet_connect::kafka::{KafkaSettings, Members};
use tercet_sdk::{Call, Config, Reply, Result, Running, Service, Step, Uuid, sqlx};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};

use crate::{
    library::TIMEOUT,
    office::{Office, office, saga, until_status},
};

saga!(Errand, version 1, Step::pivot("greet", |it: &String| office("greet", it)));

async fn greet(_: Call<'_>, _: String) -> Result<Reply> {
    Ok(Reply::done())
}

fn service(name: &'static str, database: &TestDatabase, prefix: &str) -> Service {
    let mut config = Config::new(name, database.url(), &kafka::brokers());
    prefix.clone_into(&mut config.topic_prefix);
    Service::new(config)
}

async fn complete(desk: &Running) {
    let saga_id = desk.start::<Errand>(Uuid::now_v7(), String::new()).await;
    until_status(desk, saga_id.unwrap(), "COMPLETED").await;
}

/// Repeats the start, because a service is not refused if Kafka answers too late.
async fn refusal(build: impl Fn() -> Service) -> String {
    eventually("it is refused", 3 * TIMEOUT, async || {
        match build().start().await {
            Ok(running) => {
                running.stop().await.unwrap();
                None
            }
            Err(error) => Some(error.to_string()),
        }
    })
    .await
}

/// Waits until the desks' group has one member, which is not `former`.
async fn only_member(prefix: &str, former: &str) -> String {
    let (settings, group) = (KafkaSettings::default(), format!("{prefix}.desk"));
    eventually("the group has one member", TIMEOUT, async || match settings
        .members(&kafka::brokers(), &group)
        .await
    {
        Members::Listed(mut all) if all.len() == 1 => all.pop().filter(|it| it != former),
        _ => None,
    })
    .await
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn second_orchestrator_stays_out_of_the_group() {
    let office = Office::open(|it| it.command("greet", greet)).await;
    let first = office.desk(Service::saga::<Errand>).await;
    let member = only_member(&office.prefix, "").await;
    let database = TestDatabase::from_sql("empty", &[]).await;
    let second = |prefix: &str| {
        let desk = service("desk", &database, prefix).saga::<Errand>();
        desk.participant("office", office.participant.url())
    };

    let error = refusal(|| second(&office.prefix)).await;
    assert!(error.contains("uses the group"), "{error}");
    assert!(error.contains("TOPIC_PREFIX"), "{error}");
    complete(&first).await;

    // With sagas it may be the live one. So it starts, and joins when the other has left.
    let apart = second(&kafka::unique("staging")).start().await.unwrap();
    complete(&apart).await;
    apart.stop().await.unwrap();
    let waiting = second(&office.prefix).start().await.unwrap();
    complete(&waiting).await;
    first.stop().await.unwrap();
    only_member(&office.prefix, &member).await;
    office.close(waiting).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn stopped_participant_keeps_its_topic_without_outbox_rows() {
    let office = Office::open(|it| it.command("greet", greet)).await;
    let desk = office.desk(Service::saga::<Errand>).await;
    complete(&desk).await;
    desk.stop().await.unwrap();
    let topic = format!("{}.office.events.v1", office.prefix);
    let published = async || kafka::read_all(&topic).await.pop();
    eventually("the reply is published", TIMEOUT, published).await;
    office.participant.shut_down().await.unwrap();
    let purge =
        sqlx::raw_sql("TRUNCATE tercet_sdk.outbox_events, tercet_sdk.outbox_pending CASCADE");
    purge.execute(office.databases[0].pool()).await.unwrap();

    let on = |it: &TestDatabase| service("office", it, &office.prefix).command("greet", greet);
    let other = TestDatabase::from_sql("empty", &[]).await;
    let error = refusal(|| on(&other)).await;
    assert!(error.contains(&topic), "{error}");
    assert!(error.contains("TERCET_TAKE_OVER_TOPICS"), "{error}");

    let again = on(&office.databases[0]).start().await.unwrap();
    again.stop().await.unwrap();
}
