//! Commands are saved before they are sent; outcomes count once, by whichever way they come.

use futures::future::join_all;
use tercet_inbox::record;
use tercet_saga::Direction::{Backward, Forward};
use tercet_saga_postgres::{Delivery, Error};
use tercet_testbed::{eventually, postgres::waits_for_a_lock};

use crate::{
    support::{Fixture, TIMEOUT, run, trip},
    trip::{Answer, Command, Data, outcome},
};

#[tokio::test]
async fn saga_sends_each_command_after_the_outcome_before_it() {
    let mut fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let running = run(&engine);
    let saga_id = fixture.started(&engine).await;

    for expected in [Command::BookHotel, Command::BuyTicket, Command::SendTicket] {
        let sent = fixture.next_sent().await;
        assert_eq!(sent.command.command, expected);
        let done = outcome(saga_id, &sent.command.command_id, "DONE");
        assert_eq!(engine.outcome(done).await.unwrap(), Delivery::Applied);
    }
    assert_eq!(fixture.status(saga_id).await, "COMPLETED");
    assert_eq!(fixture.text(saga_id, "next_action_at").await, None);
    assert_eq!(fixture.notes().await, ["to Genoa"]);
    let log = fixture.log(saga_id).await;
    assert_eq!(log.first().unwrap(), "SAGA_STARTED");
    assert_eq!(log.last().unwrap(), "COMPLETED");
    running.stop().await;
    fixture.assert_nothing_sent(&engine).await;
}

/// Such a step leaves the timer as it is, and with it every index: its update is a HOT one.
#[tokio::test]
async fn step_without_trouble_updates_no_index() {
    let mut fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let running = run(&engine);
    let saga_id = fixture.started(&engine).await;
    let timer = fixture.text(saga_id, "next_action_at").await;
    for _ in 0..2 {
        let command_id = fixture.next_sent().await.command.command_id;
        let done = outcome(saga_id, &command_id, "DONE");
        assert_eq!(engine.outcome(done).await.unwrap(), Delivery::Applied);
        assert_eq!(fixture.text(saga_id, "next_action_at").await, timer);
    }
    running.stop().await;
    let updates = eventually("both updates are counted", TIMEOUT, async || {
        let row: (i64, i64) = sqlx::query_as(
            "SELECT n_tup_upd, n_tup_hot_upd FROM pg_stat_user_tables WHERE relname = 'sagas'",
        )
        .fetch_one(fixture.pool())
        .await
        .unwrap();
        (row.0 == 2).then_some(row)
    })
    .await;
    assert_eq!(updates, (2, 2));
}

#[tokio::test]
async fn every_command_is_saved_before_it_is_sent() {
    let mut fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let running = run(&engine);
    let saga_id = fixture.started(&engine).await;
    for says in ["DONE", "REFUSED", "DONE"] {
        let sent = fixture.next_sent().await;
        let command_id = sent.command.command_id;
        assert_eq!(sent.saved_command.as_ref(), Some(&command_id));
        engine
            .outcome(outcome(saga_id, &command_id, says))
            .await
            .unwrap();
    }
    assert_eq!(fixture.status(saga_id).await, "COMPENSATED");
    running.stop().await;
}

#[tokio::test]
async fn refused_pivot_undoes_the_steps_before_it() {
    let mut fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let running = run(&engine);
    let saga_id = fixture.started(&engine).await;
    let booked = fixture.next_sent().await.command.command_id;
    engine
        .outcome(outcome(saga_id, &booked, "DONE"))
        .await
        .unwrap();
    let bought = fixture.next_sent().await.command.command_id;
    engine
        .outcome(outcome(saga_id, &bought, "REFUSED"))
        .await
        .unwrap();

    let undo = fixture.next_sent().await.command;
    assert_eq!(
        (undo.command, undo.direction),
        (Command::CancelHotel, Backward)
    );
    engine
        .outcome(outcome(saga_id, &undo.command_id, "DONE"))
        .await
        .unwrap();
    assert_eq!(fixture.status(saga_id).await, "COMPENSATED");
    assert_eq!(fixture.notes().await, ["compensated"]);
    let failure = fixture.text(saga_id, "failure->>'reason'").await;
    assert_eq!(failure.as_deref(), Some("SOLD_OUT"));
    running.stop().await;
}

/// Every reply topic may be lost: the acks contain the outcomes.
#[tokio::test]
async fn saga_completes_by_decided_acks_alone() {
    let fixture = Fixture::new().await;
    for step in ["book-hotel", "buy-ticket", "send-ticket"] {
        fixture
            .participants
            .script_answer(step, Forward, Answer::Decided("DONE"));
    }
    let engine = fixture.engine("a");
    let running = run(&engine);
    let saga_id = fixture.started(&engine).await;
    fixture.becomes(saga_id, "status", "COMPLETED").await;
    running.stop().await;
}

#[tokio::test]
async fn duplicate_outcome_is_applied_once() {
    let mut fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let running = run(&engine);
    let saga_id = fixture.started(&engine).await;
    let done = outcome(
        saga_id,
        &fixture.next_sent().await.command.command_id,
        "DONE",
    );
    let (first, second) = tokio::join!(engine.outcome(done.clone()), engine.outcome(done.clone()));
    let mut delivered = [first.unwrap(), second.unwrap()];
    delivered.sort_by_key(|delivered| format!("{delivered:?}"));
    assert_eq!(delivered, [Delivery::Applied, Delivery::Duplicate]);
    assert_eq!(engine.outcome(done).await.unwrap(), Delivery::Duplicate);
    running.stop().await;
}

/// Second statement: the insert of the inbox row waits for a concurrent one and cannot see what it committed.
#[tokio::test]
async fn outcome_that_waited_for_its_duplicate_sees_the_commit() {
    for concurrent_commits in [true, false] {
        let fixture = Fixture::new().await;
        let engine = fixture.engine("a");
        let (saga_id, _) = fixture.saved(&engine).await;
        let command_id = fixture.text(saga_id, "command_id").await.unwrap();
        let done = outcome(saga_id, &command_id, "DONE");

        let mut concurrent = fixture.pool().begin().await.unwrap();
        record(&mut concurrent, "saga", done.event_id)
            .await
            .unwrap();
        let second = tokio::spawn({
            let engine = engine.clone();
            async move { engine.outcome(done).await.unwrap() }
        });
        waits_for_a_lock(fixture.pool()).await;
        let expected = if concurrent_commits {
            concurrent.commit().await.unwrap();
            Delivery::Duplicate
        } else {
            concurrent.rollback().await.unwrap();
            Delivery::Applied
        };
        assert_eq!(second.await.unwrap(), expected);
    }
}

/// Two different outcomes of one command: the second waits for the saga's row and sees the winner.
#[tokio::test]
async fn outcome_that_waited_for_the_row_sees_the_saved_command() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let (saga_id, _) = fixture.saved(&engine).await;
    let command_id = fixture.text(saga_id, "command_id").await.unwrap();
    let mut winner = fixture.pool().begin().await.unwrap();
    let moved = "UPDATE sagas SET command_id = 'another', version = version + 1 WHERE id = $1";
    sqlx::query(moved)
        .bind(saga_id)
        .execute(&mut *winner)
        .await
        .unwrap();

    let second = tokio::spawn({
        let (engine, done) = (engine.clone(), outcome(saga_id, &command_id, "DONE"));
        async move { engine.outcome(done).await.unwrap() }
    });
    waits_for_a_lock(fixture.pool()).await;
    winner.commit().await.unwrap();
    assert_eq!(second.await.unwrap(), Delivery::Late);
    assert_eq!(
        fixture.text(saga_id, "command_id").await.unwrap(),
        "another"
    );
}

/// For example by a timer.
#[tokio::test]
async fn outcome_is_applied_to_a_saga_that_changed_while_it_waited() {
    // Without and with a local step.
    for (says, entry, notes) in [
        ("DONE", "STEP_SUCCEEDED", 0),
        ("REFUSED", "STEP_REFUSED", 1),
    ] {
        let fixture = Fixture::new().await;
        let engine = fixture.engine("a");
        let (saga_id, _) = fixture.saved(&engine).await;
        let event = outcome(saga_id, &format!("{saga_id}:book-hotel:forward"), says);
        let mut concurrent = fixture.locks(saga_id).await;
        let resume = async {
            waits_for_a_lock(fixture.pool()).await;
            let resume = sqlx::query("UPDATE sagas SET epoch = 7, version = version + 1");
            resume.execute(&mut *concurrent).await.unwrap();
            concurrent.commit().await.unwrap();
        };
        let (delivery, ()) = tokio::join!(engine.outcome(event), resume);
        assert_eq!(delivery.unwrap(), Delivery::Applied);
        assert_eq!(fixture.text(saga_id, "epoch").await.unwrap(), "7");
        assert_eq!(fixture.text(saga_id, "version").await.unwrap(), "3");
        let log = fixture.log(saga_id).await;
        assert_eq!(log.iter().filter(|it| *it == entry).count(), 1, "{log:?}");
        assert_eq!(fixture.notes().await.len(), notes);
    }
}

/// The lock order of all instances: the concurrent transaction may need the saga next.
#[tokio::test]
async fn outcome_that_waits_for_its_inbox_row_has_not_locked_its_saga() {
    // An outcome that is applied, and one that is late.
    for step in ["book-hotel", "rent-car"] {
        let fixture = Fixture::new().await;
        let engine = fixture.engine("a");
        let (saga_id, _) = fixture.saved(&engine).await;
        let done = outcome(saga_id, &format!("{saga_id}:{step}:forward"), "DONE");
        let mut concurrent = fixture.pool().begin().await.unwrap();
        record(&mut concurrent, "saga", done.event_id)
            .await
            .unwrap();
        let lock = async {
            waits_for_a_lock(fixture.pool()).await;
            let lock = sqlx::query("SELECT FROM sagas FOR UPDATE NOWAIT");
            lock.execute(&mut *concurrent).await.unwrap();
            concurrent.commit().await.unwrap();
        };
        let (delivery, ()) = tokio::join!(engine.outcome(done), lock);
        assert_eq!(delivery.unwrap(), Delivery::Duplicate);
        assert_eq!(fixture.text(saga_id, "version").await.unwrap(), "1");
    }
}

#[tokio::test]
async fn event_that_names_two_sagas_in_one_batch_counts_once() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let (event_id, mut both) = (uuid::Uuid::now_v7(), Vec::new());
    for _ in 0..2 {
        let (saga_id, _) = fixture.saved(&engine).await;
        let mut done = outcome(saga_id, &format!("{saga_id}:book-hotel:forward"), "DONE");
        done.event_id = event_id;
        both.push(engine.outcome(done));
    }
    let delivered: Vec<_> = join_all(both).await.into_iter().flatten().collect();
    assert_eq!(delivered, [Delivery::Applied, Delivery::Duplicate]);
}

#[tokio::test]
async fn outcome_of_another_command_is_logged_and_ignored() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let (saga_id, _) = fixture.saved(&engine).await;
    let version = fixture.text(saga_id, "version").await;
    let other = outcome(saga_id, &format!("{saga_id}:rent-car:forward"), "DONE");
    assert_eq!(engine.outcome(other.clone()).await.unwrap(), Delivery::Late);
    assert_eq!(engine.outcome(other).await.unwrap(), Delivery::Duplicate);
    assert_eq!(fixture.text(saga_id, "version").await, version);
    assert_eq!(fixture.log(saga_id).await.last().unwrap(), "LATE_OUTCOME");
}

/// As after a restore from a backup: the participants are ahead of the saga.
#[tokio::test]
async fn early_outcome_is_applied_once_its_command_is_sent() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let (saga_id, _) = fixture.saved(&engine).await;
    let done = |step| outcome(saga_id, &format!("{saga_id}:{step}:forward"), "DONE");
    let ticket = done("buy-ticket");
    assert_eq!(
        engine.outcome(ticket.clone()).await.unwrap(),
        Delivery::Early
    );
    let hotel = engine.outcome(done("book-hotel")).await.unwrap();
    assert_eq!(hotel, Delivery::Applied);
    assert_eq!(engine.outcome(ticket).await.unwrap(), Delivery::Applied);
}

#[tokio::test]
async fn unknown_saga_or_unreadable_outcome_leaves_no_inbox_row() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let unknown = outcome(uuid::Uuid::now_v7(), "x", "DONE");
    assert_eq!(
        engine.outcome(unknown).await.unwrap(),
        Delivery::UnknownSaga
    );
    let (saga_id, _) = fixture.saved(&engine).await;
    let unreadable = engine.outcome(outcome(saga_id, "x", "?")).await;
    assert!(matches!(unreadable, Err(Error::Unreadable { .. })));
    let rows: i64 = sqlx::query_scalar("SELECT count(*) FROM inbox_messages")
        .fetch_one(fixture.pool())
        .await
        .unwrap();
    assert_eq!(rows, 0);
}

#[tokio::test]
async fn subject_can_have_only_one_live_saga() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let (first, second) = (trip(), trip());
    let data = || Data {
        to: "Genoa".to_owned(),
    };
    let mut held = fixture.pool().begin().await.unwrap();
    let _ = engine
        .start(&mut held, first.clone(), data())
        .await
        .unwrap();

    let concurrent = tokio::spawn({
        let (engine, pool) = (engine.clone(), fixture.pool().clone());
        let saga = tercet_saga_postgres::SagaRef {
            subject_id: first.subject_id,
            ..second
        };
        async move {
            let mut tx = pool.begin().await.unwrap();
            let started = engine.start(&mut tx, saga, data()).await;
            started.map(|_| ())
        }
    });
    waits_for_a_lock(fixture.pool()).await;
    held.commit().await.unwrap();
    assert!(matches!(
        concurrent.await.unwrap(),
        Err(Error::SubjectBusy { .. })
    ));
}

/// For example a redriven dead letter, or a consumer that reads the topic from its beginning. The inbox no
/// longer has the message, but the saga's outstanding command is another one.
#[tokio::test]
async fn outcome_repeated_after_an_inbox_purge_is_late() {
    let fixture = Fixture::new().await;
    let engine = fixture.engine("a");
    let (saga_id, _) = fixture.saved(&engine).await;
    let mut delivered = Vec::new();
    for says in ["DONE", "REFUSED", "DONE"] {
        let command_id = fixture.text(saga_id, "command_id").await.unwrap();
        let event = outcome(saga_id, &command_id, says);
        assert_eq!(
            engine.outcome(event.clone()).await.unwrap(),
            Delivery::Applied
        );
        delivered.push(event);
        sqlx::query("DELETE FROM inbox_messages")
            .execute(fixture.pool())
            .await
            .unwrap();
        for event in delivered.clone() {
            assert_eq!(engine.outcome(event.clone()).await.unwrap(), Delivery::Late);
            assert_eq!(engine.outcome(event).await.unwrap(), Delivery::Duplicate);
        }
    }
    assert_eq!(fixture.status(saga_id).await, "COMPENSATED");
    assert_eq!(fixture.notes().await, ["compensated"]);
}

/// No timer fires after the first, so only the engine's own questions can move the saga on.
#[tokio::test]
async fn after_a_missed_event_outcomes_are_asked_for_at_once() {
    let mut fixture = Fixture::new().await;
    for (step, acks) in [("book-hotel", 1), ("buy-ticket", 1), ("send-ticket", 3)] {
        let answers = (0..acks).map(|_| Answer::Accepted);
        for answer in answers.chain([Answer::Decided("DONE")]) {
            fixture.participants.script_answer(step, Forward, answer);
        }
    }
    let engine = fixture.engine("a");
    let mut settled = engine.settled_subjects();
    let running = run(&engine);
    let saga_id = fixture.started(&engine).await;
    let subject_id = fixture.next_sent().await.command.subject_id;

    fixture.time_passes(saga_id).await;
    engine.fire_due_timers().await.unwrap();
    fixture.becomes(saga_id, "status", "COMPLETED").await;
    running.stop().await;
    let repeats = std::iter::from_fn(|| fixture.sent.try_recv().ok());
    assert_eq!(repeats.count(), 1 + 2 + 4);
    assert_eq!(settled.try_recv(), Ok(subject_id));
    assert!(settled.is_empty());
}

/// A shutdown would wait for all of those repeats.
#[tokio::test]
async fn slow_ack_ends_the_early_repeats() {
    let mut fixture = Fixture::new().await;
    for (step, last) in [
        ("book-hotel", Answer::Decided("DONE")),
        ("buy-ticket", Answer::AcceptedSlowly),
    ] {
        for answer in [Answer::Accepted, last] {
            fixture.participants.script_answer(step, Forward, answer);
        }
    }
    let engine = fixture.engine("a");
    let saga_id = fixture.started(&engine).await;
    engine.drain().await;

    fixture.time_passes(saga_id).await;
    engine.fire_due_timers().await.unwrap();
    engine.drain().await;
    let sent = std::iter::from_fn(|| fixture.sent.try_recv().ok());
    assert_eq!(sent.filter(|it| it.command.step == "buy-ticket").count(), 2);
}

/// A participant may report an error only once.
#[tokio::test]
async fn error_that_answers_an_early_repeat_reaches_the_saga() {
    let mut fixture = Fixture::new().await;
    let undone = Answer::Fails(tercet_saga_postgres::SendError::AlreadyUndone);
    for (step, last) in [
        ("book-hotel", Answer::Decided("DONE")),
        ("buy-ticket", undone),
    ] {
        for answer in [Answer::Accepted, last] {
            fixture.participants.script_answer(step, Forward, answer);
        }
    }
    let engine = fixture.engine("a");
    let running = run(&engine);
    let saga_id = fixture.started(&engine).await;
    fixture.next_sent().await;

    fixture.time_passes(saga_id).await;
    engine.fire_due_timers().await.unwrap();
    fixture.becomes(saga_id, "stuck_reason", "RESTORED").await;
    running.stop().await;
}
