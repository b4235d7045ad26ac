//! The consumer's tasks report to the board of the service that runs it.

use std::time::Duration;

use tercet_inbox::Consumer;
use tercet_testbed::{eventually, kafka};
use tercet_work::Board;
use tokio_util::sync::CancellationToken;

use crate::support::{Act, Journal, Script, database, options, send};

/// Waits for a verdict with all of `words`.
async fn reports(board: &Board, words: &[&str]) {
    eventually(&format!("{words:?}"), Duration::from_mins(1), async || {
        let verdict = board.tick().err()?;
        words.iter().all(|it| verdict.contains(*it)).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failing_or_hanging_message_is_reported() {
    let (database, topic) = (database().await, kafka::unique("inbox"));
    kafka::create_topic(&topic, 1).await;
    let script = Script::default();
    script.set("event", Act::Fail);
    send(&topic, "key", &["event"]).await;
    let journal = Journal {
        pool: database.pool().clone(),
        script: script.clone(),
    };
    let mut options = options(&kafka::unique("group"), &topic, "a");
    options.revoke_timeout = Duration::from_millis(100);
    let consumer = Consumer::new(options, database.pool().clone(), journal);
    let (board, stop) = (Board::default(), CancellationToken::new());
    let rename = "ALTER TABLE inbox_partitions RENAME TO away";
    sqlx::query(rename).execute(database.pool()).await.unwrap();
    let task = tokio::spawn(board.clone().scope(consumer.run(stop.clone())));
    reports(&board, &["inbox-message: ", "inbox_partitions"]).await;

    let repair = "ALTER TABLE away RENAME TO inbox_partitions";
    sqlx::query(repair).execute(database.pool()).await.unwrap();
    reports(&board, &["inbox-message: scripted failure"]).await;

    script.unset("event");
    eventually(
        "only the loops are left",
        Duration::from_mins(1),
        async || {
            let mut names: Vec<String> = board.entries().into_iter().map(|it| it.name).collect();
            names.sort();
            (names == ["dead-letter-count", "inbox-purge"]).then_some(())
        },
    )
    .await;

    script.set("hang", Act::Hang);
    send(&topic, "key", &["hang"]).await;
    reports(&board, &["inbox-message: has due work"]).await;
    stop.cancel();
    task.await.unwrap().unwrap();
}
