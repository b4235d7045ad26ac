//! After a restore of the database, the group's offsets are ahead of the inbox.

use tercet_inbox::Consumer;
use tercet_testbed::kafka;

use crate::{
    support::{Journal, Script, database, effects_are, options, run, send},
    topics::has_committed,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_rewinding_consumer_repeats_lost_effects() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    let (pool, group) = (database.pool(), kafka::unique("group"));
    kafka::create_topic(&topic, 1).await;
    let consumer = || {
        let journal = Journal {
            pool: pool.clone(),
            script: Script::default(),
        };
        Consumer::new(options(&group, &topic, "a"), pool.clone(), journal)
    };
    send(&topic, "k", &["lost 1", "lost 2"]).await;
    let running = run(consumer());
    has_committed(&group, &topic, 2).await;
    running.stop().await;
    let restore = sqlx::query("TRUNCATE inbox_messages, effects");
    restore.execute(pool).await.unwrap();

    send(&topic, "k", &["kept"]).await;
    let running = run(consumer());
    assert_eq!(effects_are(pool, 1, 60).await, ["kept"]);
    running.stop().await;

    // The last message shows that "kept" was read again, and had no second effect.
    send(&topic, "k", &["new"]).await;
    let running = run(consumer().rewind());
    let effects = effects_are(pool, 4, 60).await;
    assert_eq!(effects, ["kept", "lost 1", "lost 2", "new"]);
    running.stop().await;
}
