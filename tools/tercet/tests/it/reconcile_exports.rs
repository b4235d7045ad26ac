//! `tercet reconcile` with Stripe's exports: rows without metadata, local times, and rows of other programs.

use std::{fs, process::Command};

use serde_json::{Value, json};
use tempfile::TempDir;
use tercet_payment::MIGRATIONS;
use tercet_testbed::postgres::TestDatabase;
use uuid::Uuid;

const ITEMIZED: &str = "balance_transaction_id,created_utc,currency,gross,reporting_category";
const METADATA: &str = "payment_metadata[payment_id],refund_metadata[refund_id]";
const HISTORY: &str = "id,Type,Source,Amount,Fee,Currency,Created (UTC),Description";
const DAY: &str = "--from 2026-03-02 --until 2026-03-03";

/// Payment `n` is of `n` times 10.00 EUR, with the ids `pi_n` and `ch_n`.
const PAYMENTS: &str = "
    INSERT INTO payments (payment_id, order_id, status, amount_minor, captured_minor, currency, version,
                          gateway_intent_id, gateway_charge_id, created_at, updated_at)
    SELECT lpad(n::text, 32, '0')::uuid, gen_random_uuid(), 'CHARGED', n * 1000, n * 1000, 'EUR', 1,
           'pi_' || n, 'ch_' || n, at::timestamptz, at::timestamptz
      FROM unnest($1::text[]) WITH ORDINALITY AS times (at, n);";

/// Of payment 1: Tercet's refunds of 3.00 and 4.00 EUR, and one of 1.00 that failed. Of payment 2: a dispute that was won.
const LATER: &str = "
    INSERT INTO refunds (refund_id, payment_id, amount_minor, origin, status, gateway_refund_id, created_at, updated_at)
    SELECT lpad(n::text, 32, '0')::uuid, lpad('1', 32, '0')::uuid, n, 'PERSON', 'SUCCEEDED', 're_' || n,
           '2026-03-02 13:00Z', '2026-03-02 13:00Z' FROM unnest(ARRAY[300, 400]) AS n;
    INSERT INTO processor_refunds (id, payment_id, amount_minor, status, created_at, recorded_at, updated_at)
    VALUES ('re_1', lpad('1', 32, '0')::uuid, 100, 'FAILED',
            '2026-03-02 13:00Z', '2026-03-02 13:00Z', '2026-03-02 14:00Z');
    INSERT INTO disputes (id, payment_id, amount_minor, status, reason, created_at, recorded_at, updated_at)
    VALUES ('du_2', lpad('2', 32, '0')::uuid, 2000, 'WON', 'general',
            '2026-03-02 13:00Z', '2026-03-02 13:00Z', '2026-03-02 14:00Z')";

/// The category, the type, the amount, the payment and the object of every movement of [`Shop::with_later`].
const MOVEMENTS: [(&str, &str, &str, u8, &str); 8] = [
    ("charge", "charge", "10.00", 1, "ch_1"),
    ("charge", "payment", "20.00", 2, "ch_2"),
    ("refund", "refund", "-4.00", 1, "re_400"),
    ("refund", "payment_refund", "-3.00", 1, "re_300"),
    ("refund", "refund", "-1.00", 1, "re_1"),
    ("refund_failure", "refund_failure", "1.00", 1, "re_1"),
    ("dispute", "adjustment", "-20.00", 2, "du_2"),
    ("dispute_reversal", "adjustment", "20.00", 2, "du_2"),
];

fn id(number: u32) -> String {
    format!("00000000-0000-0000-0000-{number:012}")
}

fn report(header: &str, rows: impl IntoIterator<Item = String>) -> String {
    rows.into_iter()
        .fold(format!("{header}\n"), |all, row| all + &row + "\n")
}

/// Of [`MOVEMENTS`], with further columns.
fn itemized(columns: &str, cells: impl Fn(u8, &str) -> String) -> String {
    let rows = MOVEMENTS.iter().zip(1..);
    let rows = rows.map(|((category, _, amount, payment, object), n)| {
        let cells = cells(*payment, object);
        format!("txn_{n},2026-03-02 13:00:00,eur,{amount},{category},{cells}")
    });
    report(&format!("{ITEMIZED},{columns}"), rows)
}

struct Shop {
    database: TestDatabase,
    folder: TempDir,
}

struct Outcome {
    json: Value,
    text: String,
    advice: String,
}

impl Shop {
    async fn new(charged_at: &[&str]) -> Self {
        let database = TestDatabase::migrated("payment", &MIGRATIONS).await;
        let insert = sqlx::query(PAYMENTS).bind(charged_at);
        insert.execute(database.pool()).await.unwrap();
        let folder = TempDir::new().unwrap();
        Self { database, folder }
    }

    async fn with_later() -> Self {
        let shop = Self::new(&["2026-03-02 12:00Z"; 2]).await;
        shop.run(LATER).await;
        shop
    }

    async fn run(&self, sql: &'static str) {
        let pool = self.database.pool();
        sqlx::raw_sql(sql).execute(pool).await.unwrap();
    }

    /// Checks that the text, the JSON, the metrics and the exit code give the same verdict.
    fn reconcile(&self, report: &str, options: &str) -> Outcome {
        fs::write(self.folder.path().join("report.csv"), report).unwrap();
        let [text, json] = ["", "--json"].map(|output| {
            let line = format!(
                "reconcile --dry-run --report report.csv --csv out.csv --metrics out.prom {options} {output}"
            );
            let database = self.database.url_as("payment_service");
            Command::new(env!("CARGO_BIN_EXE_tercet"))
                .args(line.split_whitespace())
                .env("PAYMENT_DATABASE_URL", database)
                .current_dir(&self.folder)
                .output()
                .unwrap()
        });
        let advice = String::from_utf8(text.stderr).unwrap();
        let exits = [text.status.code(), json.status.code()];
        let json: Value = serde_json::from_slice(&json.stdout).expect(&advice);
        let text = String::from_utf8(text.stdout).unwrap();
        let is_clean = json["clean"] == true;
        assert_eq!(exits, [Some(i32::from(!is_clean)); 2], "{text}");
        assert_eq!(text.contains("no difference"), is_clean, "{text}");
        let metrics = self.file("out.prom");
        let is_quiet = |line: &str| line.ends_with(" 0") || line.contains("\"matched\"");
        assert_eq!(
            metrics
                .lines()
                .filter(|it| it.starts_with("tercet_settlement"))
                .all(is_quiet),
            is_clean,
            "{metrics}"
        );
        Outcome { json, text, advice }
    }

    fn file(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }
}

impl Outcome {
    /// `expected` has each difference and each uncompared entry, with its row or else its payment's number.
    #[track_caller]
    fn assert(&self, matched: usize, expected: &[&str]) {
        let list = |name: &str| self.json[name].as_array().unwrap();
        let entries = list("differences").iter().chain(list("uncompared"));
        let found = entries.map(|it| {
            let what = it["kind"].as_str().or(it["reason"].as_str()).unwrap();
            match it["payment_id"].as_str().filter(|_| it["row"].is_null()) {
                Some(id) => format!("{what} payment {}", id.trim_start_matches(['0', '-'])),
                None => format!("{what} row {}", it["row"]),
            }
        });
        assert_eq!(found.collect::<Vec<_>>(), expected, "{}", self.text);
        assert_eq!(self.json["counts"]["MATCHED"], matched, "{}", self.text);
        let is_clean = expected.iter().all(|it| it.starts_with("OTHER_PROGRAM"));
        assert_eq!(self.json["clean"], is_clean, "{}", self.text);
    }
}

#[tokio::test]
async fn rows_without_metadata_match_by_the_processors_ids() {
    let shop = Shop::with_later().await;
    let reports = [
        itemized("payment_intent_id", |payment, _| format!("pi_{payment}")),
        itemized("source_id", |_, object| object.to_owned()),
        itemized("charge_id", |payment, _| format!("ch_{payment}")),
    ];
    for report in &reports {
        shop.reconcile(report, DAY).assert(8, &[]);
    }

    let rules = tercet_payment_model::MODEL.archive_rules.unwrap();
    let payments: Vec<Uuid> = [1, 2].map(|n| id(n).parse().unwrap()).into();
    for statement in rules.sums {
        let keep = sqlx::query(*statement).bind(&payments);
        keep.execute(shop.database.pool()).await.unwrap();
    }
    shop.run("TRUNCATE payments CASCADE").await;
    for report in &reports {
        shop.reconcile(report, DAY).assert(8, &[]);
    }
}

#[tokio::test]
async fn refund_without_id_needs_its_amount_and_time() {
    let shop = Shop::with_later().await;
    let report = itemized("payment_intent_id", |payment, _| format!("pi_{payment}"));
    let other_amount = report.replace("-4.00", "-4.50");
    let other_month = report.replace("03-02 13:00:00,eur,-4", "04-02 13:00:00,eur,-4");
    for report in [other_amount, other_month] {
        shop.reconcile(&report, DAY)
            .assert(7, &["MISSING_HERE row 4", "MISSING_THERE payment 1"]);
    }
    let twice = format!("{report}txn_9,2026-03-02 13:00:00,eur,-4.00,refund,pi_1\n");
    shop.reconcile(&twice, DAY).assert(8, &["DUPLICATE row 10"]);
}

#[tokio::test]
async fn refund_without_saved_id_needs_metadata_or_its_charge() {
    let shop = Shop::with_later().await;
    shop.run("UPDATE refunds SET gateway_refund_id = NULL")
        .await;
    let report = itemized("source_id,refund_metadata[refund_id]", |_, object| {
        let own = object.strip_prefix("re_").filter(|it| *it != "1");
        let refund_id = own.map(|it| id(it.parse().unwrap()));
        format!("{object},{}", refund_id.unwrap_or_default())
    });
    shop.reconcile(&report, DAY).assert(8, &[]);
    let with_charges = itemized("source_id,charge_id", |n, object| {
        format!("{object},ch_{n}")
    });
    shop.reconcile(&with_charges, DAY).assert(8, &[]);
    shop.reconcile(&report.replace(&id(400), ""), DAY).assert(
        7,
        &["UNIDENTIFIED_ROW row 4", "MAYBE_UNIDENTIFIED payment 1"],
    );
}

#[tokio::test]
async fn balance_history_is_matched_with_and_without_charge_ids() {
    let shop = Shop::with_later().await;
    let history = |columns: &str, cells: fn(&str, u8) -> String| {
        let rows = MOVEMENTS.iter().zip(1..);
        let rows = rows.map(|((category, kind, amount, payment, _), n)| {
            let (amount, cells) = (amount.replace('.', ","), cells(category, *payment));
            format!(
                "txn_{n},{kind},ch_{payment},\"{amount}\",\"0,25\",eur,2026-03-02 13:00,{cells}"
            )
        });
        let payout = "txn_9,payout,po_1,\"-5,00\",\"0,00\",eur,2026-03-02 13:00,".to_owned();
        report(&format!("\u{feff}{HISTORY}{columns}"), rows.chain([payout]))
    };
    let plain = history("", |_, _| String::new());
    shop.reconcile(&plain, DAY).assert(8, &[]);

    shop.run("UPDATE payments SET gateway_charge_id = NULL")
        .await;
    let mut with_metadata = history(",payment_id (metadata)", |category, payment| {
        let metadata = (category == "charge").then(|| id(payment.into()));
        format!(",{}", metadata.unwrap_or_default())
    });
    with_metadata += "txn_10,refund,ch_shop,\"-7,00\",0,eur,2026-03-02 13:00,,\n\
                      txn_11,charge,ch_shop,\"7,00\",0,eur,2026-03-02 12:00,,\n";
    shop.reconcile(&with_metadata, DAY)
        .assert(8, &["OTHER_PROGRAM row 11", "OTHER_PROGRAM row 12"]);
}

#[tokio::test]
async fn unidentified_row_is_neither_clean_nor_missing() {
    let shop = Shop::new(&["2026-03-02 12:00Z"; 3]).await;
    shop.run("UPDATE payments SET gateway_charge_id = NULL WHERE amount_minor = 2000")
        .await;
    let row = |n| format!("txn_{n},charge,ch_{n},{n}0.00,0.25,eur,2026-03-02 12:00,");
    let history = report(HISTORY, [1, 2].map(row));
    let outcome = shop.reconcile(&history, DAY);
    outcome.assert(
        1,
        &[
            "MISSING_THERE payment 3",
            "UNIDENTIFIED_ROW row 3",
            "MAYBE_UNIDENTIFIED payment 2",
        ],
    );
    assert_eq!(outcome.json["uncompared"][0]["source"], "ch_2");
    assert!(outcome.advice.contains("payment_metadata[payment_id]"));

    let converted = history.replace("20.00,0.25,eur", "21.70,0.25,usd");
    assert_eq!(
        shop.reconcile(&converted, DAY).json["differences"],
        json!([])
    );
}

#[tokio::test]
async fn rows_of_other_programs_are_listed_and_ours_stay_findings() {
    let shop = Shop::new(&["2026-03-02 12:00Z"]).await;
    let header = format!("{ITEMIZED},payment_intent_id,{METADATA}");
    let row = |cells: &str| format!("txn_1,2026-03-02 12:00:00,eur,10.00,charge,{cells},");
    let reconcile =
        |rows: &[&str]| shop.reconcile(&report(&header, rows.iter().map(|it| row(it))), DAY);
    let ours = format!("pi_1,{}", id(1));
    reconcile(&[&ours, "pi_a,7041", "pi_b,"])
        .assert(1, &["OTHER_PROGRAM row 3", "OTHER_PROGRAM row 4"]);
    reconcile(&["pi_1,edited"]).assert(1, &[]);
    reconcile(&[&ours, &format!("pi_9,{}", id(9))]).assert(1, &["MISSING_HERE row 3"]);
    for damaged in ["#REF!", &id(9)[1..]] {
        reconcile(&[&ours, &format!("pi_9,{damaged}")]).assert(1, &["UNIDENTIFIED_ROW row 3"]);
    }

    let mut many = vec!["pi_a,7041"; 25];
    many.push(&ours);
    let outcome = reconcile(&many);
    for line in ["and 5 more", "of other programs: 25 rows, 250.00 EUR"] {
        assert!(outcome.text.contains(line), "{}", outcome.text);
    }
    assert_eq!(outcome.json["uncompared"].as_array().unwrap().len(), 25);
    assert_eq!(shop.file("out.csv").matches("\nOTHER_PROGRAM,").count(), 25);
}

/// Of the payments 1 and 3, at these times.
fn first_and_third(column: &str, times: [&str; 2]) -> String {
    let header = format!("{ITEMIZED},{METADATA}").replace("created_utc", column);
    let rows = [1, 3].into_iter().zip(times);
    let rows = rows.map(|(n, time)| format!("txn_{n},{time},eur,{n}0.00,charge,{},", id(n)));
    report(&header, rows)
}

#[tokio::test]
async fn charge_missing_from_a_local_day_is_never_clean() {
    // 00:10, 09:00 and 23:50 of 2 March in Auckland, and then the next morning.
    let times = [
        "2026-03-01 11:10Z",
        "2026-03-01 20:00Z",
        "2026-03-02 10:50Z",
        "2026-03-02 19:00Z",
    ];
    let shop = Shop::new(&times).await;
    let report = first_and_third("created", ["2026-03-02 00:10:00", "2026-03-02 23:50:00"]);
    for period in ["", DAY] {
        shop.reconcile(&report, &format!("--time-zone Pacific/Auckland {period}"))
            .assert(2, &["MISSING_THERE payment 2"]);
        let outcome = shop.reconcile(&report, period);
        assert_eq!(outcome.json["uncompared"][0]["payment_id"], id(2));
        assert_eq!(outcome.json["clean"], false);
        assert!(outcome.advice.contains("--time-zone"), "{}", outcome.advice);
    }
}

#[tokio::test]
async fn movement_that_the_period_leaves_open_is_not_checked() {
    let times = [
        "2026-03-02 10:00Z",
        "2026-03-02 15:00Z",
        "2026-03-02 11:00Z",
        "2026-03-03 10:00Z",
    ];
    let shop = Shop::new(&times).await;
    let open = ["MAYBE_OUTSIDE_PERIOD payment 2"];
    let report = first_and_third("created_utc", ["2026-03-02 10:00", "2026-03-02 11:00"]);
    shop.reconcile(&report, "").assert(2, &open);
    shop.reconcile(&report, "--from 2026-03-02")
        .assert(2, &open);
    shop.reconcile(&report, "--until 2026-03-02T12:00")
        .assert(2, &[]);
    shop.reconcile(&first_and_third("created_utc", ["2026-03-02"; 2]), "")
        .assert(2, &open);

    for options in [
        "",
        "--from 2026-03-02",
        "--from 2026-03-02 --until 2026-03-02",
    ] {
        let outcome = shop.reconcile(ITEMIZED, options);
        assert_eq!(outcome.json["not_checked"][0]["reason"], "NO_PERIOD");
        assert!(outcome.text.contains("4 not checked"), "{}", outcome.text);
    }
    shop.reconcile(ITEMIZED, "--from 2026-03-04 --until 2026-03-05")
        .assert(0, &[]);

    shop.run("UPDATE payments SET updated_at = '2026-03-03 00:00:01Z' WHERE amount_minor = 2000")
        .await;
    shop.reconcile(&report, DAY).assert(2, &open);
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn ids_that_are_sorted_on_disk_find_their_payments() {
    let shop = Shop::new(&vec!["2026-03-02 12:00Z"; 35_000]).await;
    let row = |n| format!("txn_{n},charge,ch_{n},{n}0.00,0.25,eur,2026-03-02 12:00,");
    shop.reconcile(&report(HISTORY, (2..=35_001).map(row)), DAY)
        .assert(
            34_999,
            &["MISSING_THERE payment 1", "UNIDENTIFIED_ROW row 35001"],
        );
}
