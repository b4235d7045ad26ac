//! Charges and refunds, judged by the processor's records.

use crate::process::{ERROR, Paused};
use crate::shop::{CENTS, Order, UNDECIDED, VISA};
use crate::world::World;

async fn charged(w: &World, card: &str) -> Order {
    let order = Order::paid_by(card);
    assert_eq!(w.retry(&order.command("charge")).await, true, "{card}");
    assert_eq!(w.payment(&order).await.cents(), (CENTS, 0), "{card}");
    order
}

async fn refund(w: &World, order: &Order) {
    assert_eq!(w.retry(&order.command("refund")).await, true, "{order:?}");
    assert_eq!(w.payment(order).await.cents(), (CENTS, CENTS), "{order:?}");
}

/// A charge whose intent exists, and is not saved yet.
async fn after_create(w: &World) -> (Order, Paused<'_>) {
    let order = Order::paid_by(VISA);
    let charge = w
        .pause_at(&order.command("charge"), "processor.answered")
        .await;
    (order, charge)
}

#[tokio::test]
async fn crashed_charge_repeats_under_the_same_key() {
    let w = World::new().await;
    let (order, charge) = after_create(&w).await;
    charge.kill().await;
    assert_eq!(w.retry(&order.command("charge")).await, true);
    let payment = w.payment(&order).await;
    assert_eq!((payment.intents.len(), payment.cents()), (1, (CENTS, 0)));
}

#[tokio::test]
async fn key_changes_only_after_a_stored_error() {
    let w = World::new().await;
    charged(&w, "pm_sim_500_stored_once").await;
    charged(&w, "pm_sim_create_500_stored_once").await;
    refund(&w, &charged(&w, "pm_sim_refund_500_stored_once").await).await;
    let order = charged(&w, "pm_sim_confirm_times_out").await;
    let key = format!("charge:{}:0", order.id);
    assert_eq!(w.payment(&order).await.charges[0]["idempotency_key"], key);

    let order = Order::paid_by(UNDECIDED);
    assert_eq!(w.execute(&order, "charge").await, ERROR);
    let slow = w
        .pause_at(&order.command("charge"), "processor.answered")
        .await;
    w.sql("UPDATE payments SET round = 5").await;
    assert_eq!(slow.resume().await, ERROR);
    assert_eq!(w.count("payments WHERE round < 5").await, 0, "set back");
}

#[tokio::test]
async fn failed_confirm_is_not_a_decline() {
    let w = World::new().await;
    charged(&w, "pm_sim_500_stored_acts").await;
    charged(&w, "pm_sim_confirm_acts_untold").await;
    assert_eq!(w.execute(&Order::paid_by(UNDECIDED), "charge").await, ERROR);
}

#[tokio::test]
async fn challenge_is_a_decline() {
    let w = World::new().await;
    let order = Order::paid_by("pm_card_authenticationRequired");
    assert_eq!(w.retry(&order.command("charge")).await, false);
    assert_eq!(w.payment(&order).await.cents(), (0, 0));
}

#[tokio::test]
async fn two_charges_with_expired_keys_capture_once() {
    let w = World::new().await;
    let expire_keys = "UPDATE payments SET round = round + 1";
    let (order, first) = after_create(&w).await;
    w.sql(expire_keys).await;
    assert_eq!(w.execute(&order, "charge").await, true);
    w.sql(expire_keys).await;
    assert_eq!(first.resume().await, true);
    let payment = w.payment(&order).await;
    assert_eq!((payment.intents.len(), payment.cents()), (2, (CENTS, 0)));
}

#[tokio::test]
async fn undo_at_any_stage_of_a_charge_keeps_no_money() {
    let w = World::new().await;
    let order = Order::paid_by(VISA);
    assert_eq!(w.execute(&order, "refund").await, true);
    assert_eq!(w.execute(&order, "charge").await, ERROR);
    assert_eq!(w.payment(&order).await.intents.len(), 0);

    for is_saved in [false, true] {
        let (order, mut charge) = after_create(&w).await;
        if is_saved {
            charge = charge.until("processor.calling").await;
        }
        assert_eq!(w.execute(&order, "refund").await, true);
        assert_eq!(charge.resume().await, ERROR);
        assert_eq!(w.payment(&order).await.cents(), (0, 0));
    }

    // The confirm arrives just before the cancel.
    let (order, charge) = after_create(&w).await;
    let confirm = charge.until("processor.calling").await;
    let cancel = w
        .pause_at(&order.command("refund"), "processor.calling")
        .await;
    assert_eq!(confirm.resume().await, true);
    assert_eq!(cancel.resume().await, ERROR);
    refund(&w, &order).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn confirm_that_outlasts_the_timeout_is_cancelled() {
    let w = World::with_hang_ms(600_000).await;
    let order = Order::paid_by("pm_sim_confirm_held");
    assert_eq!(w.execute(&order, "charge").await, ERROR);
    assert_eq!(w.retry(&order.command("refund")).await, true);
    w.post(&format!("/sim/release/{}", order.id), &[]).await;
    let payment = w.payment(&order).await;
    assert_eq!(payment.intents[0]["status"], "canceled");
    assert_eq!(payment.cents(), (0, 0));
}

#[tokio::test]
async fn refund_ends_only_when_all_money_is_back() {
    let w = World::new().await;
    refund(&w, &charged(&w, VISA).await).await;
    refund(&w, &charged(&w, "pm_sim_refund_fails_once").await).await;

    let failing = charged(&w, "pm_sim_refund_fails").await;
    assert_eq!(w.retry(&failing.command("refund")).await, ERROR);
    assert_eq!(w.payment(&failing).await.refunds.len(), 3);

    let held = charged(&w, "pm_sim_refund_held").await;
    assert_eq!(w.retry(&held.command("refund")).await, ERROR);
    assert_eq!(w.payment(&held).await.intents[0]["refund_calls"], 1);
    w.post(&format!("/sim/settle_refunds/{}", held.id), &[])
        .await;
    refund(&w, &held).await;

    let partial = charged(&w, VISA).await;
    let payment = w.payment(&partial).await;
    let intent = payment.intents[0]["id"].as_str().unwrap();
    let form = [("payment_intent", intent), ("amount", "1000")];
    w.post("/v1/refunds", &form).await;
    refund(&w, &partial).await;
}
