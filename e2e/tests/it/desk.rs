//! What staff pay and count by command, judged by the card processor's records and by what can be ordered.

use serde_json::Value;
use tercet_contracts::order::v1::{Order, order::State};
use tercet_harness::stack::Part;
use tercet_testbed::eventually;

use crate::{
    evidence::Story,
    fixture::{self, FINISHES_WITHIN, Fixture},
    recover::scene::run,
};

/// The amounts of an order's refunds that have succeeded or are pending at the card processor, the smallest first.
pub(crate) async fn refunds(fixture: &Fixture, order: &Order) -> Vec<i64> {
    let account = Story::of(fixture, order).await.account;
    let live = account
        .refunds
        .iter()
        .filter(|refund| refund.status != "failed");
    let mut amounts: Vec<i64> = live.map(|refund| refund.amount).collect();
    amounts.sort_unstable();
    amounts
}

pub(crate) async fn buy(fixture: &Fixture, card: &'static str, sku: &str, quantity: i64) -> Order {
    let order = fixture.api.place(card, &[(sku, quantity)]).await;
    fixture.api.ended(&order.order_id).await
}

async fn succeeds(fixture: &Fixture, line: &str) -> Value {
    let (exit, answer) = run(fixture, line).await;
    assert_eq!(exit, 0, "{line}: {answer}");
    answer
}

async fn why(fixture: &Fixture, order: &Order) -> Value {
    run(fixture, &format!("why {}", order.order_id)).await.1
}

async fn return_a_mug(fixture: &Fixture, order: &Order) {
    succeeds(
        fixture,
        &format!("order return {} MUG-STONE=1", order.order_id),
    )
    .await;
    fixture.all_ended(FINISHES_WITHIN).await;
}

async fn lose_dispute(fixture: &Fixture, order: &Order, minor: i64) {
    let path = format!(
        "sim/dispute/{}?status=lost&amount={minor}",
        order.payment_id
    );
    fixture.post_to_processor(&path, &[]).await;
    succeeds(fixture, &format!("payment check {}", order.payment_id)).await;
}

/// The return's refund has succeeded, and then failed. Further refunds stay pending.
async fn with_debt(fixture: &Fixture) -> Order {
    let order = buy(fixture, "pm_sim_refund_held", "MUG-STONE", 2).await;
    let check = format!("payment check {}", order.payment_id);
    let settle = async {
        fixture
            .payment_when(&order, |payment| payment.version > 1)
            .await;
        fixture
            .post_to_processor(&format!("sim/settle_refunds/{}", order.payment_id), &[])
            .await;
        succeeds(fixture, &check).await;
    };
    tokio::join!(return_a_mug(fixture, &order), settle);
    fixture.fail_refunds(&order).await;
    assert_eq!(succeeds(fixture, &check).await[0]["owed_minor"], 1_900);
    order
}

#[test]
fn debt_is_paid_once_whoever_pays_it() {
    fixture::run(async {
        let without_webhooks = |options: tercet_harness::stack::StackOptions| {
            options.with_variable(Part::Gateway, "GATEWAY_WEBHOOK_FAULTS", "lose")
        };
        let fixture = Fixture::start("desk-debts", without_webhooks).await;
        let order = with_debt(&fixture).await;
        let refund = format!("payment refund {} 19 --reason debt", order.payment_id);
        // A check that has woken a pending refund is repeated, and would find the next refund too early.
        eventually("no check is open", FINISHES_WITHIN, async || {
            let open = "SELECT count(*) FROM processor_events WHERE next_attempt_at IS NOT NULL";
            let open = sqlx::query_scalar::<_, i64>(open).fetch_one(&fixture.pools.payment);
            (open.await.unwrap() == 0).then_some(())
        })
        .await;
        fixture.refund_outside(&order, "1900").await;
        // First before payment-service knows of that refund, and then after it.
        let (exit, answer) = run(&fixture, &refund).await;
        assert!(exit == 4 && answer[0]["state"] == "REFUSED", "{answer}");
        let (exit, answer) = run(&fixture, &refund).await;
        let is_beyond_debt = answer.to_string().contains("REFUND_BEYOND_DEBT");
        assert!(exit == 4 && is_beyond_debt, "{answer}");
        assert!(
            !why(&fixture, &order)
                .await
                .to_string()
                .contains("payment refund")
        );
        assert_eq!(refunds(&fixture, &order).await, [1_900]);

        let (lost_first, lost_last) = (
            buy(&fixture, "pm_card_visa", "MUG-STONE", 2).await,
            with_debt(&fixture).await,
        );
        lose_dispute(&fixture, &lost_first, 1_900).await;
        return_a_mug(&fixture, &lost_first).await;
        lose_dispute(&fixture, &lost_last, 1_900).await;
        for order in [lost_first, lost_last] {
            let diagnosis = why(&fixture, &order).await;
            assert_eq!(diagnosis["cause"], "DEBT_UNCLEAR", "{diagnosis}");
            assert!(
                !diagnosis["advice"].to_string().contains("payment re"),
                "{diagnosis}"
            );
            assert_eq!(fixture.payment(&order).await.unwrap().owed_minor, 0);
            assert_eq!(refunds(&fixture, &order).await, [0; 0]);
        }

        let twice = buy(&fixture, "pm_card_visa", "MUG-STONE", 2).await;
        succeeds(&fixture, &format!("order cancel {}", twice.order_id)).await;
        fixture.api.ended(&twice.order_id).await;
        lose_dispute(&fixture, &twice, 3_800).await;
        let sentence = why(&fixture, &twice).await["sentence"].to_string();
        assert!(
            sentence.contains("has 76.00 EUR for 38.00 EUR"),
            "{sentence}"
        );
        fixture.close().await;
    });
}

#[test]
fn staff_refund_that_fails_is_a_debt() {
    fixture::run(async {
        let fixture = Fixture::start("desk-failed", |options| options).await;
        let order = buy(&fixture, "pm_sim_refund_fails", "MUG-STONE", 1).await;
        let refund = format!("payment refund {} 5 --reason scratch", order.payment_id);
        run(&fixture, &refund).await;
        fixture
            .payment_when(&order, |payment| payment.owed_minor == 500)
            .await;
        assert_eq!(
            succeeds(&fixture, "payment failed-refunds").await[0]["payment_id"],
            order.payment_id
        );
        assert_eq!(refunds(&fixture, &order).await, [0; 0]);
        fixture.repay_part(&order, 500).await;
        fixture.close().await;
    });
}

#[test]
fn typed_names_are_read_as_meant_or_refused_with_the_cause() {
    fixture::run(async {
        let fixture = Fixture::start("desk-names", |options| options).await;
        let place =
            "order place MUG-STONE=2 --customer \u{a0}ada --reference #A1\u{a0} --currency eur";
        let placed = succeeds(&fixture, place).await;
        let order = fixture
            .api
            .ended(placed["order_id"].as_str().unwrap())
            .await;
        assert_eq!(
            [order.customer_id.as_str(), &order.reference],
            ["ada", "#A1"]
        );
        succeeds(&fixture, "product get MUG-STONE\u{a0}").await;
        for (line, cause) in [
            ("order get a1", "did you mean '#A1'?"),
            (
                "order return #A1 mug-stone=1",
                "has MUG-STONE, not mug-stone",
            ),
            ("order ship #A1 mug-stone=1", "has MUG-STONE, not mug-stone"),
        ] {
            let (exit, refusal) = run(&fixture, line).await;
            assert!(
                exit != 0 && refusal.to_string().contains(cause),
                "{refusal}"
            );
        }
        assert_eq!(refunds(&fixture, &order).await, [0; 0]);
        fixture.close().await;
    });
}

#[test]
fn count_never_offers_what_is_sold() {
    fixture::run(async {
        let fixture = Fixture::start("desk-counts", |options| options).await;
        fixture.api.offer("VASE", 10).await;
        let sold = buy(&fixture, "pm_card_visa", "VASE", 4).await;
        let file = fixture.stack.directory().join("count.csv");
        let import = format!("product import {} --yes", file.display());
        let import = async |options: &str| {
            fixture
                .tercet(&format!("{import}{options}"), &[("USER", "ann")])
                .await
        };
        let stock = async || {
            let stock = succeeds(&fixture, "stock get VASE").await;
            (
                stock["on_hand"].as_i64().unwrap(),
                stock["unshipped"].as_i64().unwrap(),
            )
        };

        let export = format!("product export {}", file.display());
        assert_eq!(fixture.tercet(&export, &[("USER", "ann")]).await.0, 0);
        let export = std::fs::read_to_string(&file).unwrap();
        assert!(export.contains(",6,no,6,4"), "{export}");
        for text in [
            "sku,stock\nVASE,5\n".to_owned(),
            "sku,stock\nVASE,0\n".to_owned(),
            export.replace(",6,no,6,4", ",5,no,6,4"),
        ] {
            std::fs::write(&file, text).unwrap();
            let (exit, output) = import("").await;
            assert!(exit == 4 && output.contains("4 × VASE"), "{output}");
            assert_eq!(stock().await, (6, 4));
        }
        for _ in 0..2 {
            assert_eq!(import(" --counted shelf").await.0, 0);
            assert_eq!(stock().await, (1, 4));
        }
        assert_eq!(
            buy(&fixture, "pm_card_visa", "VASE", 2).await.state(),
            State::Cancelled
        );

        // This shop has never reported a parcel.
        std::fs::write(&file, "sku,stock\nVASE,7\n").unwrap();
        assert_eq!(import(" --counted for-sale").await.0, 0);
        assert_eq!(stock().await, (7, 4));

        succeeds(
            &fixture,
            &format!("order cancel {} --unsellable VASE=3", sold.order_id),
        )
        .await;
        fixture.api.ended(&sold.order_id).await;
        assert_eq!(stock().await, (8, 0));
        assert_eq!(
            refunds(&fixture, &sold).await.iter().sum::<i64>(),
            sold.total_minor
        );

        let shipped = buy(&fixture, "pm_card_visa", "VASE", 3).await;
        succeeds(&fixture, &format!("order ship {} VASE=2", shipped.order_id)).await;
        succeeds(
            &fixture,
            "stock count VASE 4 --counted shelf --reason stocktake",
        )
        .await;
        assert_eq!(stock().await, (3, 1));
        let (exit, refusal) = run(&fixture, "stock adjust vase 1 --reason typo").await;
        assert!(
            exit == 3 && refusal.to_string().contains("did you mean VASE?"),
            "{refusal}"
        );
        fixture.close().await;
    });
}

#[test]
fn shelf_count_that_equals_the_exported_stock_is_not_skipped() {
    fixture::run(async {
        let fixture = Fixture::start("desk-equal", |options| options).await;
        fixture.api.offer("VASE", 10).await;
        buy(&fixture, "pm_card_visa", "VASE", 4).await;
        let file = fixture.stack.directory().join("count.csv");
        let import = format!("product import {} --yes --counted shelf", file.display());
        // Four vases have broken.
        // The export had 7 if one was sold after it.
        for (counts, exit, on_hand) in [("6,6", 4, 6), ("7,7", 4, 6), ("6,", 0, 2)] {
            std::fs::write(&file, format!("sku,stock,stock at export\nVASE,{counts}\n")).unwrap();
            let (code, output) = fixture.tercet(&import, &[("USER", "ann")]).await;
            assert_eq!(
                (code, output.contains("as exported")),
                (exit, exit != 0),
                "{output}"
            );
            assert_eq!(
                succeeds(&fixture, "stock get VASE").await["on_hand"],
                on_hand
            );
        }
        fixture.close().await;
    });
}
