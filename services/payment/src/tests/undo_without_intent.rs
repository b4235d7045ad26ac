//! The undo of a charge whose intent is not stored: it needs no call only if no worker can have confirmed one.

use tercet_testbed::eventually;

use super::{
    fixture::{ClosedPort, Fixture, Saga, TIMEOUT, WITHIN},
    gateway::{gateway, new_intent},
};
use crate::gateway::{CardKind, Gateway as _};

const CARD: &str = "pm_card_visa";

/// A charge whose attempts so far have all failed at the create, and were saved. No worker runs.
async fn never_created() -> (Fixture, Saga) {
    let (mut fixture, saga, closed) = (Fixture::new().await, Saga::new(), ClosedPort::reserve());
    let disconnected = fixture.instance_at("a", &closed.url());
    saga.send_charge(&disconnected.app, CARD).await;
    // Its first attempt is in the queue of this instance.
    fixture.run(disconnected);
    eventually("two attempts are saved", WITHIN, async || {
        (fixture.calls(saga).await.len() >= 2).then_some(())
    })
    .await;
    fixture.stop().await;
    (fixture, saga)
}

/// The calls of a worker that saves no result.
async fn capture(fixture: &Fixture, saga: Saga) {
    let (direct, id) = (gateway(&fixture.sim.url(), TIMEOUT), saga.payment.into());
    let intent = direct.create_intent(&new_intent(id)).await.unwrap().id;
    direct
        .confirm_intent(&intent, id, 0, CardKind::OneTime)
        .await
        .unwrap();
}

async fn undo(fixture: &Fixture, saga: Saga) {
    let instance = fixture.instance("b");
    saga.send_refund(&instance.app).await;
    fixture.advance(&instance, saga).await;
}

const CLAIM: &str = "UPDATE payments SET attempts = attempts + 1 WHERE payment_id = $1";

#[tokio::test]
async fn undo_after_failed_creates_makes_no_call() {
    let (fixture, saga) = never_created().await;
    let calls = fixture.calls(saga).await;
    undo(&fixture, saga).await;
    assert_eq!(fixture.event_names(saga).await, ["PaymentVoided"]);
    assert_eq!(fixture.calls(saga).await, calls);
    assert!(fixture.account(saga).await.intents.is_empty());
}

#[tokio::test]
async fn undo_refunds_the_capture_of_a_worker_that_crashed() {
    let (fixture, saga) = never_created().await;
    fixture.execute(CLAIM, saga).await;
    capture(&fixture, saga).await;
    undo(&fixture, saga).await;
    fixture.assert_status(saga, "REFUNDED").await;
    fixture.assert_refunded_once(saga).await;
}

#[tokio::test]
async fn undo_prevents_the_capture_of_a_slow_worker() {
    let (fixture, saga) = never_created().await;
    fixture.execute(CLAIM, saga).await;
    undo(&fixture, saga).await;
    fixture.assert_status(saga, "VOIDED").await;
    capture(&fixture, saga).await;
    fixture.assert_untouched(saga).await;
}

/// A worker that has lost its lease saves its calls, but not the ID of its intent.
#[tokio::test]
async fn undo_refunds_the_capture_of_a_worker_without_its_lease() {
    let (fixture, saga) = never_created().await;
    capture(&fixture, saga).await;
    let log = "INSERT INTO gateway_attempts (payment_id, operation, result, attempt)
               VALUES ($1, 'CONFIRM', 'TIMED_OUT', 1)";
    fixture.execute(log, saga).await;
    undo(&fixture, saga).await;
    fixture.assert_refunded_once(saga).await;
}

/// A database that was restored may have lost a capture.
#[tokio::test]
async fn undo_calls_the_processor_after_a_restart_of_the_database() {
    let (fixture, saga) = never_created().await;
    let calls = fixture.calls(saga).await.len();
    let before_start =
        "UPDATE payments SET created_at = pg_postmaster_start_time() - interval '1 second'
                         WHERE payment_id = $1";
    fixture.execute(before_start, saga).await;
    undo(&fixture, saga).await;
    assert!(fixture.calls(saga).await.len() > calls);
}

/// While its calls are paced, a worker gives the first claim back without an attempt.
#[tokio::test]
async fn undo_before_the_first_attempt_makes_no_call() {
    let (fixture, saga) = (Fixture::new().await, Saga::new());
    saga.send_charge(&fixture.instance("a").app, CARD).await;
    let release = "UPDATE payments SET attempts = 0, lease_owner = NULL WHERE payment_id = $1";
    fixture.execute(release, saga).await;
    undo(&fixture, saga).await;
    fixture.assert_status(saga, "VOIDED").await;
    assert!(fixture.calls(saga).await.is_empty());
}
