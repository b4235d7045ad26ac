//! The refund of a return: its share or what is left, once, beside all other refunds.

use tercet_testbed::eventually;

use super::{
    fixture::{AMOUNT, Fixture, Saga, WITHIN, assert_accepted, eur},
    refund_part::partial_refund,
    scene::Scene,
};
use crate::app::{Ack, RefundPayment};

impl Scene {
    async fn begin_return(&self, share: i64) -> RefundPayment {
        let command = RefundPayment {
            amount: eur(share),
            ..self.saga.cancel()
        };
        assert_accepted(self.instance.app.refund_return(command.clone()).await);
        command
    }

    /// Repeats the command. Returns the amount of its outcome, if it had one before.
    async fn repeat(&self, command: &RefundPayment) -> Option<i64> {
        let Ack::Decided(outcome) = self
            .instance
            .app
            .refund_return(command.clone())
            .await
            .unwrap()
        else {
            return None;
        };
        assert_eq!(outcome.event_type, "tercet.events.v1.PaymentRefunded");
        Some(
            outcome.payload["amountMinor"]
                .as_str()
                .unwrap_or("0")
                .parse()
                .unwrap(),
        )
    }

    async fn refunds(&self) -> Vec<i64> {
        self.account(self.saga).await.refunded_amounts()
    }
}

#[tokio::test]
async fn return_gets_only_what_an_unknown_outside_refund_has_left() {
    let scene = Scene::with("pm_card_visa").await;
    scene
        .sim
        .refund_manually(scene.saga.payment, AMOUNT - 100)
        .await;
    let command = scene.begin_return(500).await;
    scene.step().await;
    assert_eq!(scene.repeat(&command).await, None);
    scene.step().await;
    assert_eq!(scene.repeat(&command).await, Some(100));
    assert_eq!(scene.repeat(&scene.begin_return(500).await).await, Some(0));
    assert_eq!(scene.refunds().await, [AMOUNT - 100, 100]);
}

#[tokio::test]
async fn return_waits_for_another_refund_and_leaves_its_debt() {
    let scene = Scene::with("pm_card_visa").await;
    scene
        .instance
        .app
        .refund_part(partial_refund(scene.saga, 300))
        .await
        .unwrap();
    let command = scene.begin_return(500).await;
    scene.step().await;
    scene.sim.fail_refunds(scene.saga.payment).await;
    scene.poll().await;
    assert_eq!(scene.repeat(&command).await, None);
    scene.step().await;
    assert_eq!(scene.repeat(&command).await, Some(500));
    let payment = scene.payment().await;
    assert_eq!((payment.returned_minor, payment.owed_minor), (500, 300));
    assert_eq!(scene.refunds().await, [300, 500], "the first has failed");
}

#[tokio::test]
async fn return_behind_a_pending_refund_reports_its_wait_once() {
    let scene = Scene::with("pm_sim_refund_held").await;
    let other = partial_refund(scene.saga, 300);
    scene.instance.app.refund_part(other).await.unwrap();
    scene.step().await;
    let command = scene.begin_return(500).await;
    for _ in 0..3 {
        assert_eq!(scene.repeat(&command).await, None);
    }
    assert_eq!(
        scene.later_events().await,
        ["PendingRefundsChanged", "RefundDelayed"]
    );
}

#[tokio::test]
async fn failed_refund_that_staff_have_made_again_is_not_repeated() {
    // What staff refund, how that ends, whether it ends before the next attempt, and the debt that is left.
    let cases = [
        (500, "succeeded", false, 0),
        (500, "succeeded", true, 0),
        (500, "failed", false, 500),
        (200, "succeeded", false, 300),
        (200, "succeeded", true, 300),
        (700, "succeeded", true, 0),
    ];
    for (is_return, case) in [true, false]
        .into_iter()
        .flat_map(|is_return| cases.map(|case| (is_return, case)))
    {
        let (minor, status, ends_first, owed_minor) = case;
        let scene = Scene::with("pm_sim_refund_held").await;
        let settle = async |status: &str| {
            let path = format!("sim/settle_refunds/{}?status={status}", scene.saga.payment);
            scene.sim.post(&path, "none", &[]).await;
        };
        if is_return {
            scene.begin_return(500).await;
        } else {
            let refund = partial_refund(scene.saga, 500);
            scene.instance.app.refund_part(refund).await.unwrap();
        }
        scene.step().await;
        settle("failed").await;
        scene.sim.refund_manually(scene.saga.payment, minor).await;
        if ends_first {
            settle(status).await;
        }
        scene.step().await;
        scene.assert_status(scene.saga, "CHARGED").await;
        assert_eq!(
            scene.payment().await.owed_minor,
            (500 - minor).max(0),
            "{is_return} {case:?}"
        );
        if !ends_first {
            settle(status).await;
        }
        scene.poll().await;
        assert_eq!(
            scene.payment().await.owed_minor,
            owed_minor,
            "{is_return} {case:?}"
        );
        let again = partial_refund(scene.saga, owed_minor + 1);
        let refusal = scene.instance.app.refund_part(again).await.unwrap_err();
        assert!(format!("{refusal:?}").contains("BeyondDebt"), "{refusal:?}");
        assert_eq!(scene.refunds().await, [500, minor], "{is_return} {case:?}");
    }
}

#[tokio::test]
async fn outside_refund_that_pays_an_earlier_debt_leaves_earlier_goodwill() {
    let scene = Scene::with("pm_sim_refund_held").await;
    let settle = async |status: &str| {
        let path = format!("sim/settle_refunds/{}?status={status}", scene.saga.payment);
        scene.sim.post(&path, "none", &[]).await;
    };
    scene.sim.refund_manually(scene.saga.payment, 100).await;
    settle("succeeded").await;
    scene.poll().await;
    // Staff make the first return's refund again in vain, and pay that debt while the second one fails.
    for status in ["failed", "succeeded"] {
        scene.begin_return(300).await;
        scene.step().await;
        settle("failed").await;
        scene.sim.refund_manually(scene.saga.payment, 300).await;
        if status == "failed" {
            scene.step().await;
        }
        settle(status).await;
        if status == "succeeded" {
            scene.step().await;
        }
        scene.poll().await;
        assert_eq!(scene.payment().await.owed_minor, 300, "{status}");
    }
    assert_eq!(scene.refunds().await, [100, 300, 300, 300, 300]);
}

#[tokio::test]
async fn cancel_during_a_return_gets_the_rest_and_its_own_outcome() {
    let scene = Scene::with("pm_card_visa").await;
    let command = scene.begin_return(500).await;
    scene.cancel().await;
    assert_eq!(scene.repeat(&command).await, Some(500));
    assert_eq!(scene.refunds().await, [500, AMOUNT - 500]);
    assert_eq!(
        scene
            .count("SELECT count(*) FROM command_guards WHERE outcome IS NULL")
            .await,
        0
    );
}

#[tokio::test]
async fn refund_that_a_restore_has_lost_is_not_made_again() {
    let scene = Scene::with("pm_card_visa").await;
    let command = RefundPayment {
        amount: eur(500),
        ..scene.saga.cancel()
    };
    let (intent, id) = (
        scene.payment().await.gateway_intent_id.unwrap(),
        command.command.saga_id.to_string(),
    );
    let form = [
        ("payment_intent", &*intent),
        ("amount", "500"),
        ("metadata[refund_id]", &id),
    ];
    scene.sim.post("v1/refunds", "forgotten", &form).await;
    scene.poll().await;
    assert_eq!(scene.repeat(&command).await, None);
    assert_eq!(scene.repeat(&command).await, Some(500));
    assert_eq!(
        (scene.refunds().await, scene.payment().await.refunded_minor),
        (vec![500], 500)
    );
}

#[tokio::test]
async fn lost_refund_is_found_by_its_id_although_it_got_less_than_the_share() {
    let scene = Scene::with("pm_card_visa").await;
    let command = scene.begin_return(500).await;
    let intent = scene.payment().await.gateway_intent_id.unwrap();
    let id = command.command.saga_id.to_string();
    let form = [
        ("payment_intent", &*intent),
        ("amount", "200"),
        ("metadata[refund_id]", &id),
    ];
    scene.sim.post("v1/refunds", "forgotten", &form).await;
    scene.step().await;
    assert_eq!(scene.repeat(&command).await, Some(200));
    assert_eq!(
        (scene.refunds().await, scene.payment().await.refunded_minor),
        (vec![200], 200)
    );
}

#[tokio::test]
async fn cancel_waits_for_its_lost_refund_although_the_charge_is_disputed() {
    let scene = Scene::with("pm_sim_refund_held").await;
    let intent = scene.payment().await.gateway_intent_id.unwrap();
    let id = uuid::Uuid::now_v7().to_string();
    let form = [("payment_intent", &*intent), ("metadata[refund_id]", &id)];
    scene.sim.post("v1/refunds", "forgotten", &form).await;
    let dispute = format!("sim/dispute/{}?status=needs_response", scene.saga.payment);
    scene.sim.post(&dispute, "dispute", &[]).await;
    scene.cancel().await;
    scene.assert_status(scene.saga, "REFUNDING").await;
    assert_eq!(scene.later_events().await.last().unwrap(), "RefundDelayed");
}

#[tokio::test]
async fn return_to_a_closed_card_completes_with_a_debt() {
    let (fixture, app) = Fixture::running().await;
    let saga = Saga::new()
        .charged(&fixture, &app, "pm_sim_refund_fails")
        .await;
    let command = RefundPayment {
        amount: eur(500),
        ..saga.cancel()
    };
    assert_accepted(app.refund_return(command).await);
    let events = eventually("the debt is published", WITHIN, async || {
        let events = fixture.events(saga).await;
        events
            .iter()
            .any(|event| event.name == "RefundFailed")
            .then_some(events)
    })
    .await;
    let [.., reply, failed] = &events[..] else {
        panic!("{events:?}")
    };
    assert_eq!(reply.name, "PaymentRefunded");
    assert_eq!(reply.headers["ce_outcome"], "final");
    assert_eq!(reply.payload["owedMinor"], "500");
    assert!(reply.payload.get("amountMinor").is_none());
    assert!(failed.payload.get("withdrawnMinor").is_none());
    let payment = app.load_payment(saga.payment.into()).await.unwrap().payment;
    assert_eq!((payment.owed_minor, payment.refunded_minor), (500, 0));
    assert_eq!(payment.refund_failure.unwrap().as_str(), "REFUND_FAILED");
}

#[tokio::test]
async fn reversed_dispute_owes_what_returns_did_not_get() {
    let scene = Scene::with("pm_card_visa").await;
    scene.dispute("lost").await;
    for share in [500, 700] {
        let command = RefundPayment {
            amount: eur(share),
            ..scene.saga.cancel()
        };
        scene
            .instance
            .app
            .refund_return(command.clone())
            .await
            .unwrap();
        assert_eq!(scene.repeat(&command).await, Some(0));
    }
    let reply = scene.events(scene.saga).await.pop().unwrap();
    assert_eq!(reply.payload["withdrawnMinor"], "2480");
    scene.dispute("lost&returned=3000").await;
    assert_eq!(scene.payment().await.owed_minor, 520);
    scene.dispute("won").await;
    assert_eq!(scene.payment().await.owed_minor, 1_200);
}

const OPEN_REFUNDS: &str = "SELECT count(*) FROM refunds WHERE status = 'OPEN'";

#[tokio::test]
async fn repeat_that_meets_the_refusal_opens_no_refund() {
    let scene = Scene::with("pm_sim_refund_refused").await;
    let command = scene.begin_return(500).await;
    let pool = scene.database.pool();
    // The worker's result waits for this, and has locked the payment by then.
    let mut blocker = pool.begin().await.unwrap();
    let lock = sqlx::query("SELECT FROM refunds FOR UPDATE");
    lock.execute(&mut *blocker).await.unwrap();
    let repeat = async {
        tercet_testbed::postgres::wait_for_locks(pool, 1).await;
        scene.instance.app.refund_return(command.clone()).await
    };
    let release = async {
        tercet_testbed::postgres::wait_for_locks(pool, 2).await;
        blocker.rollback().await.unwrap();
    };
    let ((), repeated, ()) = tokio::join!(scene.step(), repeat, release);
    assert!(matches!(repeated, Ok(Ack::InProgress)), "{repeated:?}");
    assert_eq!(scene.count(OPEN_REFUNDS).await, 0);
    scene.assert_status(scene.saga, "CHARGED").await;
}

#[tokio::test]
async fn migration_closes_a_refund_that_was_opened_after_its_outcome() {
    const MIGRATION: &str =
        include_str!("../../../../migrations/payment/0022_close_reopened_refunds.sql");
    let scene = Scene::with("pm_card_visa").await;
    scene.begin_return(500).await;
    let migrate = async || {
        let migrated = sqlx::raw_sql(MIGRATION).execute(scene.database.pool());
        migrated.await.unwrap();
        scene.count(OPEN_REFUNDS).await
    };
    assert_eq!(migrate().await, 1, "its command is open");
    let decide =
        "UPDATE command_guards SET outcome = '{}' WHERE outcome IS NULL AND $1 IS NOT NULL";
    scene.execute(decide, scene.saga).await;
    assert_eq!(migrate().await, 0);
    scene.assert_status(scene.saga, "CHARGED").await;
}
