//! A message that becomes a dead letter, is redriven, and has its effect.

use std::time::Duration;

use tercet_inbox::{
    Error, Handler,
    dead_letters::{OperatorAction, Redriven, find, list, list_summaries, log, redrive},
};
use tercet_testbed::{eventually, kafka};

use crate::support::{Act, Journal, Script, database, effects, options, send, start};

const WEEK: Duration = Duration::from_hours(7 * 24);
const ANN: OperatorAction<'_> = OperatorAction {
    actor: "ann",
    reason: "fixed",
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn redriven_message_keeps_its_id_and_has_one_effect() {
    let database = database().await;
    let (topic, group) = (kafka::unique("inbox"), kafka::unique("group"));
    kafka::create_topic(&topic, 1).await;
    let script = Script::default();
    for (payload, act) in [("a", Act::Poison), ("b", Act::Poison)] {
        script.set(payload, act);
    }
    let running = start(database.pool(), &script, options(&group, &topic, "a"));
    let sent = send(&topic, "k", &["a", "b"]).await;
    let letters = eventually("two dead letters", Duration::from_mins(1), async || {
        let mut conn = database.pool().acquire().await.unwrap();
        let found = list(&mut conn, false, None, 10).await.unwrap();
        (found.len() == 2).then_some(found)
    })
    .await;
    running.stop().await;
    let [second, first] = letters.as_slice() else {
        panic!("{letters:?}")
    };
    assert_eq!(first.envelope.ce_id(), Some(sent[0]));
    let mut conn = database.pool().acquire().await.unwrap();
    let summaries = list_summaries(&mut conn, false, None, 10).await;
    let summary = summaries.unwrap().remove(1).envelope;
    assert_eq!((summary.ce_id(), summary.payload.len()), (Some(sent[0]), 0));

    let journal = Journal {
        pool: database.pool().clone(),
        script: script.clone(),
    };
    let redrive_by_ann = async |id| redrive(database.pool(), &journal, id, WEEK, ANN).await;
    let reason = "scripted poison".to_owned();
    assert_eq!(
        redrive_by_ann(first.id).await.unwrap(),
        Redriven::Poison(reason)
    );
    script.set("a", Act::Fail);
    let failed = redrive_by_ann(first.id).await.unwrap_err();
    assert!(failed.is_transient(), "{failed}");
    script.unset("a");
    assert_eq!(redrive_by_ann(first.id).await.unwrap(), Redriven::Done);
    assert_eq!(redrive_by_ann(first.id).await.unwrap(), Redriven::Done);
    // As if Kafka delivered it again.
    journal.handle(first.envelope.clone()).await.unwrap();
    assert_eq!(effects(database.pool()).await, ["a"]);

    let open = list(&mut conn, false, None, 10).await.unwrap();
    assert_eq!(open, std::slice::from_ref(second));
    let all = list(&mut conn, true, Some(second.id), 10).await.unwrap();
    assert_eq!(all.len(), 1);
    assert!(all[0].redriven_at.is_some());
    let entries = log(&mut conn, first.id, 10).await.unwrap();
    let lines: Vec<_> = entries
        .iter()
        .map(|it| (it.entry.as_str(), it.detail.as_str()))
        .collect();
    assert_eq!(
        lines,
        [
            ("REDRIVE", "fixed"),
            ("POISON", "scripted poison"),
            ("REDRIVE", "fixed"),
            ("FAILED", "scripted failure"),
            ("REDRIVE", "fixed"),
            ("DONE", ""),
            ("REDRIVE", "fixed"),
            ("DONE", ""),
        ]
    );
    assert_eq!(find(&mut conn, -1).await.unwrap(), None);
    drop(conn);
    let too_old = redrive(database.pool(), &journal, second.id, Duration::ZERO, ANN).await;
    assert!(matches!(too_old, Err(Error::DeadLetterTooOld { .. })));
}
