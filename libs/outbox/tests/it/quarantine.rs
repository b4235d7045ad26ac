//! Requeueing and discarding events that the broker rejects.

use sqlx::PgPool;
use tercet_outbox::{
    Relay, enqueue,
    quarantine::{Justification, discard, list, requeue},
    republish,
};
use tercet_testbed::postgres::waits_for_a_lock;
use uuid::Uuid;

use crate::support::{Broker, committed, database, event, long_lease, pending, refused, relay};

const BY_ANN: Justification<'_> = Justification {
    actor: "ann",
    reason: "the topic takes 2 MB now",
};
const STAND_IN: &str = "test.v1.EventDiscarded";

/// Quarantines the first event of aggregate A, which is an outcome. Two more wait for it.
async fn quarantined(pool: &PgPool, broker: &Broker) -> (Relay<Broker>, Uuid) {
    let mut outcome = event("A", 1);
    let headers = [("ce_commandid", "c"), ("ce_outcome", "final")];
    let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
    outcome.headers.extend(headers);
    let mut conn = pool.acquire().await.unwrap();
    let id = enqueue(&mut conn, outcome).await.unwrap().event.event_id;
    committed(pool, "A", 2).await;
    committed(pool, "A", 3).await;
    broker.answers("A", 1, &[refused()]);
    let mut once = long_lease("r");
    once.attempts_max = 1;
    let mut relay = relay(pool, broker, once);
    relay.one_pass().await.unwrap();
    relay.one_pass().await.unwrap();
    assert!(broker.topic().is_empty());
    (relay, id)
}

fn versions(broker: &Broker) -> Vec<String> {
    let topic = broker.topic().into_iter();
    topic.map(|(_, version)| version).collect()
}

async fn decisions(pool: &PgPool) -> Vec<(Uuid, String, String, String, Option<String>)> {
    sqlx::query_as("SELECT event_id, decision, actor, reason, last_error FROM outbox_decisions")
        .fetch_all(pool)
        .await
        .unwrap()
}

#[tokio::test]
async fn requeued_event_is_published_before_those_that_waited() {
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    let (mut relay, id) = quarantined(pool, &broker).await;
    let mut conn = pool.acquire().await.unwrap();
    let listed = list(&mut conn, 10).await.unwrap();
    assert_eq!(listed.len(), 1);
    assert_eq!((listed[0].event_id, listed[0].waiting), (id, 2));
    assert_eq!(listed[0].last_error.as_deref(), Some("refused: too large"));

    assert!(requeue(&mut conn, id, BY_ANN).await.unwrap());
    while pending(pool).await > 0 {
        assert!(!relay.one_pass().await.unwrap().published.is_empty());
    }
    assert_eq!(versions(&broker), ["1", "2", "3"]);
    assert_eq!(broker.records()[0].headers["ce_id"], id.to_string());
    let [(of, decision, actor, reason, error)] = &decisions(pool).await[..] else {
        panic!("one decision");
    };
    assert_eq!((*of, decision.as_str()), (id, "REQUEUED"));
    assert_eq!((actor.as_str(), reason.as_str()), ("ann", BY_ANN.reason));
    assert_eq!(error.as_deref(), Some("refused: too large"));
}

/// Consumers find no missing version, and do not take the stand-in for the command's outcome.
#[tokio::test]
async fn discarded_event_is_replaced_by_a_stand_in() {
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    let (mut relay, id) = quarantined(pool, &broker).await;
    let mut conn = pool.acquire().await.unwrap();
    let stand_in = discard(&mut conn, id, STAND_IN, BY_ANN).await.unwrap();
    while pending(pool).await > 0 {
        assert!(!relay.one_pass().await.unwrap().published.is_empty());
    }
    assert_eq!(versions(&broker), ["1", "2", "3"]);

    let record = broker.records().swap_remove(0);
    let header = |name: &str| record.headers.get(name).map(String::as_str);
    let own_id = Uuid::new_v5(&id, b"discarded");
    assert_eq!(stand_in, Some(own_id));
    assert_eq!(header("ce_id"), Some(own_id.to_string().as_str()));
    assert_eq!(header("ce_type"), Some(STAND_IN));
    assert_eq!(header("ce_commandid"), Some("c"));
    assert_eq!(header("ce_outcome"), None);
    let body: serde_json::Value = serde_json::from_slice(&record.payload).unwrap();
    assert_eq!(body["eventId"], id.to_string());
    assert_eq!(body["eventType"], "test.v1.Happened");
    assert_eq!(body["reason"], BY_ANN.reason);
    assert_eq!(body["occurredAt"].as_str(), header("ce_time"));
    assert_eq!(decisions(pool).await[0].1, "DISCARDED");
}

#[tokio::test]
async fn republishing_waits_for_the_aggregate_and_repeats_its_stand_in() {
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    let (mut relay, id) = quarantined(pool, &broker).await;
    let mut conn = pool.acquire().await.unwrap();
    let since = time::OffsetDateTime::UNIX_EPOCH;
    let batch = republish::next_batch(&mut conn, since, 0..=i64::MAX, 2).await;
    let (_, firsts) = batch.unwrap().unwrap();
    assert_eq!(firsts.len(), 1);
    let mut batch = republish::Batch::new(firsts.clone());
    batch.advance(&mut conn, STAND_IN).await.unwrap();
    assert!(batch.is_blocked());

    discard(&mut conn, id, STAND_IN, BY_ANN).await.unwrap();
    let mut batch = republish::Batch::new(firsts);
    let has_changed = batch.advance(&mut conn, STAND_IN).await.unwrap();
    assert!(!has_changed, "the aggregate has pending events");
    while !batch.is_done() {
        relay.one_pass().await.unwrap();
        batch.advance(&mut conn, STAND_IN).await.unwrap();
    }
    assert_eq!(batch.republished(), 3, "also the one after the batch");
    let records = broker.records();
    assert_eq!(records[..3], records[3..]);
}

#[tokio::test]
async fn only_one_of_two_concurrent_decisions_is_applied() {
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    let (_relay, id) = quarantined(pool, &broker).await;
    let (mut one, mut other) = (pool.begin().await.unwrap(), pool.begin().await.unwrap());
    assert!(requeue(&mut one, id, BY_ANN).await.unwrap());
    let (discarded, ()) = tokio::join!(discard(&mut other, id, STAND_IN, BY_ANN), async {
        waits_for_a_lock(pool).await;
        one.commit().await.unwrap();
    });
    assert_eq!(discarded.unwrap(), None);
    other.commit().await.unwrap();
    assert_eq!(decisions(pool).await.len(), 1);
    let mut conn = pool.acquire().await.unwrap();
    assert!(!requeue(&mut conn, Uuid::now_v7(), BY_ANN).await.unwrap());
}

#[tokio::test]
async fn rejected_stand_in_is_quarantined_again() {
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    let (mut relay, id) = quarantined(pool, &broker).await;
    broker.answers("A", 1, &[refused()]);
    let mut conn = pool.acquire().await.unwrap();
    discard(&mut conn, id, STAND_IN, BY_ANN).await.unwrap();
    relay.one_pass().await.unwrap();
    assert_eq!(list(&mut conn, 10).await.unwrap()[0].event_id, id);

    assert!(requeue(&mut conn, id, BY_ANN).await.unwrap());
    relay.one_pass().await.unwrap();
    assert_eq!(broker.records()[0].headers["ce_type"], STAND_IN);
}
