//! A second installation with the same Kafka and topic prefix.

use std::ops::RangeBounds;

use tercet_connect::kafka::{KafkaSettings, Members};
use tercet_sdk::{Action, Call, Config, Outcome, Result, Running, Service, Step, Uuid, sqlx};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};

use crate::{
    library::TIMEOUT,
    office::{Office, office, saga, until_status},
};

saga!(Errand, version 1, Step::pivot("greet", |it: &String| office("greet", it)));

async fn greet(_: Call<'_>, _: String) -> Result<Outcome> {
    Ok(Outcome::Done(()))
}

fn service(name: &'static str, database: &TestDatabase, prefix: &str) -> Service {
    let mut config = Config::new(name, database.url(), &kafka::brokers());
    prefix.clone_into(&mut config.topic_prefix);
    config.instance_id = Some(kafka::unique(name));
    Service::new(config)
}

async fn complete(desk: &Running) {
    let saga_id = desk.start::<Errand>(Uuid::now_v7(), String::new()).await;
    until_status(desk, saga_id.unwrap(), "COMPLETED").await;
}

/// If Kafka answers late, the service starts, and then ends with the reason.
async fn refusal(service: Service) -> String {
    let ended = async { service.start().await?.until_signal().await };
    let ended = tokio::time::timeout(3 * TIMEOUT, ended).await;
    format!("{:?}", ended.unwrap().unwrap_err())
}

/// Waits until the number of members in the desks' group is in this range.
async fn members(prefix: &str, count: impl RangeBounds<usize>) -> Vec<String> {
    let (settings, group) = (KafkaSettings::default(), format!("{prefix}.desk"));
    eventually("the members are listed", TIMEOUT, async || {
        match settings.members(&kafka::brokers(), &group).await {
            Members::Listed(all) if count.contains(&all.len()) => Some(all),
            _ => None,
        }
    })
    .await
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn second_orchestrator_stays_out_of_the_group() {
    let office = Office::open(|it| it.handle(Action::new("office", "greet"), greet)).await;
    let first = office.desk(Service::saga::<Errand>).await;
    let only_first = members(&office.prefix, 1..).await;
    let new = TestDatabase::from_sql("empty", &[]).await;
    let used = TestDatabase::from_sql("empty", &[]).await;
    let on = |database: &TestDatabase, prefix: &str| {
        let desk = service("desk", database, prefix).saga::<Errand>();
        desk.participant("office", office.participant.url())
    };
    let apart = on(&used, &kafka::unique("staging")).start().await.unwrap();
    complete(&apart).await;
    apart.stop().await.unwrap();

    // With sagas it may be the live one, so it starts. While a new one is refused, it has the time to join.
    let waiting = on(&used, &office.prefix).start().await.unwrap();
    let error = refusal(on(&new, &office.prefix)).await;
    assert!(error.contains("uses the group"), "{error}");
    assert!(error.contains("TOPIC_PREFIX"), "{error}");
    complete(&first).await;
    complete(&waiting).await;
    assert_eq!(members(&office.prefix, 1..).await, only_first);
    waiting.stop().await.unwrap();

    first.stop().await.unwrap();
    members(&office.prefix, ..1).await;
    let restarted = on(&used, &office.prefix).start().await.unwrap();
    assert_ne!(members(&office.prefix, 1..).await, only_first);
    office.close(restarted).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn stopped_participant_keeps_its_topic_without_outbox_rows() {
    let office = Office::open(|it| it.handle(Action::new("office", "greet"), greet)).await;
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

    let on = |it: &TestDatabase| {
        service("office", it, &office.prefix).handle(Action::new("office", "greet"), greet)
    };
    let other = TestDatabase::from_sql("empty", &[]).await;
    let error = refusal(on(&other)).await;
    assert!(error.contains(&topic), "{error}");
    assert!(error.contains("TERCET_TAKE_OVER_TOPICS"), "{error}");

    let again = on(&office.databases[0]).start().await.unwrap();
    again.stop().await.unwrap();
}
