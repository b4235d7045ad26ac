//! A database is restored from an older dump, or Kafka loses a topic. After the commands of docs/operate/recovery.md the audit
//! is clean, also with the topics, and no money has moved twice.

mod guards;
mod histories;
mod mark;
mod matrix;
mod money;
mod paused;
mod republish;
pub(crate) mod scene;
mod stock;

use std::process::Stdio;

use serde_json::Value;
use tercet_contracts::order::v1::order::State::{Cancelled, Confirmed};
use tercet_inspect::audit::{Finding, invariants};
use tercet_order_model::Service;
use tercet_testbed::{eventually, kafka};
use tokio::process::Command;

use crate::fixture::{self, Fixture, IN_USE, SOON, program};
use scene::{
    SKU, STOCK, Scene, VISA, cancel_as_operator, command, lines_of, money, number, recover, run,
};

#[test]
fn lost_orders_are_refunded_and_their_stock_is_freed() {
    fixture::run(async {
        let mut fixture = Fixture::start("recover-order", |options| options).await;
        let scene = Box::pin(Scene::lose(&mut fixture, &[Service::Order])).await;
        let (exit, audit) = run(&fixture, "audit --settle 0").await;
        assert_eq!(exit, 1);
        let findings = audit["verdicts"].as_array().unwrap().iter();
        let findings = findings.flat_map(|it| it["findings"].as_array().unwrap());
        let remedies: Vec<_> = findings.map(|it| it["remedy"].as_str().unwrap()).collect();
        assert!(remedies.iter().any(|it| it.contains("tercet recover")));

        let before = money(&fixture).await;
        for unconfirmed in ["--dry-run", "--reason restored"] {
            let (exit, plan) = recover(&fixture, unconfirmed).await;
            assert_eq!(exit, 1);
            let steps = lines_of(&plan, &scene.paid, "step");
            assert_eq!(
                steps,
                ["REFUND_PAYMENT", "FREE_STOCK", "ANNOUNCE_LOST_ORDER"]
            );
        }
        assert_eq!(money(&fixture).await, before);
        assert_eq!(number(&fixture, Service::Order, LOGGED).await, 0);

        interrupt_a_run(&fixture).await;
        scene.recover(&fixture).await;
        scene.assert_ends(&fixture, [None; 5]).await;
        assert_eq!(scene.refunds(&fixture).await, [1, 1, 1]);

        let target = format!("audit-log --target {}", scene.paid.order_id);
        let log = run(&fixture, &target).await.1.to_string();
        for part in [
            "RECOVER",
            "ann",
            "restored",
            "the order is lost",
            "refund 10.00 EUR",
        ] {
            assert!(log.contains(part), "{part}: {log}");
        }
        let topic = Service::Order.topic(fixture.stack.topic_prefix());
        let records = kafka::read_all(&topic).await;
        let lost = records
            .iter()
            .filter(|it| String::from_utf8_lossy(&it.payload).contains("ORDER_LOST"));
        assert_eq!(lost.count(), 3, "one for each order that had not ended");
        let returned = "SELECT count(*) FROM dead_letters WHERE headers::text LIKE '%StockReturned%'
                        AND parked_at > (SELECT min(at) FROM audit_entries WHERE action = 'RECOVER')";
        assert_eq!(number(&fixture, Service::Order, returned).await, 0);
        fixture.close().await;
    });
}

const LOGGED: &str = "SELECT count(*) FROM audit_entries WHERE action = 'RECOVER'";

async fn interrupt_a_run(fixture: &Fixture) {
    let mut command = command(fixture, &scene::recover_line("--reason restored --yes"));
    let command = command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut running = command.spawn().unwrap();
    eventually("the cases are on record", SOON, async || {
        (number(fixture, Service::Order, LOGGED).await > 0).then_some(())
    })
    .await;
    running.kill().await.unwrap();
}

#[test]
#[ignore = "slow: make test-all"]
fn lost_payments_are_recorded_again_without_a_second_charge() {
    fixture::run(async {
        let mut fixture = Fixture::start("recover-payment", |options| options).await;
        let scene = Box::pin(Scene::lose(&mut fixture, &[Service::Payment])).await;
        let voided = format!(
            "SELECT count(*) FROM payments WHERE status = 'VOIDED' AND payment_id = '{}'",
            scene.unanswered.payment_id
        );
        fixture.api.ended(&scene.unanswered.order_id).await;
        let voided = number(&fixture, Service::Payment, &voided).await;
        assert_eq!(voided, 1, "its undo has not asked the card processor");

        scene.recover(&fixture).await;
        let ends = [Confirmed, Cancelled, Cancelled, Cancelled, Confirmed];
        scene.assert_ends(&fixture, ends.map(Some)).await;
        assert_eq!(scene.refunds(&fixture).await, [0, 1, 1]);

        // The payment that is back on record can be refunded.
        fixture.api.cancel(&scene.paid.order_id).await.unwrap();
        let cancelled = fixture.api.ended(&scene.paid.order_id).await;
        assert_eq!(cancelled.state(), Cancelled);
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn lost_reservations_take_their_stock_again() {
    fixture::run(async {
        let mut fixture = Fixture::start("recover-inventory", |options| options).await;
        let scene = Box::pin(Scene::lose(&mut fixture, &[Service::Inventory])).await;

        // As if a delivery had been lost too: no stock is free.
        let free = format!("SELECT sum(on_hand - reserved)::bigint FROM stock WHERE sku = '{SKU}'");
        let free = number(&fixture, Service::Inventory, &free).await;
        let take = format!("stock adjust {SKU} -{free} --reason lost --accept-restored");
        assert_eq!(run(&fixture, &take).await.0, 0);
        let (exit, plan) = recover(&fixture, "--dry-run").await;
        assert_eq!(
            (exit, lines_of(&plan, &scene.paid, "state")),
            (1, vec!["UNDECIDED"])
        );
        assert!(lines_of(&plan, &scene.paid, "action")[0].contains("tercet stock adjust"));
        fixture.api.adjust(SKU, free).await;

        scene.recover(&fixture).await;
        let ends = [Confirmed, Cancelled, Cancelled, Cancelled, Confirmed];
        scene.assert_ends(&fixture, ends.map(Some)).await;
        assert_eq!(scene.refunds(&fixture).await, [0, 1, 1]);
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn all_databases_are_recovered_together() {
    fixture::run(async {
        let mut fixture = Fixture::start("recover-all", |options| options).await;
        let scene = Box::pin(Scene::lose(&mut fixture, &Service::ALL)).await;
        // The refund's idempotency key belongs to a refund whose row is lost.
        let again = &scene.old_cancelled.order_id;
        cancel_as_operator(&fixture, &scene.old_cancelled).await;
        assert_eq!(fixture.api.ended(again).await.state(), Cancelled);

        scene.recover(&fixture).await;
        scene.assert_ends(&fixture, [None; 5]).await;
        assert_eq!(scene.refunds(&fixture).await, [1, 1, 1]);
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn sound_system_and_wrong_database_get_no_refund() {
    fixture::run(async {
        let fixture = Fixture::start("recover-guards", |options| options).await;
        fixture.api.offer(SKU, STOCK * 1_000).await;
        fixture.copy_database("order", IN_USE, "old").await;
        let first = fixture.api.place(VISA, &[(SKU, 1)]).await;
        fixture.api.ended(&first.order_id).await;

        // The customer is not dropped: a cancel on its way would be refunded after the money is counted.
        let is_done = std::cell::Cell::new(false);
        let customer = async {
            while !is_done.get() {
                let order = fixture.api.place(VISA, &[(SKU, 1)]).await;
                fixture.api.ended(&order.order_id).await;
                fixture.api.cancel(&order.order_id).await.unwrap();
            }
        };
        let operator = async {
            for _ in 0..5 {
                let nothing = (0, Value::Array(Vec::new()));
                assert_eq!(recover(&fixture, "--dry-run").await, nothing);
            }
            is_done.set(true);
        };
        tokio::join!(customer, operator);
        fixture.all_ended(SOON).await;

        let before = money(&fixture).await;
        let database = &fixture.stack.databases()[Service::Order];
        let copy = (database.service_url).replace(&database.name, &fixture.name_of("order", "old"));
        let (exit, error) = recover(
            &fixture,
            &format!("--reason x --yes --wait 1 --order-database {copy}"),
        )
        .await;
        assert_eq!(exit, 4);
        assert!(
            error["error"]["advice"][0]
                .as_str()
                .unwrap()
                .contains("ORDER_DATABASE_URL")
        );
        let later =
            format!("recover --since 2999-01-01T00:00:00Z --dry-run --order-database {copy}");
        let (exit, error) = run(&fixture, &later).await;
        assert!(
            exit == 4 && error.to_string().contains("from before --since"),
            "{error}"
        );
        assert_eq!(money(&fixture).await, before);
        fixture.drop_copy("order", "old").await;
        fixture.close().await;
    });
}

#[test]
fn every_invariant_has_a_remedy_whose_commands_exist() {
    fixture::run(async {
        let kinds = [
            "order",
            "saga",
            "payment",
            "sku",
            "event",
            "aggregate",
            "command",
        ];
        let finding = kinds
            .iter()
            .fold(Finding::about("order", "ID", ""), |it, kind| {
                it.with(kind, "ID")
            });
        for invariant in invariants::ALL {
            let remedy = invariant.remedy(&finding);
            assert!(
                remedy.len() > 20 && !remedy.contains('{'),
                "{}: {remedy}",
                invariant.name
            );
            for mention in remedy.split("tercet ").skip(1) {
                let words = mention.split([' ', ',', ';']).take(2);
                let words = words.take_while(|it| it.starts_with(|c: char| c.is_ascii_lowercase()));
                let help = Command::new(program("tercet"))
                    .arg("help")
                    .args(words)
                    .output();
                assert!(help.await.unwrap().status.success(), "tercet {mention}");
            }
        }
    });
}
