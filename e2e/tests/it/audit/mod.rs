//! `tercet audit` with a card processor that has only Stripe's API.

mod benchmark;
mod during_cancel;
mod other_aggregates;
mod prefix_change;

use std::time::Duration;

use reqwest::Method;
use serde_json::Value;
use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::{eventually, local::free_port};

use crate::{
    fixture::{self, Fixture, SOON},
    recover::scene::{as_owner, run},
};

const SKU: &str = "E2E-AUDIT";
const AUDIT: &str = "audit --settle 0";

async fn confirmed(fixture: &Fixture) -> Order {
    let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
    fixture.api.ended(&order.order_id).await
}

/// The invariants that have findings.
fn broken(audit: &Value) -> Vec<&str> {
    let verdicts = audit["verdicts"].as_array().unwrap().iter();
    let broken = verdicts.filter(|it| !it["findings"].as_array().unwrap().is_empty());
    broken.map(|it| it["invariant"].as_str().unwrap()).collect()
}

#[test]
fn audit_and_reconcile_only_read_and_keep_their_pace() {
    fixture::run(async {
        let fixture = Fixture::start("audit-api", |options| options).await;
        let mut fixture = fixture.with_only_stripes_api().await;
        fixture.api.offer(SKU, 10).await;
        let mut orders = Vec::new();
        for _ in 0..3 {
            orders.push(confirmed(&fixture).await);
        }
        fixture.refund_outside(&orders[0], "300").await;
        fixture
            .payment_when(&orders[0], |it| it.refunded_minor == 300)
            .await;
        fixture.dispute(&orders[1], "needs_response").await;
        fixture.dispute(&orders[1], "lost").await;
        fixture.refund_part(&orders[2], 400).await;
        fixture.fail_refunds(&orders[2]).await;
        fixture.shows_failed_refund(&orders[2], true).await;
        fixture.repay_part(&orders[2], 400).await;
        fixture.shows_failed_refund(&orders[2], false).await;
        fixture.charge_outside(&[]).await;
        fixture.published().await;
        // From here on, all calls are the commands'.
        fixture.stack.terminate(Part::Payment).await.unwrap();
        let before = fixture.stripe.calls().len();

        let (exit, audit) = run(&fixture, &format!("{AUDIT} --gateway-rate 2")).await;
        assert_eq!((exit, &audit["other_charges"]), (0, &1.into()), "{audit:#}");
        let calls = fixture.stripe.calls().split_off(before);
        // The third call of a second is late, by more than any delay of the first could explain.
        let took = calls.last().unwrap().at - calls[0].at;
        assert!(
            calls.len() >= 4 && took > Duration::from_millis(500),
            "{calls:#?}"
        );

        let (_, reconciled) = run(
            &fixture,
            "reconcile --fetch --dry-run --from 1h --until 2999-01-01",
        )
        .await;
        // Three charges, two refunds, the failure of one, and the dispute.
        let found = [
            &reconciled["clean"],
            &reconciled["counts"]["MATCHED"],
            &reconciled["other_programs"]["count"],
        ];
        assert_eq!(
            found.map(Value::to_string),
            ["true", "7", "1"],
            "{reconciled:#}"
        );
        missing_permission_for_sources_is_named(&fixture).await;
        let calls = fixture.stripe.calls().split_off(before);
        assert!(
            calls.iter().all(|it| it.method == Method::GET),
            "{calls:#?}"
        );
        fixture.audit().await;
        charge_from_before_the_database_is_only_counted(&fixture).await;
        fixture.remove().await;
    });
}

/// As a detached copy sees a charge that its original made with an earlier release.
async fn charge_from_before_the_database_is_only_counted(fixture: &Fixture) {
    fixture.charge_unknown_payment().await;
    let (exit, audit) = run(fixture, AUDIT).await;
    assert_eq!((exit, &audit["other_charges"]), (1, &1.into()), "{audit:#}");
    let later = "UPDATE installation SET created_at = now() + interval '1 hour'";
    as_owner(fixture, Service::Payment, later).await;
    let (exit, audit) = run(fixture, AUDIT).await;
    assert_eq!((exit, &audit["other_charges"]), (0, &2.into()), "{audit:#}");
}

async fn missing_permission_for_sources_is_named(fixture: &Fixture) {
    let key = [(
        "PAYMENT_GATEWAY_KEY",
        "rk_test_without_balance_transaction_source",
    )];
    let line = "reconcile --fetch --dry-run --from 1h --until 2999-01-01";
    let (_, refused) = fixture.tercet(line, &key).await;
    assert!(
        refused.contains("rak_balance_transaction_source_read"),
        "{refused}"
    );
}

#[test]
fn source_that_cannot_be_read_is_named_and_the_rest_is_checked() {
    fixture::run(async {
        let fixture = Fixture::start("audit-gaps", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        confirmed(&fixture).await;
        fixture.published().await;
        for without in ["refund", "event"] {
            let path = format!("sim/permissions/rk_test_{without}?without={without}");
            fixture.post_to_processor(&path, &[]).await;
        }
        let closed = format!("127.0.0.1:{}", free_port());
        let gaps = [
            (format!("--gateway http://{closed}"), closed.as_str()),
            ("--gateway-key rk_test_refund".to_owned(), "refunds"),
            ("--gateway-key rk_test_event".to_owned(), "events"),
            (
                format!("--payment-database postgres://ann@{closed}/payment"),
                "payment database",
            ),
        ];
        for (exit, change) in [(5, "+ 0"), (1, "+ 1")] {
            as_owner(
                &fixture,
                Service::Inventory,
                &format!("UPDATE stock SET on_hand = on_hand {change}"),
            )
            .await;
            for (options, named) in &gaps {
                let (code, audit) = run(&fixture, &format!("{AUDIT} {options}")).await;
                assert_eq!(
                    (code, &audit["clean"]),
                    (exit, &false.into()),
                    "{options}: {audit:#}"
                );
                assert!(
                    audit["left_out"].to_string().contains(named),
                    "{options}: {audit:#}"
                );
                assert_eq!(broken(&audit).is_empty(), exit == 5, "{options}: {audit:#}");
            }
        }
        fixture.remove().await;
    });
}

#[test]
fn since_checks_an_old_order_only_if_it_has_changed() {
    fixture::run(async {
        let mut fixture = Fixture::start("audit-since", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        let (unchanged, refunded) = (confirmed(&fixture).await, confirmed(&fixture).await);
        let failing = confirmed(&fixture).await;
        fixture.refund_part(&failing, 400).await;
        fixture.shows_withdrawn(&failing, 400).await;
        fixture.published().await;
        let since = next_second(&fixture).await;
        fixture.refund_part(&refunded, 100).await;
        fixture.shows_withdrawn(&refunded, 100).await;
        fixture.published().await;
        let (exit, audit) = run(&fixture, &format!("{AUDIT} --since {since}")).await;
        assert_eq!(exit, 0, "{audit:#}");

        // The topics are read from some minutes earlier, so they would name all three orders.
        let line = format!(
            "{AUDIT} --skip-topics --since {}",
            next_second(&fixture).await
        );
        let wrong = format!(
            "UPDATE orders SET total_minor = 1 WHERE id = '{}'",
            unchanged.order_id
        );
        as_owner(&fixture, Service::Order, &wrong).await;
        assert_eq!(run(&fixture, AUDIT).await.0, 1);
        let (exit, audit) = run(&fixture, &line).await;
        assert_eq!(exit, 0, "{audit:#}");

        // No row changes, so only the card processor can name these orders.
        let intent = fixture.payment(&refunded).await.unwrap().gateway_payment_id;
        fixture.stack.terminate(Part::Payment).await.unwrap();
        fixture
            .post_to_processor(
                "v1/refunds",
                &[("payment_intent", &intent), ("amount", "300")],
            )
            .await;
        fixture.fail_refunds(&failing).await;
        let findings = eventually("both changes are findings", SOON, async || {
            let text = run(&fixture, &line).await.1["verdicts"].to_string();
            [&refunded, &failing]
                .iter()
                .all(|it| text.contains(&it.payment_id))
                .then_some(text)
        });
        assert!(!findings.await.contains(&unchanged.order_id));
        fixture.remove().await;
    });
}

/// Waits for it, because the card processor's times are in seconds.
async fn next_second(fixture: &Fixture) -> String {
    let next = r#"SELECT to_char(now() AT TIME ZONE 'UTC' + interval '1 second', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')"#;
    let next: String = sqlx::query_scalar(next)
        .fetch_one(&fixture.pools.order)
        .await
        .unwrap();
    eventually("the next second has begun", SOON, async || {
        let has_begun = sqlx::query_scalar("SELECT now() > $1::timestamptz").bind(&next);
        has_begun
            .fetch_one(&fixture.pools.order)
            .await
            .unwrap_or(false)
            .then_some(())
    })
    .await;
    next
}
