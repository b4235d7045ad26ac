//! Refunds by operators: never more than was captured, and an undo refunds the remainder.

use tercet_testbed::eventually;
use uuid::Uuid;

use super::fixture::{AMOUNT, Fixture, Saga, WITHIN, eur};
use crate::{
    app::{App, Error, RefundPart},
    domain::{OperatorAction, RefundId, RefundRejected, Remark},
    store::refunds::{PartialRefund, PartialRefundState as State},
};

pub(crate) fn partial_refund(saga: Saga, minor: i64) -> RefundPart {
    RefundPart {
        is_beyond_debt: false,
        id: RefundId::new(),
        payment_id: saga.payment.into(),
        amount: eur(minor),
        action: OperatorAction {
            actor: Remark::parse("me").unwrap(),
            reason: Remark::parse("a broken cup").unwrap(),
        },
    }
}

/// Repeats the request until the refund is closed: a repetition returns its current state.
pub(crate) async fn wait_for_result(app: &App, request: &RefundPart) -> State {
    eventually("the refund is closed", WITHIN, async || {
        let PartialRefund { state, .. } = app.refund_part(request.clone()).await.unwrap();
        (state != State::Open).then_some(state)
    })
    .await
}

#[tokio::test]
async fn partial_refund_is_logged_and_has_its_own_key() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    let cup = partial_refund(saga, 680);
    let part = app.refund_part(cup.clone()).await.unwrap();
    assert_eq!(part.state, State::Open);
    assert_eq!(wait_for_result(&app, &cup).await, State::Succeeded);
    fixture.wait_for(saga, "CHARGED").await;

    let account = fixture.account(saga).await;
    assert_eq!(account.refunds.len(), 1);
    let key = format!("refund:{}", cup.id);
    assert_eq!(account.refunds[0]["idempotency_key"], *key);
    assert_eq!(account.refunds[0]["amount"], 680);
    let events = fixture.events(saga).await;
    assert_eq!(events[1].name, "PaymentRefunded");
    assert_eq!(events[1].payload["amountMinor"], "680");
    assert!(
        events[1].headers.get("ce_commandid").is_none(),
        "no saga waits for it"
    );
    let actions: Vec<(String, String, Uuid)> =
        sqlx::query_as("SELECT actor, reason, refund_id FROM operator_actions")
            .fetch_all(fixture.database.pool())
            .await
            .unwrap();
    assert_eq!(
        actions,
        [("me".into(), "a broken cup".into(), cup.id.uuid())]
    );

    let other = RefundPart {
        amount: partial_refund(saga, 1).amount,
        ..cup
    };
    assert!(
        app.refund_part(other).await.is_err(),
        "the ID was used for 680"
    );
}

#[tokio::test]
async fn concurrent_partial_refunds_never_exceed_the_capture() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new().charged(&fixture, &app, "pm_card_visa").await;
    let requests = (0..20).map(async |_| {
        let part = partial_refund(saga, 1_000);
        eventually("it is refunded or rejected", WITHIN, async || {
            match app.refund_part(part.clone()).await {
                Ok(part) if part.state == State::Succeeded => Some(true),
                Ok(_) | Err(Error::RefundRejected(RefundRejected::InProgress)) => None,
                Err(Error::RefundRejected(RefundRejected::TooLarge { .. })) => Some(false),
                Err(error) => panic!("{error}"),
            }
        })
        .await
    });
    let results = futures::future::join_all(requests).await;
    let refunded = results.into_iter().filter(|succeeded| *succeeded).count();
    assert_eq!(refunded, 3, "3,680 has three whole thousands");
    let account = fixture.account(saga).await;
    assert_eq!(account.refunds.len(), 3);
    fixture.assert_status(saga, "CHARGED").await;
}

#[tokio::test]
async fn undo_during_a_partial_refund_refunds_the_remainder() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_acts_then_times_out")
        .await;
    let part = partial_refund(saga, 680);
    app.refund_part(part.clone()).await.unwrap();
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    assert_eq!(wait_for_result(&app, &part).await, State::Succeeded);

    let account = fixture.account(saga).await;
    assert_eq!(account.refunded_amounts(), [680, AMOUNT - 680]);
    assert_eq!(
        account.refunds[1]["idempotency_key"],
        saga.payment.to_string()
    );
    let events = fixture.events(saga).await;
    let last = events.last().unwrap();
    assert_eq!(last.payload["amountMinor"], (AMOUNT - 680).to_string());
    assert_eq!(last.headers["ce_outcome"], "final");
    let late = app.refund_part(partial_refund(saga, 1)).await;
    assert!(matches!(
        late,
        Err(Error::RefundRejected(RefundRejected::NotCharged(_)))
    ));
}

/// For example for an order that an operator closed, as no saga refunds it.
#[tokio::test]
async fn undo_during_a_full_refund_has_nothing_left_to_refund() {
    let (fixture, app) = Fixture::running_with_short_timeout().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_acts_then_times_out")
        .await;
    let all = partial_refund(saga, AMOUNT);
    app.refund_part(all.clone()).await.unwrap();
    saga.send_refund(&app).await;
    fixture.wait_for(saga, "REFUNDED").await;
    assert_eq!(wait_for_result(&app, &all).await, State::Succeeded);
    let account = fixture.account(saga).await;
    assert_eq!(account.refunds.len(), 1, "{account:?}");
    let events = fixture.events(saga).await;
    let last = events.last().unwrap();
    assert_eq!(last.name, "PaymentRefunded");
    assert_eq!(last.headers["ce_outcome"], "final");
    assert!(
        last.payload.get("changed").is_none(),
        "ProtoJSON omits false"
    );
}

#[tokio::test]
async fn partial_refund_that_is_refused_is_closed() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_refused")
        .await;
    let part = partial_refund(saga, 680);
    assert_eq!(wait_for_result(&app, &part).await, State::Refused);
    fixture.assert_status(saga, "CHARGED").await;
    assert_eq!(fixture.event_names(saga).await, ["PaymentCharged"]);
}

#[tokio::test]
async fn partial_refund_that_fails_three_times_is_closed() {
    let (fixture, app) = Fixture::running().await;
    let card = "pm_sim_refund_fails";
    let saga = Saga::new().charged(&fixture, &app, card).await;
    let part = partial_refund(saga, 680);
    assert_eq!(wait_for_result(&app, &part).await, State::Refused);
    fixture.assert_status(saga, "CHARGED").await;
    assert_eq!(fixture.account(saga).await.refunds.len(), 3);
}
