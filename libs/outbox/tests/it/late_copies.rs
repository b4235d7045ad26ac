//! An aggregate's newest event is published again if a copy of an older one may have arrived after it.

use std::time::Duration;

use sqlx::PgPool;
use tercet_outbox::enqueue;
use tercet_testbed::eventually;
use tokio_util::sync::CancellationToken;

use crate::support::{
    Answer, Broker, committed, committed_to, database, event, execute, long_lease, options,
    pending, relay,
};

const SOON: Duration = Duration::from_mins(1);

async fn notes(pool: &PgPool, condition: &str) -> i64 {
    let count =
        format!("SELECT count(*) FROM outbox_relays WHERE owner LIKE 'resend %' AND {condition}");
    sqlx::query_scalar(sqlx::AssertSqlSafe(count))
        .fetch_one(pool)
        .await
        .unwrap()
}

/// Lets the time pass, and returns what another process publishes then.
async fn published_after(pool: &PgPool, time: &str) -> Vec<String> {
    execute(
        pool,
        &format!("UPDATE outbox_relays SET alive_until = alive_until - interval '{time}'"),
    )
    .await;
    let (broker, stop) = (Broker::default(), CancellationToken::new());
    let running = tokio::spawn(relay(pool, &broker, options("r")).run(stop.clone()));
    eventually("the due notes are settled", SOON, async || {
        let due = notes(pool, "alive_until < now() - interval '30 minutes'").await;
        (due + pending(pool).await == 0).then_some(())
    })
    .await;
    stop.cancel();
    running.await.unwrap();
    let records = broker.topic().into_iter();
    let mut published: Vec<_> = records.map(|(key, version)| key + &version).collect();
    published.sort();
    published
}

#[tokio::test]
async fn newest_event_follows_a_timed_out_one_twice() {
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    for (aggregate, version) in [("A", 1), ("A", 2), ("A", 3), ("B", 1), ("C", 1), ("C", 2)] {
        committed(pool, aggregate, version).await;
    }
    broker
        .answers("A", 1, &[Answer::Timeout])
        .answers("B", 1, &[Answer::Timeout]);
    let mut first = relay(pool, &broker, long_lease("r"));
    while pending(pool).await > 0 {
        first.one_pass().await.unwrap();
    }
    // B has no later event, and no attempt of C has failed.
    assert_eq!(published_after(pool, "1 minute").await, ["A3"]);
    // Also if no relay runs when it is due.
    assert_eq!(published_after(pool, "2 hours").await, ["A3"]);
    assert_eq!(notes(pool, "true").await, 0);
}

#[tokio::test]
async fn takeover_ends_each_topic_with_its_newest_event() {
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    relay(pool, &broker, long_lease("r"))
        .one_pass()
        .await
        .unwrap();
    // The former process may have sent it before its crash.
    committed(pool, "A", 1).await;
    let mut next = relay(pool, &broker, long_lease("r"));
    next.one_pass().await.unwrap();
    committed(pool, "A", 2).await;
    committed_to(pool, "other", "A", 3).await;
    next.one_pass().await.unwrap();
    assert_eq!(published_after(pool, "1 minute").await, ["A2", "A3"]);
}

#[tokio::test]
async fn released_partitions_cause_no_copies() {
    let database = database().await;
    for version in 1..=2 {
        committed(database.pool(), "A", version).await;
        assert_eq!(
            published_after(database.pool(), "0").await,
            [format!("A{version}")]
        );
    }
    assert_eq!(notes(database.pool(), "true").await, 0);
}

#[tokio::test]
async fn event_that_is_committed_meanwhile_follows_the_copy() {
    let (database, broker, stop) = (
        database().await,
        Broker::default(),
        CancellationToken::new(),
    );
    let pool = database.pool();
    broker.answers("A", 1, &[Answer::Timeout]);
    let (relay, wake) = tercet_outbox::Relay::new(pool, broker.clone(), options("r")).unwrap();
    let running = tokio::spawn(relay.run(stop.clone()));
    let all_published = || {
        eventually("all are published", SOON, async || {
            (pending(pool).await == 0).then_some(())
        })
    };
    committed(pool, "A", 1).await;
    committed(pool, "A", 2).await;
    all_published().await;

    // The copy stays pending for a while, as it does behind a backlog.
    execute(pool, "CREATE FUNCTION postpone() RETURNS trigger LANGUAGE plpgsql
                       AS 'BEGIN NEW.next_attempt_at := now() + interval ''2 s''; RETURN NEW; END';
                   CREATE TRIGGER postpone BEFORE INSERT ON outbox_pending
                      FOR EACH ROW WHEN (NEW.aggregate_version = 2) EXECUTE FUNCTION postpone();
                   UPDATE outbox_relays SET alive_until = alive_until - interval '1 minute' WHERE owner LIKE 'resend %'").await;
    eventually("the copy is queued", SOON, async || {
        (notes(pool, "true").await == 1).then_some(())
    })
    .await;
    let mut tx = pool.begin().await.unwrap();
    let appended = enqueue(&mut tx, event("A", 3)).await.unwrap();
    tx.commit().await.unwrap();
    wake.committed(vec![appended]);
    all_published().await;
    stop.cancel();
    running.await.unwrap();
    let versions: Vec<_> = broker
        .topic()
        .into_iter()
        .map(|(_, version)| version)
        .collect();
    assert_eq!(versions, ["1", "2", "2", "3"]);
}

#[tokio::test]
async fn republished_event_that_was_overtaken_does_not_stay_last() {
    let (database, broker) = (database().await, Broker::default());
    let pool = database.pool();
    let mut relay = relay(pool, &broker, long_lease("r"));
    let first = committed(pool, "A", 1).await;
    committed(pool, "A", 2).await;
    relay.one_pass().await.unwrap();
    // As if version 2 had been committed and published while `republish` queued version 1.
    execute(
        pool,
        &format!(
            "INSERT INTO outbox_pending VALUES ({first}, outbox_partition('A'), 'order', 'A', 1)"
        ),
    )
    .await;
    while pending(pool).await > 0 {
        relay.one_pass().await.unwrap();
    }
    assert_eq!(published_after(pool, "1 minute").await, ["A2"]);
}
