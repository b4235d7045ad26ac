use tercet_payment_model::recovery::PAUSE;
use tercet_testbed::eventually;
use uuid::Uuid;

use super::{
    fixture::{AMOUNT, Fixture, Saga, WITHIN, assert_accepted},
    scene::Scene,
    sim::LATE,
};
use crate::app::{Ack, Error};

#[tokio::test]
async fn charge_is_refunded_once_with_the_payment_id_as_key() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    fixture.assert_refunded_once(saga).await;

    let events = fixture.events(saga).await;
    assert_eq!(events[1].name, "PaymentRefunded");
    assert_eq!(events[1].payload["amountMinor"], AMOUNT.to_string());
    assert_eq!(events[1].payload["changed"], true);
    assert_eq!(events[1].headers["ce_outcome"], "final");
    let command_id = format!("{}:charge-payment:backward", saga.id);
    assert_eq!(events[1].headers["ce_commandid"], command_id);

    let again = app.refund_payment(saga.refund()).await.unwrap();
    assert!(matches!(again, Ack::Decided(kept) if kept.event_id == events[1].event_id));
    let late = app.open_payment(saga.charge("pm_card_visa")).await;
    assert!(matches!(late, Err(Error::AlreadyUndone)));
    assert_eq!(fixture.events(saga).await.len(), 2);
}

#[tokio::test]
async fn undo_before_charge_leaves_a_tombstone() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new();
    saga.send_refund(&app).await;
    fixture.assert_status(saga, "VOIDED").await;
    let events = fixture.events(saga).await;
    assert_eq!(events[0].name, "PaymentVoided");
    assert!(
        events[0].payload.get("changed").is_none(),
        "ProtoJSON omits false"
    );

    let late = app.open_payment(saga.charge("pm_card_visa")).await;
    assert!(matches!(late, Err(Error::AlreadyUndone)));
    let again = app.refund_payment(saga.refund()).await.unwrap();
    assert!(matches!(again, Ack::Decided(kept) if kept.event_id == events[0].event_id));
    fixture.assert_untouched(saga).await;
    assert!(fixture.calls(saga).await.is_empty());
}

#[tokio::test]
async fn undo_of_a_declined_charge_changes_nothing() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new();
    saga.send_charge(&app, "pm_card_chargeDeclined").await;
    fixture.wait_for(saga, "DECLINED").await;
    saga.send_refund(&app).await;
    let events = fixture.events(saga).await;
    assert_eq!(events[1].name, "PaymentVoided");
    assert!(
        events[1].payload.get("changed").is_none(),
        "ProtoJSON omits false"
    );
    fixture.assert_status(saga, "DECLINED").await;
    fixture.assert_untouched(saga).await;
}

#[tokio::test]
async fn undo_cancels_a_charge_that_hangs() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    let saga = Saga::new();
    saga.send_charge(&app, "pm_sim_confirm_held").await;
    fixture.sim.wait_for_call("confirm", saga.payment).await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "VOIDED").await;
    fixture.sim.release(saga.payment).await;
    let account = fixture.account(saga).await;
    account.assert_untouched();
    assert_eq!(account.intents[0]["status"], "canceled");
    let events = fixture.events(saga).await;
    let last = events.last().unwrap();
    assert_eq!(last.name, "PaymentVoided");
    assert_eq!(last.payload["changed"], true);
    // The charge was undone before its outcome, so it has none.
    assert!(events.iter().all(|event| event.name != "PaymentCharged"));
}

#[tokio::test]
async fn undo_of_a_late_capture_leaves_nothing_captured() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    let saga = Saga::new();
    saga.send_charge(&app, "pm_sim_confirm_acts_late").await;
    fixture.sim.wait_for_call("confirm", saga.payment).await;
    saga.send_refund(&app).await;
    let is_refunded = fixture.wait_for_undo(saga).await;
    // The late confirm fails if the cancel was first; otherwise its capture is refunded.
    tokio::time::sleep(LATE).await;
    if is_refunded {
        fixture.assert_refunded_once(saga).await;
    } else {
        fixture.assert_untouched(saga).await;
    }
}

#[tokio::test]
async fn undo_that_finds_a_capture_refunds_in_the_same_run() {
    let fixture = Fixture::new().await;
    let (impatient, instance) = (
        fixture.instance_with_short_timeout("impatient"),
        fixture.instance("a"),
    );
    let saga = Saga::new();
    saga.send_charge(&instance.app, "pm_sim_confirm_acts_then_times_out")
        .await;
    fixture.make_due(saga).await;
    assert_eq!(impatient.worker.advance_due().await.unwrap(), 1);
    fixture.assert_status(saga, "OUTCOME_UNKNOWN").await;

    saga.send_refund(&instance.app).await;
    assert_eq!(instance.worker.advance_due().await.unwrap(), 1);
    fixture.assert_status(saga, "REFUNDED").await;
    let names = fixture.event_names(saga).await;
    assert_eq!(names, ["PaymentCharged", "PaymentRefunded"]);
    fixture.assert_refunded_once(saga).await;
}

#[tokio::test]
async fn failed_refund_is_repeated_with_the_next_key() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_fails_once")
        .await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    assert_eq!(account.refunds[0]["status"], "failed");
    assert_eq!(
        account.refunds[0]["idempotency_key"],
        saga.payment.to_string()
    );
    account.assert_refunded_once(saga.payment, &format!("{}:r1", saga.payment));
    let names = fixture.event_names(saga).await;
    assert_eq!(
        names,
        ["PaymentCharged", "RefundDelayed", "PaymentRefunded"]
    );
}

#[tokio::test]
async fn refund_with_a_lost_answer_is_searched_before_a_retry() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_acts_then_times_out")
        .await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    account.assert_refunded_once(saga.payment, &saga.payment.to_string());
    assert_eq!(account.intents[0]["refund_calls"], 1);
    let calls = fixture.calls(saga).await;
    assert!(calls.contains(&"REFUND TIMED_OUT".to_owned()), "{calls:?}");
    assert_eq!(calls.last().unwrap(), "LIST_REFUNDS LISTED");
    let events = fixture.events(saga).await;
    assert_eq!(events[1].name, "RefundDelayed");
    assert_eq!(events[1].headers["ce_outcome"], "info");
    assert_eq!(events[1].payload["reason"], "GATEWAY_UNAVAILABLE");
}

#[tokio::test]
async fn pending_refund_is_polled() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_pending")
        .await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    account.assert_refunded_once(saga.payment, &saga.payment.to_string());
    assert_eq!(account.refunds.len(), 1);
}

/// A repetition under the same key still returns the first answer, that it is pending.
#[tokio::test]
async fn refund_that_fails_later_is_repeated_with_the_next_key() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_fails_late")
        .await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    assert_eq!(account.refunds[0]["status"], "failed");
    account.assert_refunded_once(saga.payment, &format!("{}:r1", saga.payment));
}

#[tokio::test]
async fn refused_refund_is_reported_once_and_retried() {
    let fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let saga = Saga::new();
    saga.send_charge(&instance.app, "pm_sim_refund_refused")
        .await;
    fixture.advance(&instance, saga).await;
    saga.send_refund(&instance.app).await;
    for _ in 0..4 {
        fixture.advance(&instance, saga).await;
    }
    fixture.assert_status(saga, "REFUNDING").await;
    let events = fixture.events(saga).await;
    let names: Vec<_> = events.iter().map(|event| event.name.as_str()).collect();
    assert_eq!(names, ["PaymentCharged", "RefundRefused"]);
    assert_eq!(events[1].headers["ce_outcome"], "info");
    assert_eq!(events[1].payload["reason"], "CHARGE_DISPUTED");
    // The command is still open. Only the first repeat under a new epoch, an operator's retry, ends the backoff.
    let wait =
        "UPDATE payments SET next_attempt_at = now() + interval '1 hour' WHERE payment_id = $1";
    for (epoch, attempts) in [(1, 0), (2, 1), (2, 0)] {
        fixture.execute(wait, saga).await;
        let mut undo = saga.refund();
        undo.command.epoch = epoch;
        let again = instance.app.refund_payment(undo).await;
        assert_eq!(again.unwrap(), Ack::InProgress);
        assert_eq!(instance.worker.advance_due().await.unwrap(), attempts);
    }
}

#[tokio::test]
async fn refund_after_a_reversed_refusal_uses_the_next_key() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_refused")
        .await;
    saga.send_refund(&app).await;
    eventually("it is refused", WITHIN, async || {
        let calls = fixture.calls(saga).await;
        calls.contains(&"REFUND REFUSED".to_owned()).then_some(())
    })
    .await;
    fixture.sim.release(saga.payment).await;
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    let key = account.refunds[0]["idempotency_key"].as_str().unwrap();
    let next = format!("{}:r", saga.payment);
    assert!(
        key.starts_with(&next),
        "the first key has the stored refusal: {key}"
    );
    account.assert_refunded_once(saga.payment, key);
}

#[tokio::test]
async fn charge_refunded_outside_tercet_is_not_refunded_again() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    fixture.sim.refund_manually(saga.payment, AMOUNT).await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    assert_eq!(account.refunds.len(), 1, "{account:?}");
    let outcome = fixture.events(saga).await.pop().unwrap();
    assert_eq!(outcome.name, "PaymentRefunded");
    assert_eq!(outcome.headers["ce_outcome"], "final");
    assert!(outcome.payload.get("changed").is_none(), "{outcome:?}");
}

/// For a cancel, a refusal is final. "Already refunded" is none while that refund is pending.
#[tokio::test]
async fn pending_refund_outside_tercet_is_awaited() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_pending")
        .await;
    fixture.sim.refund_manually(saga.payment, AMOUNT).await;
    assert_accepted(app.refund_payment(saga.cancel()).await);
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    assert_eq!(account.refunds.len(), 1, "{account:?}");
}

#[tokio::test]
async fn undo_by_another_saga_is_rejected() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    let other = Saga {
        id: Uuid::now_v7(),
        ..saga
    };
    // The other saga did not charge, so its undo inserts a tombstone, and that ID exists.
    assert!(app.refund_payment(other.refund()).await.is_err());
    fixture.assert_refunded_once(saga).await;
}

/// The worker checks its claim before the call: the refund waited in its queue until the lease expired,
/// and another worker has made an attempt since.
#[tokio::test]
async fn worker_without_its_claim_does_not_call_the_processor() {
    let mut fixture = Fixture::new().await;
    let (late, other) = (fixture.instance("late"), fixture.instance("other"));
    let saga = Saga::new();
    saga.send_charge(&other.app, "pm_sim_refund_fails_once")
        .await;
    fixture.advance(&other, saga).await;
    fixture.wait_for(saga, "CHARGED").await;

    saga.send_refund(&late.app).await;
    fixture.advance(&other, saga).await;
    fixture.assert_status(saga, "REFUNDING").await;
    let delay =
        "UPDATE payments SET next_attempt_at = now() + interval '1 hour' WHERE payment_id = $1";
    fixture.execute(delay, saga).await;
    let calls = fixture.calls(saga).await;

    // The queue is in order: after the second payment, the worker has handled the first.
    let second = Saga::new();
    second.send_charge(&late.app, "pm_card_visa").await;
    fixture.run(late);
    fixture.wait_for(second, "CHARGED").await;
    fixture.stop().await;
    assert_eq!(fixture.calls(saga).await, calls);
    fixture.assert_status(saga, "REFUNDING").await;
}

#[tokio::test]
async fn paused_payment_is_not_claimed_until_its_command_is_repeated() {
    let scene = Scene::with("pm_card_visa").await;
    let (instance, saga) = (&scene.instance, scene.saga);
    saga.send_refund(&instance.app).await;
    scene.make_due(saga).await;
    let pause = sqlx::query(PAUSE).execute(&scene.service_pool);
    pause.await.unwrap();
    assert_eq!(instance.worker.advance_due().await.unwrap(), 0);

    let again = instance.app.refund_payment(saga.refund()).await;
    assert_eq!(again.unwrap(), Ack::InProgress);
    assert_eq!(instance.worker.advance_due().await.unwrap(), 1);
    scene.assert_refunded_once(saga).await;
}

#[tokio::test]
async fn payment_is_not_claimed_until_a_new_server_is_checked() {
    let scene = Scene::with("pm_card_visa").await;
    let (instance, saga) = (&scene.instance, scene.saga);
    saga.send_refund(&instance.app).await;
    scene.make_due(saga).await;
    for (change, claimed) in [
        ("UPDATE installation_server SET started_at = 'epoch'", 0),
        (
            "UPDATE installation_server SET started_at = pg_postmaster_start_time()",
            1,
        ),
    ] {
        let change = sqlx::query(change).execute(&scene.service_pool);
        change.await.unwrap();
        assert_eq!(instance.worker.advance_due().await.unwrap(), claimed);
    }
    scene.assert_refunded_once(saga).await;
}
