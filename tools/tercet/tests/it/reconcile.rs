//! `tercet reconcile` with a payment database and a report from a spreadsheet.

use std::{fs, process::Command};

use serde_json::{Value, json};
use tempfile::TempDir;
use tercet_payment::MIGRATIONS;
use tercet_testbed::postgres::TestDatabase;

const HEADER: &str = "Balance transaction ID;Created (UTC);Currency;Gross;Reporting category;\
                      payment_metadata[payment_id];Customer facing amount;Customer facing currency";

struct Scene {
    database: TestDatabase,
    folder: TempDir,
}

fn payment(number: i32) -> String {
    format!("00000000-0000-0000-0000-{number:012}")
}

fn charge(number: i32, dollars: &str) -> String {
    format!(
        "txn_{number};31.01.2026 14:05;eur;1.100,00 €;charge;{};{dollars};usd",
        payment(number)
    )
}

impl Scene {
    /// So many payments of 1234.50 USD, and a report with these rows.
    async fn new(payments: i32, rows: &[String]) -> Self {
        let database = TestDatabase::migrated("payment", &MIGRATIONS).await;
        let insert = "
            INSERT INTO payments (payment_id, order_id, status, amount_minor, captured_minor, currency, version)
            SELECT lpad(n::text, 32, '0')::uuid, gen_random_uuid(), 'CHARGED', 123450, 123450, 'USD', 1
              FROM generate_series(1, $1) AS n";
        sqlx::query(insert)
            .bind(payments)
            .execute(database.pool())
            .await
            .unwrap();
        let folder = TempDir::new().unwrap();
        let report = format!("January\r\n{HEADER}\r\n{}\r\n", rows.join("\r\n"));
        fs::write(folder.path().join("report.csv"), report).unwrap();
        Self { database, folder }
    }

    /// The exit code, stdout and stderr.
    fn reconcile(&self, options: &str) -> (i32, String, String) {
        let output = Command::new(env!("CARGO_BIN_EXE_tercet"))
            .args(
                "reconcile --dry-run --report report.csv --from 2000-01-01 --until 2999-01-01"
                    .split(' '),
            )
            .args(options.split_whitespace())
            .env(
                "PAYMENT_DATABASE_URL",
                self.database.url_as("payment_service"),
            )
            .current_dir(&self.folder)
            .output()
            .unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (
            output.status.code().unwrap(),
            text(output.stdout),
            text(output.stderr),
        )
    }

    fn file(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.folder.path().join(name)).ok()
    }
}

#[tokio::test]
async fn converted_payment_matches_and_other_rows_are_listed() {
    let payout = "txn_9;31.01.2026;eur;(7,00);payout;;;".to_owned();
    let scene = Scene::new(
        1,
        &[charge(1, "$1.234,50"), payout, "Summe;;;1.093,00".into()],
    )
    .await;
    let expected = "\
skipped as a title or note: row 1
skipped as a total: row 5
not compared: 1 × payout, -7.00 EUR
converted: 1 of the movements, settled as 1100.00 EUR
checked for missing rows from 2000-01-01T00:00:00Z until 2999-01-01T00:00:00Z
1234.50 USD here, 1234.50 USD there
no difference, 1 movements matched
";
    assert_eq!(scene.reconcile(""), (0, expected.into(), String::new()));
}

#[tokio::test]
async fn one_difference_is_written_in_the_singular() {
    let dispute = format!("txn_1;31.01.2026;eur;5,50-;dispute;{};;", payment(1));
    let (_, text, _) = Scene::new(0, &[dispute]).await.reconcile("");
    assert!(
        text.contains("1 difference") && !text.contains("1 differences"),
        "{text}"
    );
}

#[tokio::test]
async fn formulas_stay_text_in_csv_and_json() {
    let dispute = format!("=1+1,@A1\x1b;31.01.2026;eur;5,50-;dispute;{};;", payment(1));
    let scene = Scene::new(0, &[dispute]).await;
    let (_, json, _) = scene.reconcile("--json --csv out.csv");
    let json: Value = serde_json::from_str(&json).unwrap();
    let escaped = r"'=1+1,'@A1\u{1b}";
    assert_eq!(json["differences"][0]["transaction"], escaped);
    let row = format!(
        "MISSING_HERE;dispute;3;{};;{escaped};;;;-5,50;EUR;;",
        payment(1)
    );
    assert_eq!(scene.file("out.csv").unwrap().lines().nth(1), Some(&*row));
}

#[tokio::test]
async fn refused_report_writes_nothing() {
    let scene = Scene::new(1, &[charge(1, "1234,5"), charge(2, "#REF!")]).await;
    let expected = "\
error: cannot read report.csv: row 4, column customer_facing_amount: \"#REF!\" is not an amount
 next: write a number such as -1234.50
";
    assert_eq!(
        scene.reconcile("--csv out.csv --metrics out.prom"),
        (1, String::new(), expected.into())
    );
    assert_eq!(
        (scene.file("out.csv"), scene.file("out.prom")),
        (None, None)
    );
    assert_eq!(scene.reconcile("--csv ./report.csv").0, 2);
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn report_that_is_sorted_on_disk_has_every_difference() {
    let mut rows: Vec<_> = (2..=35_000)
        .rev()
        .map(|n| charge(n, if n % 100 == 0 { "1234,5" } else { "1" }))
        .collect();
    rows.push(rows[0].clone());
    let scene = Scene::new(35_000, &rows).await;
    let json: Value = serde_json::from_str(&scene.reconcile("--json").1).unwrap();
    let counts = json!({
        "MATCHED": 350, "AMOUNT_DIFFERS": 34_649, "DUPLICATE": 1, "MISSING_THERE": 1, "MISSING_HERE": 0,
    });
    assert_eq!(json["counts"], counts);
    let (missing, reported) = json["differences"]
        .as_array()
        .unwrap()
        .split_last()
        .unwrap();
    assert_eq!(missing["payment_id"], payment(1));
    assert_eq!(reported.len(), 34_650);
    assert!(reported.is_sorted_by_key(|it| it["row"].as_u64()));
}
