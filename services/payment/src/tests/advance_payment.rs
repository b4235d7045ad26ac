//! Workers with missing answers, concurrent workers, and workers that died.

use std::time::{Duration, Instant};

use super::fixture::{ClosedPort, Fixture, Saga};
use crate::store::payments::{Lease, claim_due};

#[tokio::test]
async fn charge_with_a_lost_answer_is_captured_once() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    let saga = Saga::new();
    saga.send_charge(&app, "pm_sim_confirm_acts_then_times_out")
        .await;
    fixture.wait_for(saga, "CHARGED").await;
    let account = fixture.account(saga).await;
    account.assert_charged_once(saga.payment);
    assert_eq!(
        account.intents[0]["confirm_calls"], 1,
        "the stored answer was used"
    );
    assert_eq!(fixture.event_names(saga).await, ["PaymentCharged"]);
    let calls = fixture.calls(saga).await;
    assert!(calls.contains(&"CONFIRM TIMED_OUT".to_owned()), "{calls:?}");
    assert!(calls.last().unwrap().ends_with(" SUCCEEDED"), "{calls:?}");
}

#[tokio::test]
async fn charge_that_timed_out_before_its_effect_is_repeated() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    for card in ["pm_sim_confirm_times_out", "pm_sim_confirm_acts_late"] {
        let saga = Saga::new();
        saga.send_charge(&app, card).await;
        fixture.wait_for(saga, "CHARGED").await;
        fixture.assert_charged_once(saga).await;
    }
}

#[tokio::test]
async fn outage_of_the_processor_delays_the_payment() {
    let mut fixture = Fixture::new().await;
    let closed = ClosedPort::reserve();
    let disconnected = fixture.instance_at("a", &closed.url());
    let saga = Saga::new();
    saga.send_charge(&disconnected.app, "pm_card_visa").await;
    fixture.advance(&disconnected, saga).await;
    fixture.assert_status(saga, "OUTCOME_UNKNOWN").await;
    assert_eq!(fixture.calls(saga).await, ["CREATE_INTENT NO_ANSWER"]);

    // An outage is reported to a waiting undo once, not with each attempt.
    saga.send_refund(&disconnected.app).await;
    for _ in 0..5 {
        fixture.advance(&disconnected, saga).await;
    }
    assert_eq!(fixture.event_names(saga).await, ["RefundDelayed"]);

    let _app = fixture.run(fixture.instance("b"));
    fixture.wait_for(saga, "VOIDED").await;
    let names = fixture.event_names(saga).await;
    assert_eq!(names, ["RefundDelayed", "PaymentVoided"]);
    fixture.assert_untouched(saga).await;
}

#[tokio::test]
async fn payment_of_a_dead_worker_is_claimed_after_its_lease() {
    let mut fixture = Fixture::new().await;
    let dead = fixture.instance("dead");
    let saga = Saga::new();
    saga.send_charge(&dead.app, "pm_card_visa").await;
    drop(dead);

    let other = fixture.instance("other");
    let claimed = other.worker.advance_due().await.unwrap();
    assert_eq!(claimed, 0, "the lease still holds");
    let expire_lease = "UPDATE payments SET lease_until = lease_until - interval '1 hour'
                         WHERE payment_id = $1";
    fixture.execute(expire_lease, saga).await;
    let _app = fixture.run(other);
    fixture.wait_for(saga, "CHARGED").await;
    fixture.assert_charged_once(saga).await;
}

#[tokio::test]
async fn takeovers_of_a_lost_lease_back_off() {
    let fixture = Fixture::new().await;
    let saga = Saga::new();
    saga.send_charge(&fixture.instance("slow").app, "pm_card_visa")
        .await;
    let lease = Lease {
        owner: "slow too".to_owned(),
        length: Duration::from_mins(1),
    };
    let mut conn = fixture.service_pool.acquire().await.unwrap();
    let mut claims = 0;
    for _ in 0..16 {
        let pass_one_lease = "UPDATE payments
            SET lease_until = least(lease_until - interval '1 minute', now()), next_attempt_at = next_attempt_at - interval '1 minute'
          WHERE payment_id = $1";
        fixture.execute(pass_one_lease, saga).await;
        claims += claim_due(&mut conn, &lease, None, 1).await.unwrap().len();
    }
    assert_eq!(claims, 6, "after 1, 2, 4, 7, 11 and 16 leases");
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn lease_is_renewed_while_the_processor_works() {
    const LEASE: Duration = Duration::from_secs(8);
    let mut fixture = Fixture::new().await;
    fixture.lease = LEASE;
    let app = fixture.run(fixture.instance("a"));
    let other = fixture.instance("b");
    let saga = Saga::new();
    saga.send_charge(&app, "pm_sim_confirm_held").await;
    let started = Instant::now();
    while started.elapsed() < LEASE * 3 / 2 {
        assert_eq!(
            other.worker.advance_due().await.unwrap(),
            0,
            "another worker claimed it"
        );
        tokio::time::sleep(LEASE / 8).await;
    }
    fixture.assert_status(saga, "CHARGING").await;
    fixture.sim.release(saga.payment).await;
    fixture.wait_for(saga, "CHARGED").await;
    let account = fixture.account(saga).await;
    assert_eq!(account.intents[0]["confirm_calls"], 1);
}

#[tokio::test]
async fn refund_that_was_not_saved_is_found_and_not_repeated() {
    let fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let saga = Saga::new();
    saga.send_charge(&instance.app, "pm_card_visa").await;
    fixture.advance(&instance, saga).await;
    saga.send_refund(&instance.app).await;
    fixture.advance(&instance, saga).await;
    fixture.assert_status(saga, "REFUNDED").await;

    restore_unsaved_refund(&fixture, saga).await;
    instance.worker.advance_due().await.unwrap();
    fixture.assert_status(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    account.assert_refunded_once(saga.payment, &saga.payment.to_string());
    assert_eq!(
        account.intents[0]["refund_calls"], 1,
        "it was found in the processor's list"
    );
}

/// The rows of a worker that died between the processor's answer and its own transaction.
async fn restore_unsaved_refund(fixture: &Fixture, saga: Saga) {
    let mut tx = fixture.database.pool().begin().await.unwrap();
    for sql in [
        // The next statement inserts the entries of the charge again.
        "DELETE FROM ledger_entries WHERE payment_id = $1",
        "UPDATE payments SET status = 'REFUNDING', refunded_minor = 0, version = 1, attempts = 1,
                next_attempt_at = now(), lease_until = '-infinity' WHERE payment_id = $1",
        "UPDATE refunds SET status = 'OPEN' WHERE payment_id = $1",
        "UPDATE command_guards SET outcome = NULL WHERE direction = 'BACKWARD' AND $1 IS NOT NULL",
        "DELETE FROM outbox_pending WHERE aggregate_id = $1::text AND aggregate_version = 2",
        "DELETE FROM outbox_events WHERE aggregate_id = $1::text AND aggregate_version = 2",
    ] {
        sqlx::query(sql)
            .bind(saga.payment)
            .execute(&mut *tx)
            .await
            .unwrap();
    }
    tx.commit().await.unwrap();
}

#[tokio::test]
async fn two_workers_refund_and_publish_once() {
    let fixture = Fixture::new().await;
    let (first, second) = (
        fixture.instance_with_short_timeout("a"),
        fixture.instance("b"),
    );
    let saga = Saga::new();
    saga.send_charge(&second.app, "pm_sim_refund_acts_then_times_out")
        .await;
    fixture.advance(&second, saga).await;
    saga.send_refund(&first.app).await;

    fixture.make_due(saga).await;
    let takeover = async {
        // The first worker loses its lease while it waits for the processor.
        fixture.sim.wait_for_call("refund", saga.payment).await;
        fixture.make_due(saga).await;
        second.worker.advance_due().await
    };
    let (one, two) = tokio::join!(first.worker.advance_due(), takeover);
    assert_eq!((one.unwrap(), two.unwrap()), (1, 1));
    fixture.assert_status(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    account.assert_refunded_once(saga.payment, &saga.payment.to_string());
    assert_eq!(account.refunds.len(), 1);
    let names = fixture.event_names(saga).await;
    let published = names.iter().filter(|name| *name == "PaymentRefunded");
    assert_eq!(published.count(), 1, "{names:?}");
}

#[tokio::test]
async fn refunded_payment_is_not_refunded_by_a_stale_worker() {
    let mut fixture = Fixture::new().await;
    let (first, stale) = (fixture.instance("first"), fixture.instance("stale"));
    let saga = Saga::new();
    saga.send_charge(&first.app, "pm_card_visa").await;
    fixture.advance(&first, saga).await;
    // In the queue of `stale`, whose worker does not run yet. Another worker takes over.
    saga.send_refund(&stale.app).await;
    fixture.advance(&fixture.instance("b"), saga).await;
    fixture.assert_status(saga, "REFUNDED").await;
    let before = fixture.account(saga).await;
    let calls = fixture.calls(saga).await;

    let app = fixture.run(stale);
    // The queue is in order: after a newer payment, the stale worker has handled the old one.
    let newer = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    let after = fixture.account(saga).await;
    assert_eq!(
        before.intents[0]["refund_calls"],
        after.intents[0]["refund_calls"]
    );
    assert_eq!(fixture.calls(saga).await, calls);
    fixture.assert_charged_once(newer).await;
}

#[tokio::test]
async fn unreadable_payment_does_not_block_the_others() {
    let fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let (unreadable, other) = (Saga::new(), Saga::new());
    for saga in [unreadable, other] {
        saga.send_charge(&instance.app, "pm_card_visa").await;
        fixture.make_due(saga).await;
    }
    let damage = "UPDATE payments SET currency = '???' WHERE payment_id = $1";
    fixture.execute(damage, unreadable).await;
    assert_eq!(instance.worker.advance_due().await.unwrap(), 1);
    fixture.assert_status(other, "CHARGED").await;
    fixture.assert_status(unreadable, "CHARGING").await;
}

#[tokio::test]
async fn old_refund_key_is_replaced_after_reading_the_list() {
    let fixture = Fixture::new().await;
    let instance = fixture.instance("a");
    let closed = ClosedPort::reserve();
    let disconnected = fixture.instance_at("disconnected", &closed.url());
    let saga = Saga::new();
    saga.send_charge(&instance.app, "pm_card_visa").await;
    fixture.advance(&instance, saga).await;
    saga.send_refund(&disconnected.app).await;
    fixture.advance(&disconnected, saga).await;

    let sql = "UPDATE refunds SET key_since = now() - interval '23 hours 1 minute'
                WHERE payment_id = $1";
    fixture.execute(sql, saga).await;
    fixture.advance(&instance, saga).await;
    fixture.assert_status(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    account.assert_refunded_once(saga.payment, &format!("{}:r1", saga.payment));
}
