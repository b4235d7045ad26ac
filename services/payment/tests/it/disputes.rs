//! Disputes in the ledger, and refunds of a disputed charge.

use tercet_payment::domain::Status;

use crate::{fixture::AMOUNT, scene::Scene};

const OPENED: &str = "DISPUTES < PROCESSOR 3680";
const WON: &str = "PROCESSOR < DISPUTES 3680";
const LOST: &str = "CHARGEBACKS < DISPUTES 3680";

impl Scene {
    async fn dispute(&self, query: &str) {
        let path = format!("sim/dispute/{}?status={query}", self.saga.payment);
        self.sim.post(&path, "none", &[]).await;
        self.poll().await;
    }

    /// The name of the last event, which must finish a command.
    async fn outcome(&self) -> String {
        let last = self.events(self.saga).await.pop().unwrap();
        assert_eq!(last.headers["ce_outcome"], "final", "{last:?}");
        last.name
    }
}

/// Whether or not a check saw it open.
#[tokio::test]
async fn opened_won_and_lost_disputes_are_in_the_ledger() {
    for (statuses, closed, status) in [
        (&["needs_response", "won"][..], WON, Status::Charged),
        (&["needs_response", "lost"], LOST, Status::Refunded),
        (&["lost"], LOST, Status::Refunded),
    ] {
        let scene = Scene::with("pm_card_visa").await;
        scene.dispute("warning_needs_response").await;
        assert_eq!(
            scene.later_events().await,
            [""; 0],
            "an inquiry moves no money"
        );
        for status in statuses {
            scene.dispute(status).await;
        }
        assert_eq!(scene.later_entries().await, [OPENED, closed]);
        assert_eq!(
            scene.later_events().await,
            ["DisputeOpened", "DisputeClosed"]
        );
        let payment = scene.payment().await;
        assert_eq!((payment.status, payment.disputed_minor), (status, 0));
    }
}

#[tokio::test]
async fn cancel_of_a_disputed_charge_is_refused_until_it_is_won() {
    let scene = Scene::with("pm_card_createDispute").await;
    scene.cancel().await;
    assert_eq!(scene.outcome().await, "RefundRefused");
    assert_eq!(
        scene.later_entries().await,
        [OPENED],
        "found by the refusal"
    );
    scene.dispute("won").await;
    scene.cancel().await;
    assert_eq!(scene.outcome().await, "PaymentRefunded");
    assert_eq!(scene.payment().await.refunded_minor, AMOUNT);
}

#[tokio::test]
async fn undo_of_a_disputed_charge_ends_with_the_dispute() {
    for (status, refunds) in [("won", 1), ("lost", 0)] {
        let scene = Scene::with("pm_card_createDispute").await;
        scene.undo().await;
        assert_eq!(
            scene.later_events().await,
            ["DisputeOpened", "RefundRefused"]
        );
        let wait = "UPDATE payments SET next_attempt_at = now() + interval '1 hour'
                     WHERE payment_id = $1";
        scene.execute(wait, scene.saga).await;
        scene.dispute(status).await;
        assert_eq!(scene.instance.worker.advance_due().await.unwrap(), 1);
        assert_eq!(scene.outcome().await, "PaymentRefunded");
        assert_eq!(scene.account(scene.saga).await.refunds.len(), refunds);
    }
}

#[tokio::test]
async fn lost_dispute_that_is_won_after_the_undo_is_owed() {
    let scene = Scene::with("pm_card_visa").await;
    scene.dispute("lost").await;
    scene.saga.send_refund(&scene.instance.app).await;
    assert_eq!(scene.outcome().await, "PaymentRefunded");
    scene.dispute("won").await;
    assert_eq!(scene.payment().await.owed_minor, AMOUNT);
    let returned = "PROCESSOR < CHARGEBACKS 3680";
    assert_eq!(scene.later_entries().await, [OPENED, LOST, returned]);
}

#[tokio::test]
async fn lost_dispute_resolves_a_failed_refund() {
    let scene = Scene::refunded().await;
    scene.sim.fail_refunds(scene.saga.payment).await;
    scene.dispute("needs_response").await;
    assert_eq!(scene.payment().await.owed_minor, AMOUNT);
    scene.dispute("lost").await;
    let payment = scene.payment().await;
    assert_eq!((payment.status, payment.owed_minor), (Status::Refunded, 0));
}
