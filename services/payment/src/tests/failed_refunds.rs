//! Refunds that fail after they have succeeded, and refunds on the processor's own page. No test here has a
//! webhook.

use std::time::Duration;

use tercet_testbed::eventually;

use super::{
    fixture::{AMOUNT, WITHIN, assert_accepted, eur},
    refund_part::partial_refund,
    scene::Scene,
};
use crate::{
    app::{Ack, Error, RecordRepayment},
    domain::{RepaymentRejected, Status},
    store::{payments::Filter, refunds::PartialRefundState},
};

const REFUNDED: &str = "ORDERS < PROCESSOR 3680";
const RETURNED: &str = "PROCESSOR < ORDERS 3680";
const OPEN_EVENTS: &str = "SELECT count(*) FROM processor_events WHERE next_attempt_at IS NOT NULL";

async fn failed() -> Scene {
    let scene = Scene::refunded().await;
    scene.poll().await;
    scene.sim.fail_refunds(scene.saga.payment).await;
    scene.poll().await;
    scene
}

#[tokio::test]
async fn refund_that_fails_after_its_success_is_found_by_polling() {
    let scene = failed().await;
    let payment = scene.payment().await;
    assert_eq!(
        (payment.status, payment.refunded_minor, payment.owed_minor),
        (Status::Charged, 0, AMOUNT)
    );
    assert_eq!(scene.later_entries().await, [REFUNDED, RETURNED]);
    let event = scene.events(scene.saga).await.pop().unwrap();
    assert_eq!(event.name, "RefundFailed");
    assert_eq!(event.payload["reason"], "EXPIRED_OR_CANCELED_CARD");
    assert!(event.headers.get("ce_commandid").is_none());
    let filter = Filter {
        refund_failed: true,
        status: None,
    };
    let listed = scene.instance.app.load_payments(filter, None, 10).await;
    assert_eq!(listed.unwrap().0, std::slice::from_ref(&payment));

    // Purged events are listed again, and change nothing.
    let purged = scene.instance.worker.purge_events(Duration::ZERO).await;
    purged.unwrap();
    assert_eq!(
        scene.count("SELECT count(*) FROM processor_events").await,
        0
    );
    scene.poll().await;
    assert_eq!(scene.payment().await, payment);
    assert_eq!(scene.count(OPEN_EVENTS).await, 0);
}

#[tokio::test]
async fn operators_refunds_resolve_a_failed_refund() {
    let scene = failed().await;
    for (minor, owed) in [(680, AMOUNT - 680), (AMOUNT - 680, 0)] {
        let request = partial_refund(scene.saga, minor);
        scene.instance.app.refund_part(request).await.unwrap();
        scene.step().await;
        assert_eq!(scene.payment().await.owed_minor, owed);
    }
    scene.poll().await;
    scene.assert_status(scene.saga, "REFUNDED").await;
    let (refunded, resolved) = ("PaymentRefunded", "FailedRefundResolved");
    assert_eq!(
        scene.later_events().await,
        [refunded, "RefundFailed", refunded, resolved, refunded]
    );
    let events = scene.events(scene.saga).await;
    let outcomes = events
        .iter()
        .filter(|it| it.headers["ce_outcome"] == "final");
    assert_eq!(outcomes.count(), 2, "of the charge and of its undo");
}

#[tokio::test]
async fn repayment_resolves_a_failed_refund_once() {
    let scene = failed().await;
    let app = &scene.instance.app;
    let repay = |minor| {
        app.save_repayment(RecordRepayment {
            is_beyond_debt: false,
            payment_id: scene.saga.payment.into(),
            amount: eur(minor),
            action: partial_refund(scene.saga, 1).action,
        })
    };
    let is_rejected = |result| {
        use RepaymentRejected::OtherAmount;
        matches!(result, Err(Error::RepaymentRejected(OtherAmount { .. })))
    };
    assert!(is_rejected(repay(AMOUNT - 1).await));
    let payment = repay(AMOUNT).await.unwrap();
    assert_eq!((payment.status, payment.owed_minor), (Status::Refunded, 0));
    assert!(is_rejected(repay(AMOUNT).await));
    assert!(
        app.refund_part(partial_refund(scene.saga, 1))
            .await
            .is_err()
    );
    let repaid = "ORDERS < BANK 3680";
    assert_eq!(scene.later_entries().await, [REFUNDED, RETURNED, repaid]);
    let actions = "SELECT count(*) FROM operator_actions WHERE action = 'REPAYMENT'";
    assert_eq!(scene.count(actions).await, 1);
}

/// The worker has the processor's answer "succeeded", and saves it only after the failure's event was handled.
#[tokio::test]
async fn failure_before_the_success_is_saved_is_not_lost() {
    let scene = Scene::refunded().await;
    let set_status = async |sql| scene.execute(sql, scene.saga).await;
    set_status("UPDATE refunds SET status = 'OPEN' WHERE payment_id = $1").await;
    scene.sim.fail_refunds(scene.saga.payment).await;
    scene.poll().await;
    assert_eq!(scene.payment().await.owed_minor, 0);
    set_status("UPDATE refunds SET status = 'SUCCEEDED' WHERE payment_id = $1").await;
    scene.poll().await;
    assert_eq!(scene.payment().await.owed_minor, AMOUNT);
}

/// Its first attempt failed under the same refund ID.
#[tokio::test]
async fn failed_attempt_of_a_refund_that_succeeded_owes_nothing() {
    let scene = Scene::with("pm_sim_refund_fails_late").await;
    scene.undo().await;
    eventually("the second attempt succeeds", WITHIN, async || {
        scene.step().await;
        (scene.payment().await.status == Status::Refunded).then_some(())
    })
    .await;
    scene.poll().await;
    assert_eq!(scene.later_entries().await, [REFUNDED]);
    let for_the_report = "SELECT count(*) FROM processor_refunds WHERE status = 'FAILED'";
    assert_eq!(scene.count(for_the_report).await, 1);
}

#[tokio::test]
async fn cancel_and_undo_to_a_closed_card_end_with_a_debt() {
    for is_cancel in [true, false] {
        let scene = Scene::with("pm_sim_refund_fails").await;
        let (app, saga) = (&scene.instance.app, scene.saga);
        let command = if is_cancel {
            saga.cancel()
        } else {
            saga.refund()
        };
        assert_accepted(app.refund_payment(command.clone()).await);
        let payment = eventually("the refund ends", WITHIN, async || {
            scene.step().await;
            Some(scene.payment().await).filter(|it| it.status != Status::Refunding)
        })
        .await;
        assert_eq!(
            (payment.status, payment.refunded_minor, payment.owed_minor),
            (Status::Charged, 0, AMOUNT)
        );
        let events = scene.events(saga).await;
        let [.., reply, failed] = &events[..] else {
            panic!("{events:?}")
        };
        assert_eq!(reply.name, "PaymentRefunded");
        assert_eq!(failed.name, "RefundFailed");
        assert_eq!(failed.payload["creditedMinor"], AMOUNT.to_string());
        let again = app.refund_payment(command).await.unwrap();
        assert!(matches!(again, Ack::Decided(kept) if kept.event_id == reply.event_id));
    }
}

#[tokio::test]
async fn part_that_fails_during_an_undo_is_refunded_too() {
    let scene = Scene::with("pm_card_visa").await;
    let (app, part) = (&scene.instance.app, partial_refund(scene.saga, 680));
    app.refund_part(part.clone()).await.unwrap();
    scene.step().await;
    scene.saga.send_refund(app).await;
    scene.sim.fail_refunds(scene.saga.payment).await;
    scene.poll().await;
    let state = app.refund_part(part).await.unwrap().state;
    assert_eq!(state, PartialRefundState::Failed);

    scene.step().await;
    let payment = scene.payment().await;
    assert_eq!((payment.status, payment.owed_minor), (Status::Refunded, 0));
    let account = scene.account(scene.saga).await;
    assert_eq!(account.refunded_amounts(), [680, AMOUNT - 680, 680]);
    let events = scene.events(scene.saga).await;
    let outcomes = events
        .iter()
        .filter(|it| it.headers["ce_outcome"] == "final");
    assert_eq!(outcomes.count(), 2, "of the charge and of its undo");
}

/// Whether or not its event was handled before the cancel.
#[tokio::test]
async fn cancel_returns_the_rest_after_a_refund_outside_tercet() {
    for is_known in [true, false] {
        let scene = Scene::with("pm_card_visa").await;
        scene.sim.refund_manually(scene.saga.payment, 680).await;
        if is_known {
            scene.poll().await;
            assert_eq!(scene.payment().await.refunded_minor, 680);
        }
        scene.cancel().await;
        scene.poll().await;
        scene.assert_status(scene.saga, "REFUNDED").await;
        assert_eq!(
            scene.later_entries().await,
            ["ORDERS < PROCESSOR 680", "ORDERS < PROCESSOR 3000"]
        );
        let last = scene.events(scene.saga).await.pop().unwrap();
        assert_eq!(last.payload["amountMinor"], "3000");
        assert_eq!(last.headers["ce_outcome"], "final");
    }
}

/// Whether or not a check saw it succeed.
#[tokio::test]
async fn refund_outside_tercet_that_fails_is_owed() {
    for is_known in [true, false] {
        let scene = Scene::with("pm_card_visa").await;
        scene.sim.refund_manually(scene.saga.payment, AMOUNT).await;
        if is_known {
            scene.poll().await;
            scene.assert_status(scene.saga, "REFUNDED").await;
        }
        scene.sim.fail_refunds(scene.saga.payment).await;
        scene.poll().await;
        assert_eq!(scene.later_entries().await, [REFUNDED, RETURNED]);
        assert_eq!(scene.payment().await.owed_minor, AMOUNT);
    }
}
