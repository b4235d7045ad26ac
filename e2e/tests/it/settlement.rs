//! The processor's settlement report against the payments, and the ledger against the payments and
//! the processor.

use std::{path::PathBuf, time::Duration};

use serde_json::Value;
use sqlx::{Connection as _, PgConnection};
use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_inspect::audit;
use tercet_testbed::eventually;
use tokio::process::Command;
use uuid::Uuid;

use crate::fixture::{self, Fixture, SOON, program};

const SKU: &str = "E2E-SETTLEMENT";

/// The current report after `change`, and the output of `tercet reconcile` for it.
async fn reconcile(
    fixture: &Fixture,
    options: &[&str],
    change: impl FnOnce(&mut Vec<String>),
) -> (i32, Value) {
    let url = format!("{}/sim/settlement", fixture.stack.url(Part::Gateway));
    let report = reqwest::get(url).await.unwrap().text().await.unwrap();
    let mut lines = report.lines().map(str::to_owned).collect();
    change(&mut lines);
    let file: PathBuf = fixture.stack.directory().join("settlement.csv");
    std::fs::write(&file, lines.join("\n")).unwrap();
    let answer = Command::new(program("tercet"))
        .args(["reconcile", "--json", "--report"])
        .arg(&file)
        // The whole period: a movement without a line is missing.
        .args([
            "--from",
            "2000-01-01T00:00:00Z",
            "--until",
            "2999-01-01T00:00:00Z",
        ])
        .args(options)
        .env("PAYMENT_DATABASE_URL", &fixture.sources.payment_database)
        .env(
            "TERCET_PAYMENT_URL",
            format!("http://{}", fixture.stack.address(Part::Payment)),
        )
        .output()
        .await
        .unwrap();
    let printed = String::from_utf8_lossy(&answer.stderr);
    let json = serde_json::from_slice(&answer.stdout).unwrap_or_else(|_| panic!("{printed}"));
    (answer.status.code().unwrap(), json)
}

fn unchanged(_: &mut Vec<String>) {}

/// Both sides agree on this many movements.
pub(crate) async fn agreed(fixture: &Fixture) -> u64 {
    let (exit, report) = reconcile(fixture, &[], unchanged).await;
    assert_eq!(
        (exit, &report["clean"]),
        (0, &Value::Bool(true)),
        "{report}"
    );
    let (_, by_source) = reconcile(fixture, &[], |lines| {
        let ignored = lines[0].replace("metadata", "ignored");
        lines[0] = ignored.replace("payment_intent_id", "ignored");
    })
    .await;
    assert_eq!(by_source, report, "the sources' ids alone give the same");
    report["counts"]["MATCHED"].as_u64().unwrap()
}

async fn ordered(fixture: &Fixture, card: &'static str) -> Order {
    let order = fixture.api.place(card, &[(SKU, 1)]).await;
    fixture.api.ended(&order.order_id).await
}

#[test]
#[ignore = "slow: make test-all"]
fn every_kind_of_difference_is_reported() {
    fixture::run(async {
        let fixture = Fixture::start("settlement", |options| options).await;
        fixture.api.offer(SKU, 9).await;
        let first = ordered(&fixture, "pm_card_visa").await;
        let mut paid = vec![first.payment_id.clone()];
        for _ in 0..3 {
            paid.push(ordered(&fixture, "pm_card_visa").await.payment_id);
        }
        ordered(&fixture, "pm_card_chargeDeclined").await;
        let part = refund_part(&fixture, &paid[0]).await;
        fixture.shows_withdrawn(&first, 600).await;
        fixture.published().await;
        assert_eq!(agreed(&fixture).await, 5, "four charges and a part");
        let (_, report) = reconcile(&fixture, &[], unchanged).await;
        assert_eq!(report["totals"]["EUR"]["here_minor"], 3_400);

        let stranger = Uuid::now_v7().to_string();
        let (exit, report) = reconcile(&fixture, &["--dry-run"], |lines| {
            let at = |lines: &[String], id: &str| {
                lines.iter().position(|line| line.contains(id)).unwrap()
            };
            let dearer = at(lines, &paid[1]);
            lines[dearer] = lines[dearer].replace(",10.00,", ",10.01,");
            let again = lines[at(lines, &paid[2])].clone();
            lines.push(again.replace("txn_", "txn_0"));
            lines.push(again.replace(&paid[2], &stranger));
            lines.remove(at(lines, &part));
            lines.remove(at(lines, &paid[3]));
        })
        .await;
        assert_eq!(exit, 1);
        let differences = report["differences"].as_array().unwrap().iter();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let mut found: Vec<_> = differences
            .map(|it| (text(&it["kind"]), text(&it["payment_id"])))
            .collect();
        found.sort();
        let mut expected = [
            ("AMOUNT_DIFFERS", &paid[1]),
            ("DUPLICATE", &paid[2]),
            ("MISSING_HERE", &stranger),
            ("MISSING_THERE", &paid[0]),
            ("MISSING_THERE", &paid[3]),
        ]
        .map(|(kind, payment)| (kind.to_owned(), payment.clone()));
        expected.sort();
        assert_eq!(found, expected);
        changed_entry_is_named(&fixture, &paid[1]).await;
        fixture.close().await;
    });
}

/// Through the command, as an operator does it. Returns the refund's ID.
async fn refund_part(fixture: &Fixture, payment: &str) -> String {
    let id = Uuid::now_v7().to_string();
    let refund = async || {
        let answer = Command::new(program("tercet"))
            .args(["payment", "refund", payment, "6.00", "--id", &id])
            .args(["--json", "--actor", "ada", "--reason", "a broken cup"])
            .env(
                "TERCET_PAYMENT_URL",
                format!("http://{}", fixture.stack.address(Part::Payment)),
            )
            .output()
            .await
            .unwrap();
        assert!(
            answer.status.success(),
            "{}",
            String::from_utf8_lossy(&answer.stderr)
        );
        let json: Value = serde_json::from_slice(&answer.stdout).unwrap();
        (json[0]["state"] == "SUCCEEDED").then_some(())
    };
    eventually("the part is refunded", SOON, refund).await;
    id
}

/// One ledger entry is falsified, and the audit names its payment. Then the entry is restored.
async fn changed_entry_is_named(fixture: &Fixture, payment: &str) {
    let mut database = PgConnection::connect(&fixture.sources.payment_database)
        .await
        .unwrap();
    let refused = falsify(&mut database, payment, 1).await;
    assert!(refused.is_err(), "the constraint sees a change, too");
    let unguarded = "SET session_replication_role = replica";
    sqlx::query(unguarded).execute(&mut database).await.unwrap();
    falsify(&mut database, payment, 1).await.unwrap();

    let report = audit::audit(&fixture.sources, Duration::ZERO)
        .await
        .unwrap();
    let named: Vec<_> = report
        .findings()
        .map(|(invariant, finding)| (invariant, finding.ids["payment"].as_str()))
        .collect();
    let expected = ["LEDGER_SUMS_TO_ZERO", "LEDGER_EQUALS_THE_PAYMENTS"];
    assert_eq!(named, expected.map(|invariant| (invariant, payment)));
    falsify(&mut database, payment, -1).await.unwrap();
}

async fn falsify(database: &mut PgConnection, payment: &str, by: i64) -> sqlx::Result<()> {
    sqlx::query(
        "UPDATE ledger_entries SET amount_minor = amount_minor + $2
          WHERE payment_id = $1 AND account = 'PROCESSOR'",
    )
    .bind(payment.parse::<Uuid>().unwrap())
    .bind(by)
    .execute(database)
    .await
    .map(drop)
}

/// The order is cancelled, the processor confirms the cancelled intent, and charges it
/// nevertheless.
#[test]
fn charge_after_cancellation_is_refunded_once() {
    fixture::run(async {
        let fixture = Fixture::start("late-charge", |options| options).await;
        fixture.api.offer(SKU, 5).await;
        let order = fixture
            .api
            .place("pm_sim_cancel_forgotten", &[(SKU, 1)])
            .await;
        fixture.charging(&order).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        fixture.api.ended(&order.order_id).await;
        assert!(fixture.api.release(&order.payment_id).await);
        let taken = eventually("the call is accepted", SOON, async || {
            let (_, report) = reconcile(&fixture, &["--dry-run"], unchanged).await;
            let late = report["differences"].as_array()?.first()?.clone();
            (late["state"] == "VOIDED").then_some(late)
        });
        let taken = taken.await;
        assert_eq!(taken["kind"], "MISSING_HERE");
        assert_eq!(taken["payment_id"], *order.payment_id);

        assert_eq!(reconcile(&fixture, &[], unchanged).await.0, 1);
        eventually("both sides agree", SOON, async || {
            let (exit, report) = reconcile(&fixture, &["--dry-run"], unchanged).await;
            (exit == 0 && report["counts"]["MATCHED"] == 2).then_some(())
        })
        .await;
        fixture.close().await;
    });
}
