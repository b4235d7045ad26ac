//! `tercet order watch` follows an order to its end, also while order-service is killed. Its exit code says
//! whether that is the end that was asked for.

use std::process::Stdio;

use tercet_harness::stack::Part;
use tercet_testbed::eventually;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
};

use crate::{
    fixture::{self, Fixture, SOON, program},
    recover::scene::books,
};

const SKU: &str = "E2E-WATCHED";

#[test]
fn watch_continues_after_order_service_was_killed() {
    fixture::run(async {
        let mut fixture = Fixture::start("watched", |options| options).await;
        fixture.api.offer(SKU, 5).await;
        // While payment-service is away, the order stays PENDING.
        fixture.stack.kill9(Part::Payment).await.unwrap();
        let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        let mut watch = Command::new(program("tercet"))
            .args(["order", "watch", &order.order_id])
            .env("TERCET_ORDER_URL", fixture.stack.url(Part::Order(0)))
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(watch.stdout.take().unwrap()).lines();
        let first = lines.next_line().await.unwrap().unwrap();
        assert!(first.starts_with("PENDING"), "{first}");

        fixture.stack.restart(Part::Order(0)).await.unwrap();
        fixture.stack.restart(Part::Payment).await.unwrap();
        let mut last = first;
        while let Some(line) = lines.next_line().await.unwrap() {
            last = line;
        }
        assert!(last.starts_with("CONFIRMED"), "{last}");
        assert!(watch.wait().await.unwrap().success());
        fixture.close().await;
    });
}

#[test]
fn declined_order_refused_cancel_and_failed_refund_exit_with_4() {
    fixture::run(async {
        let fixture = Fixture::start("exit-codes", |options| options).await;
        fixture.api.offer(SKU, 9).await;
        let exits = async |line: &str, expected: i32, words: &str| {
            let (exit, output) = fixture.tercet(line, &[("USER", "ann")]).await;
            let is_expected = exit == expected && output.contains(words);
            assert!(is_expected, "{line}: {exit}: {output}");
        };
        for (name, card, units, exit, words) in [
            ("paid", "pm_card_visa", 1, 0, "CONFIRMED"),
            ("declined", "pm_card_chargeDeclined", 1, 4, "CARD_DECLINED"),
            ("many", "pm_card_visa", 99, 4, "OUT_OF_STOCK"),
        ] {
            let place = format!("order place --customer ada --reference {name} --card {card}");
            exits(&format!("{place} --watch {SKU}={units}"), exit, words).await;
            exits(&format!("order watch {name}"), exit, words).await;
        }
        exits("order claim paid", 0, "claimed").await;
        exits("order claim paid --actor bob", 4, "claimed by ann").await;
        exits("order claim paid", 0, "claimed").await;
        exits("order release paid", 0, "CONFIRMED").await;
        exits("order cancel paid --watch", 0, "CANCELLED").await;
        exits("order watch paid", 0, "CANCELLED").await;

        let disputed = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        let (id, payment) = (&disputed.order_id, &disputed.payment_id);
        fixture.api.ended(id).await;
        fixture.dispute(&disputed, "needs_response").await;
        exits(&format!("order cancel {id} --watch"), 4, "CHARGE_DISPUTED").await;
        exits(&format!("order watch {id}"), 4, "stays CONFIRMED").await;
        let account = payment.parse().unwrap();
        assert_eq!(books(&fixture).await.of(account).refunded(), 0);

        let refused = fixture
            .api
            .place("pm_sim_refund_refused", &[(SKU, 1)])
            .await;
        fixture.api.ended(&refused.order_id).await;
        let (payment, id) = (&refused.payment_id, uuid::Uuid::now_v7());
        let refund = format!("payment refund {payment} 1.00 --reason broken --id {id}");
        // On a slow machine, the command's wait may end first.
        let exit = eventually("the refund has ended", SOON, async || {
            let (exit, output) = fixture.tercet(&refund, &[("USER", "ann")]).await;
            output.contains("REFUSED").then_some(exit)
        });
        assert_eq!(exit.await, 4);
        fixture.close().await;
    });
}
