//! Payments that were closed without a capture, and that the processor captured nevertheless.

use super::fixture::{Fixture, Saga};
use crate::{
    app::Error,
    domain::{OperatorAction, Remark},
};

fn action() -> OperatorAction {
    OperatorAction {
        actor: Remark::parse("me").unwrap(),
        reason: Remark::parse("it is in the settlement report").unwrap(),
    }
}

/// The cancelled intent should make this impossible. Settlement reports show when it happens.
#[tokio::test]
async fn late_capture_of_a_closed_payment_is_refunded_once() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    // As if its undo had found no capture.
    for sql in [
        "DELETE FROM ledger_entries WHERE payment_id = $1",
        "UPDATE payments SET status = 'VOIDED', captured_minor = 0 WHERE payment_id = $1",
        "DELETE FROM ledger_entries WHERE payment_id = $1",
    ] {
        fixture.execute(sql, saga).await;
    }
    let reopened = app
        .reopen_closed_payment(saga.payment.into(), action())
        .await
        .unwrap();
    assert!(reopened.is_reopened);
    fixture.wait_for(saga, "REFUNDED").await;
    fixture.assert_refunded_once(saga).await;
    let events = fixture.events(saga).await;
    let names: Vec<_> = events.iter().map(|event| event.name.as_str()).collect();
    assert_eq!(
        names,
        ["PaymentCharged", "PaymentCharged", "PaymentRefunded"]
    );
    let has_command = |at: usize| events[at].headers.get("ce_commandid").is_some();
    assert!(
        has_command(0) && !has_command(1) && !has_command(2),
        "its saga has finished"
    );
    let again = app
        .reopen_closed_payment(saga.payment.into(), action())
        .await;
    assert!(matches!(again, Err(Error::InvalidTransition(_))));
}

#[tokio::test]
async fn reopening_a_settled_payment_charges_nothing() {
    let mut fixture = Fixture::new().await;
    let cancelled = Saga::new();
    let impatient = fixture.instance_with_short_timeout("impatient");
    cancelled
        .send_charge(&impatient.app, "pm_sim_confirm_held")
        .await;
    fixture.advance(&impatient, cancelled).await;
    let app = fixture.run(fixture.instance("a"));
    cancelled.send_refund(&app).await;
    fixture.wait_for(cancelled, "VOIDED").await;
    let declined = Saga::new();
    declined.send_charge(&app, "pm_card_chargeDeclined").await;
    fixture.wait_for(declined, "DECLINED").await;
    // Without a charge, the processor has no intent for this one.
    let tombstone = Saga::new();
    tombstone.send_refund(&app).await;
    for (saga, status) in [
        (declined, "DECLINED"),
        (cancelled, "VOIDED"),
        (tombstone, "VOIDED"),
    ] {
        let events = fixture.events(saga).await.len();
        app.reopen_closed_payment(saga.payment.into(), action())
            .await
            .unwrap();
        fixture.wait_for(saga, status).await;
        fixture.assert_untouched(saga).await;
        assert_eq!(fixture.events(saga).await.len(), events);
    }
}

/// The intent that is stored with the payment is cancelled, too.
#[tokio::test]
async fn charge_missing_in_the_list_is_refunded_by_its_intent() {
    let (fixture, app) = Fixture::running().await;
    let other = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    let saga = Saga::new();
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "VOIDED").await;
    // The list does not show a charge that has another payment's ID.
    let set_intent = "UPDATE payments SET gateway_intent_id =
            (SELECT gateway_intent_id FROM payments WHERE status = 'CHARGED')
          WHERE payment_id = $1";
    fixture.execute(set_intent, saga).await;
    let reopened = app
        .reopen_closed_payment(saga.payment.into(), action())
        .await;
    assert!(reopened.unwrap().is_reopened);
    fixture.wait_for(saga, "REFUNDED").await;
    let account = fixture.account(other).await;
    account.assert_refunded_once(other.payment, &saga.payment.to_string());
}
