//! Concurrent commands: the second one waits for the first, and then sees its effect.

use std::time::Duration;

use sqlx::{Postgres, Transaction};
use tercet_command_guard::{admit_backward, admit_forward};
use tercet_testbed::eventually;

use super::fixture::{Fixture, Saga, WITHIN, assert_accepted};
use crate::app::{Ack, App, Error};

async fn session_waits_for_a_lock(fixture: &Fixture) {
    eventually("a session waits for a lock", WITHIN, async || {
        let waiting: i64 = sqlx::query_scalar(
            "SELECT count(*) FROM pg_stat_activity
              WHERE datname = current_database() AND wait_event_type = 'Lock'",
        )
        .fetch_one(fixture.database.pool())
        .await
        .unwrap();
        (waiting > 0).then_some(())
    })
    .await;
}

/// Charges while `tx` holds the command's guard, and commits it once the charge waits.
async fn charge_during(
    fixture: &Fixture,
    app: &App,
    saga: Saga,
    tx: Transaction<'_, Postgres>,
) -> Result<Ack, Error> {
    let charge = app.open_payment(saga.charge("pm_card_visa"));
    let (reply, ()) = tokio::join!(charge, async {
        session_waits_for_a_lock(fixture).await;
        tx.commit().await.unwrap();
    });
    assert_eq!(fixture.status(saga).await, None);
    reply
}

#[tokio::test]
async fn charge_that_waited_for_its_duplicate_is_in_progress() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new();
    let mut tx = fixture.database.pool().begin().await.unwrap();
    let duplicate = saga.key("forward", 1);
    admit_forward(&mut tx, &duplicate).await.unwrap();
    let reply = charge_during(&fixture, &app, saga, tx).await;
    assert!(matches!(reply, Ok(Ack::InProgress)), "{reply:?}");
}

#[tokio::test]
async fn charge_that_waited_for_its_undo_is_rejected() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new();
    let mut tx = fixture.database.pool().begin().await.unwrap();
    let undo = saga.key("backward", 1);
    admit_backward(&mut tx, &undo).await.unwrap();
    let reply = charge_during(&fixture, &app, saga, tx).await;
    assert!(matches!(reply, Err(Error::AlreadyUndone)), "{reply:?}");
}

/// The undo has the guard when the charge succeeds, and writes itself to the payment while the result waits. The
/// result must not lock the payment before it has the guard: that would be a deadlock.
#[tokio::test]
async fn result_that_waited_for_an_undo_is_refunded() {
    let mut fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let saga = Saga::new();
    saga.send_charge(&instance.app, "pm_card_visa").await;
    let mut tx = fixture.database.pool().begin().await.unwrap();
    let undo = saga.key("backward", 1);
    admit_backward(&mut tx, &undo).await.unwrap();
    fixture.run(instance);
    session_waits_for_a_lock(&fixture).await;
    sqlx::query(
        "UPDATE payments SET refund_saga_id = $2, refund_step = $3, refund_command_id = $4
          WHERE payment_id = (SELECT payment_id FROM payments WHERE payment_id = $1
                                 FOR UPDATE NOWAIT)",
    )
    .bind(saga.payment)
    .bind(undo.saga_id)
    .bind(&undo.step)
    .bind(&undo.command_id)
    .execute(&mut *tx)
    .await
    .unwrap();
    tx.commit().await.unwrap();
    fixture.wait_for(saga, "REFUNDED").await;
    fixture.assert_refunded_once(saga).await;
    let names = fixture.event_names(saga).await;
    assert_eq!(names, ["PaymentCharged", "PaymentRefunded"]);
}

#[tokio::test]
async fn concurrent_charge_and_undo_leave_nothing_captured() {
    let (fixture, app) = Fixture::running().await;
    for _ in 0..20 {
        let saga = Saga::new();
        let charge = app.open_payment(saga.charge("pm_card_visa"));
        let (charged, undone) = tokio::join!(charge, app.refund_payment(saga.refund()));
        assert_accepted(undone);
        if fixture.wait_for_undo(saga).await {
            assert!(charged.is_ok(), "the charge was first");
            fixture.assert_refunded_once(saga).await;
        } else {
            fixture.assert_untouched(saga).await;
        }
        let again = app.refund_payment(saga.refund()).await;
        assert!(matches!(again, Ok(Ack::Decided(_))));
    }
}

#[tokio::test]
async fn stale_epoch_is_rejected() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new();
    let mut charge = saga.charge("pm_card_visa");
    charge.command.epoch = 3;
    assert_accepted(app.open_payment(charge).await);
    fixture.wait_for(saga, "CHARGED").await;
    let stale = app.refund_payment(saga.refund()).await;
    assert!(matches!(stale, Err(Error::StaleEpoch { highest: 3 })));
    let stale = app.open_payment(saga.charge("pm_card_visa")).await;
    assert!(matches!(stale, Err(Error::StaleEpoch { highest: 3 })));
    // The stale undo was rolled back, so the right one is still accepted.
    let undone: bool = sqlx::query_scalar("SELECT undone FROM command_guards WHERE saga_id = $1")
        .bind(saga.id)
        .fetch_one(fixture.database.pool())
        .await
        .unwrap();
    assert!(!undone);
}

#[tokio::test]
async fn dropped_call_leaves_no_open_transaction() {
    let (fixture, app) = Fixture::running().await;
    for micros in (0..3_000).step_by(150) {
        let saga = Saga::new();
        let call = app.open_payment(saga.charge("pm_card_visa"));
        let dropped = tokio::time::timeout(Duration::from_micros(micros), call).await;
        drop(dropped);
        // The duplicate agrees with the effect of the first call.
        let duplicate = app.open_payment(saga.charge("pm_card_visa")).await;
        assert!(duplicate.is_ok(), "{duplicate:?}");
        fixture.wait_for(saga, "CHARGED").await;
    }
    // The worker has short transactions of its own.
    eventually("no transaction is left open", WITHIN, async || {
        let open: i64 = sqlx::query_scalar(
            "SELECT count(*) FROM pg_stat_activity
              WHERE datname = current_database() AND state LIKE 'idle in transaction%'",
        )
        .fetch_one(fixture.database.pool())
        .await
        .unwrap();
        (open == 0).then_some(())
    })
    .await;
}
