//! A step and a compensation publish events, as docs/guides/sdk-steps.md shows.

use std::collections::BTreeMap;

use tercet_outbox::NewEvent;
use tercet_sdk::{Local, json};
use tercet_testbed::{eventually, kafka};

use super::*;
use crate::library::TIMEOUT;

#[derive(Clone)]
struct Topic(String);

struct Announced;

impl Saga for Announced {
    saga!(name = "announced", data = ());

    fn steps() -> Vec<Step<Self>> {
        vec![
            START.within(DAY, Otherwise::Undo),
            Step::retriable_local("announce", |()| Local::new(announce, "Sold")),
        ]
    }

    fn compensated((): &(), _: &Failure) -> Option<Local> {
        Some(Local::new(announce, "Cancelled"))
    }
}

async fn announce(call: Call<'_>, event_type: &'static str) -> Result {
    let event = NewEvent {
        event_id: Uuid::now_v7(),
        aggregate_type: "sale".into(),
        aggregate_id: call.subject_id.to_string(),
        aggregate_version: 1,
        topic: call.state::<Topic>()?.0,
        event_type: event_type.into(),
        payload: json!({ "saleId": call.subject_id }),
        headers: BTreeMap::new(),
    };
    tercet_outbox::enqueue(call.db, event).await?;
    Ok(())
}

#[tokio::test]
async fn relay_of_one_process_publishes_the_events_of_both_ends() {
    let (market, topic) = (Market::new().await, kafka::unique("sales"));
    kafka::create_topic(&topic, 1).await;
    let mut config = Config::new("market", market.0.url(), &kafka::brokers());
    config.topic_prefix = kafka::unique("market");
    let service = Service::new(config).state(Topic(topic.clone()));
    let sagas = service.saga::<Announced>().start().await.unwrap();
    for outcome in [Outcome::Done(()), Outcome::refused("WITHDRAWN", "")] {
        let id = Uuid::now_v7();
        sagas.start::<Announced>(id, ()).await.unwrap();
        sagas.decide_step(id, START, outcome).await.unwrap();
    }
    let records = eventually("both are published", TIMEOUT, async || {
        Some(kafka::read_all(&topic).await).filter(|records| records.len() >= 2)
    });
    let records = records.await;
    let mut types: Vec<_> = records
        .iter()
        .map(|record| &record.headers["ce_type"])
        .collect();
    types.sort();
    assert_eq!(types, ["Cancelled", "Sold"]);
    stop([sagas]).await;
}
