//! Refunds for the cancellation of a confirmed order: the remainder is refunded, unless the processor
//! refuses. Another cancellation may try again.

use tercet_payment_model::recovery::is_saga_refund_id;
use tercet_testbed::eventually;
use uuid::Uuid;

use super::{
    fixture::{AMOUNT, Fixture, Saga, WITHIN, assert_accepted},
    refund_part::partial_refund,
};
use crate::app::{Ack, Error};

#[tokio::test]
async fn cancel_refunds_everything_and_replies_to_its_saga() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    let cancel = saga.cancel();
    assert_accepted(app.refund_payment(cancel.clone()).await);
    fixture.wait_for(saga, "REFUNDED").await;
    fixture.assert_refunded_once(saga).await;
    // After a restore, only its id tells it from an operator's refund.
    let id = sqlx::query_scalar("SELECT refund_id FROM refunds WHERE payment_id = $1");
    let id = id.bind(saga.payment).fetch_one(&fixture.service_pool).await;
    assert!(is_saga_refund_id(id.unwrap()));

    let last = fixture.events(saga).await.pop().unwrap();
    assert_eq!(last.name, "PaymentRefunded");
    assert_eq!(last.headers["ce_commandid"], cancel.command.command_id);
    assert_eq!(last.headers["ce_outcome"], "final");
    let again = app.refund_payment(cancel).await.unwrap();
    assert!(matches!(again, Ack::Decided(kept) if kept.event_id == last.event_id));

    // Another saga gets an outcome, too: nothing changed.
    assert_accepted(app.refund_payment(saga.cancel()).await);
    let last = fixture.events(saga).await.pop().unwrap();
    assert_eq!(last.name, "PaymentRefunded");
    assert!(
        last.payload.get("changed").is_none(),
        "ProtoJSON omits false"
    );
    assert_eq!(fixture.account(saga).await.refunds.len(), 1);
}

#[tokio::test]
async fn refused_cancel_is_final_and_the_next_one_uses_a_new_key() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_refused")
        .await;
    for refusals in 1..=2 {
        let cancel = saga.cancel();
        assert_accepted(app.refund_payment(cancel.clone()).await);
        let outcome = eventually("it is refused", WITHIN, async || {
            match app.refund_payment(cancel.clone()).await.unwrap() {
                Ack::Decided(outcome) => Some(outcome),
                _ => None,
            }
        })
        .await;
        let events = fixture.events(saga).await;
        assert_eq!(
            events.len(),
            1 + refusals,
            "the charge, and one outcome each"
        );
        let last = events.last().unwrap();
        assert_eq!(last.name, "RefundRefused");
        assert_eq!(last.event_id, outcome.event_id);
        assert_eq!(last.payload["reason"], "CHARGE_DISPUTED");
        assert_eq!(last.headers["ce_outcome"], "final");
        assert_eq!(last.headers["ce_commandid"], cancel.command.command_id);
        fixture.assert_status(saga, "CHARGED").await;
    }
    fixture.sim.release(saga.payment).await;
    assert_accepted(app.refund_payment(saga.cancel()).await);
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(saga).await;
    account.assert_refunded_once(saga.payment, &format!("{}:r2", saga.payment));
}

#[tokio::test]
async fn cancel_refunds_only_what_an_operator_has_not() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    for is_part_finished in [true, false] {
        let saga = Saga::new()
            .charged(&fixture, &app, "pm_sim_refund_acts_then_times_out")
            .await;
        app.refund_part(partial_refund(saga, 680)).await.unwrap();
        if is_part_finished {
            fixture.wait_for(saga, "CHARGED").await;
        }
        let cancel = saga.cancel();
        assert_accepted(app.refund_payment(cancel.clone()).await);
        fixture.wait_for(saga, "REFUNDED").await;
        let account = fixture.account(saga).await;
        assert_eq!(account.refunded_amounts(), [680, AMOUNT - 680]);
        let last = fixture.events(saga).await.pop().unwrap();
        assert_eq!(last.payload["amountMinor"], (AMOUNT - 680).to_string());
        assert_eq!(last.headers["ce_commandid"], cancel.command.command_id);
    }
}

#[tokio::test]
async fn cancel_with_the_payment_of_another_order_is_rejected() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    let other = Saga {
        order: Uuid::now_v7(),
        ..saga
    };
    let rejected = app.refund_payment(other.cancel()).await;
    assert!(
        matches!(rejected, Err(Error::PaymentNotFound(_))),
        "{rejected:?}"
    );
    fixture.assert_status(saga, "CHARGED").await;
}

/// A worker that saves a result locks the payment and then needs the guard. A duplicate that locked the
/// guard and waited for the payment would be a deadlock.
#[tokio::test]
async fn duplicate_does_not_wait_for_a_locked_payment() {
    let fixture = Fixture::new().await;
    let (charging, refunding) = (fixture.instance("a"), fixture.instance("b"));
    let saga = Saga::new();
    saga.send_charge(&charging.app, "pm_card_visa").await;
    fixture.advance(&charging, saga).await;
    let mut cancel = saga.cancel();
    assert_accepted(refunding.app.refund_payment(cancel.clone()).await);

    let mut worker = fixture.database.pool().begin().await.unwrap();
    sqlx::query("SELECT FROM payments WHERE payment_id = $1 FOR UPDATE")
        .bind(saga.payment)
        .execute(&mut *worker)
        .await
        .unwrap();
    // With a new epoch, the duplicate updates the guard, too.
    cancel.command.epoch = 2;
    // If it waited, it would fail by the lock timeout.
    let duplicate = refunding.app.refund_payment(cancel).await;
    assert_eq!(duplicate.unwrap(), Ack::InProgress);
    worker.rollback().await.unwrap();
}
