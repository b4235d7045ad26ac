use serde_json::{Value, json};
use tercet_spreadsheet::{DateOrder, Decimal, Problem};
use time::macros::datetime;

use super::*;

const HEADER: &str = "balance_transaction_id,created_utc,currency,gross,reporting_category,\
                      payment_metadata[payment_id],refund_metadata[refund_id]";
const PAYMENT: &str = "00000000-0000-0000-0000-000000000001";
const REFUND: &str = "00000000-0000-0000-0000-000000000002";
const TIME: &str = "2026-01-31 14:05:09";

const HISTORY: &str = "id,Created (UTC),Currency,Type,Source,Amount,Description";

/// Each row has the last four columns.
fn history(rows: &[&str]) -> String {
    let rows = rows
        .iter()
        .map(|it| format!("txn_1,2026-01-31 14:05,eur,{it}\n"));
    format!("{HISTORY}\n{}", rows.collect::<Vec<_>>().concat())
}

fn sample() -> String {
    format!(
        "{HEADER}\ntxn_1,{TIME},eur,1234.50,charge,{PAYMENT},\ntxn_2,{TIME},eur,-8.90,refund,{PAYMENT},{REFUND}\n"
    )
}

fn read_with(
    report: impl AsRef<[u8]>,
    options: &Options,
) -> anyhow::Result<(Vec<Reported>, Contents)> {
    let mut rows = Vec::new();
    let contents = read(report.as_ref(), options, |row, _| {
        rows.push(row);
        Ok(())
    })?;
    rows.sort_by_key(|it| it.row);
    Ok((rows, contents))
}

fn rows(report: impl AsRef<[u8]>) -> Vec<Reported> {
    read_with(report, &Options::default()).unwrap().0
}

fn contents(report: &str) -> Value {
    json!(read_with(report, &Options::default()).unwrap().1)
}

#[track_caller]
fn assert_refused(report: impl AsRef<[u8]>, expected: &str) {
    let error = read_with(report, &Options::default()).unwrap_err();
    assert!(
        error.is::<Problem>() && error.to_string().contains(expected),
        "{error}"
    );
}

fn charges<'a>(values: impl Iterator<Item = [&'a str; 3]>) -> String {
    let rows = values.map(|it| format!("\ntxn_1,\"{}\",charge,,", it.join("\",\"")));
    HEADER.to_owned() + &rows.collect::<Vec<_>>().concat()
}

fn with_amounts(currency: &str, amounts: &[&str]) -> String {
    charges(amounts.iter().map(|amount| [TIME, currency, amount]))
}

fn with_times(times: &[&str]) -> String {
    charges(times.iter().map(|time| [time, "eur", "1"]))
}

fn each_line(change: impl Fn(&str) -> String) -> String {
    sample().lines().map(|line| change(line) + "\n").collect()
}

#[test]
fn every_layout_in_every_encoding_has_the_same_movements() {
    let unnumbered = |bytes: &[u8], encoding: Option<&str>| -> Vec<_> {
        let options = Options {
            encoding: encoding.map(|name| name.parse().unwrap()),
            ..Options::default()
        };
        read_with(bytes, &options)
            .unwrap()
            .0
            .into_iter()
            .map(|it| Reported { row: 0, ..it })
            .collect()
    };
    let sample = sample();
    let expected = unnumbered(sample.as_bytes(), None);
    assert_eq!(
        expected.iter().map(|it| it.money.minor).collect::<Vec<_>>(),
        [123_450, -890]
    );
    let reversed = each_line(|line| line.rsplit(',').collect::<Vec<_>>().join(","));
    let (lines, reversed_lines): (Vec<_>, Vec<_>) =
        (sample.lines().collect(), reversed.lines().collect());
    for form in [
        sample.replace('\n', "\r\n"),
        sample.replace('\n', "\r"),
        sample.replace(',', "\t"),
        sample.replace(',', " , "),
        sample.replace(",\n", "\n"),
        sample.replace("-8.90", "-8.90\u{a0}€"),
        sample
            .replace("txn_1", "=\"txn_1\"")
            .replace("charge", "Charge"),
        sample.replace(HEADER, &HEADER.to_uppercase().replace('_', " ")),
        sample.replace("\ntxn_2", "\n\n  \n,,,,,,\n---,---\ntxn_2"),
        format!("sep=;\n{}", sample.replace(',', ";").replace('.', ",")),
        format!(
            "Report; März\ncurrency,gross,reporting_category\neur,5,charge\n\n{sample}Total,,,1225.60"
        ),
        each_line(|line| format!("\"{}\"", line.replace(',', "\",\""))),
        each_line(|line| format!("\"a, \"\"b\"\"\nc\",{line},")),
        [lines[1], lines[0], lines[2]].join("\n"),
        [lines[0], lines[1], reversed_lines[0], reversed_lines[2]].join("\n"),
    ] {
        assert_eq!(
            unnumbered(
                &encoding_rs::WINDOWS_1252.encode(&form).0,
                Some("windows-1252")
            ),
            expected,
            "{form}"
        );
        let marked = format!("\u{feff}{form}");
        for text in [&marked, &form] {
            assert_eq!(unnumbered(text.as_bytes(), None), expected, "{text}");
        }
        for order in [u16::to_le_bytes, u16::to_be_bytes] {
            let bytes: Vec<_> = marked.encode_utf16().flat_map(order).collect();
            assert_eq!(unnumbered(&bytes, None), expected, "{form}");
        }
    }
}

#[test]
fn formatted_amounts_are_read_exactly() {
    for (currency, minor, forms) in [
        (
            "eur",
            123_450,
            "1,234.5|1.234,50 €|1\u{202f}234,5|EUR 1’234.50|+1234.500|1.2345E+03|１２３４.５",
        ),
        (
            "usd",
            -890,
            "(8.90)|$(8.90)|($8.90)|8,90-|−8.9|-US$8.90|890e-2-",
        ),
        ("usd", 50, ".5|$.50|0,500"),
        ("chf", 5_000, "Fr.50|CHF 50"),
        ("inr", 123_456_700, "₹12,34,567"),
        ("jpy", 1_500, "¥1,500|1.500|1500.00"),
        ("bhd", 1_500, "1.500|1,5"),
        ("eur", i64::MAX, "92,233,720,368,547,758.07"),
    ] {
        for form in forms.split('|') {
            assert_eq!(
                rows(with_amounts(currency, &[form]))[0].money.minor,
                minor,
                "{form}"
            );
        }
    }
}

#[test]
fn bad_amount_is_refused_with_row_column_and_value() {
    let forms = "|-|NaN|#REF!|ca. 5|5k|5%|$5|5 USD|5,-|--5|(5|(-5)|5 (EUR)|1,23,4|1.2.3|1 2|0.001|1e99|1e999";
    for form in forms.split('|') {
        assert_refused(
            with_amounts("eur", &["1", form]),
            &format!("row 3, column gross: {form:?} "),
        );
    }
}

#[test]
fn ambiguous_amount_is_decided_by_later_rows_or_option() {
    let first = |amounts| rows(with_amounts("bhd", amounts))[0].money.minor;
    assert_eq!(first(&["1,234", "7", "0.5"]), 1_234_000);
    assert_eq!(first(&["1,234", "7", "0,5"]), 1_234);
    let undecided = with_amounts("eur", &["1.234", "7"]);
    assert_refused(&undecided, "add --decimal point or --decimal comma");
    let options = Options {
        decimal: Some(Decimal::Comma),
        ..Options::default()
    };
    assert_eq!(
        read_with(undecided, &options).unwrap().0[0].money.minor,
        123_400
    );
    assert_refused(
        with_amounts("eur", &["1.5", "1,5"]),
        "has a decimal comma, but \"1.5\" in row 2 has a decimal point",
    );
}

#[test]
fn usual_date_formats_are_read() {
    for form in [
        "2026-01-31T14:05:00.123Z",
        "2026-01-31T19:35:00+05:30",
        "2026-01-31 10:35:00 -0330",
        "2026/1/31 14:05 UTC",
        "31.01.26 14:05",
        "31/01/2026 14:05:00",
        "1/31/26 2:05 PM",
        "31-Jan-26 14:05",
        "January 31, 2026 at 2:05:00 p.m.",
        "Sat, 31 Jan 2026 14:05:00 GMT",
        "2026年1月31日 14:05",
        "20260131 14:05",
        "46053,5868055556",
        "1769868300",
    ] {
        assert_eq!(
            rows(with_times(&[form]))[0].created,
            datetime!(2026-01-31 14:05 UTC),
            "{form}"
        );
    }
    assert_eq!(rows(with_times(&["1/31/26 12:05 AM"]))[0].created.hour(), 0);
    for form in [
        "",
        "####",
        "05:09.0",
        "30.02.2026",
        "2026-01-31 25:00",
        "2026-01-31 14:05 CST",
        "9999-12-31",
    ] {
        assert_refused(
            with_times(&[form]),
            &format!("row 2, column created_utc: {form:?} is not a date"),
        );
    }
}

#[test]
fn ambiguous_date_is_decided_by_later_rows_or_option() {
    let first = |times| rows(with_times(times))[0].created.day();
    assert_eq!(first(&["01/02/2026", "13/02/2026"]), 1);
    assert_eq!(first(&["01/02/2026", "01/13/2026"]), 2);
    let undecided = with_times(&["02/02/2026", "01/02/2026"]);
    assert_refused(
        &undecided,
        "row 3, column created_utc: \"01/02/2026\" may begin",
    );
    let options = Options {
        dates: Some(DateOrder::MonthFirst),
        ..Options::default()
    };
    assert_eq!(
        read_with(undecided, &options).unwrap().0[1].created.day(),
        2
    );
    assert_refused(
        with_times(&["13/02/2026", "02/13/2026"]),
        "has the month first, but",
    );
}

#[test]
fn period_excludes_what_imprecise_times_leave_open() {
    let period = |report: &str| {
        let times = read_with(report, &Options::default()).unwrap().1.times;
        times.period([None; 2], None).certain
    };
    let days = with_times(&["2026-01-09", "2026-01-01"]);
    assert_eq!(
        period(&days),
        datetime!(2026-01-02 0:01 UTC)..datetime!(2026-01-08 23:59 UTC)
    );
    let in_any_zone = days.replace("created_utc", "created");
    assert_eq!(
        period(&in_any_zone),
        datetime!(2026-01-02 14:01 UTC)..datetime!(2026-01-08 9:59 UTC)
    );
}

#[test]
fn rows_that_are_not_compared_are_listed() {
    let report = format!(
        "Title\n\n{}txn_3,{TIME},eur,-7,payout,,\nSum,,,5\n,,,5\nChecked by Ada\n",
        sample()
    );
    for line_end in ["\n", "\r\n", "\r"] {
        let contents = contents(&report.replace('\n', line_end));
        assert_eq!(contents["skipped"]["note"]["first_rows"], json!([1, 9]));
        assert_eq!(contents["skipped"]["total"]["first_rows"], json!([7, 8]));
        assert_eq!(
            contents["not_compared"],
            json!({"payout": {"count": 1, "gross_minor": {"EUR": -700}}})
        );
    }
}

#[test]
fn unknown_category_is_refused_unless_declared() {
    let report = sample().replace("charge", "Reward");
    assert_refused(&report, "row 2, column reporting_category: \"Reward\"");
    let options = Options {
        account_categories: vec!["reward".into()],
        ..Options::default()
    };
    assert_eq!(
        read_with(report, &options).unwrap().1.rows_not_compared(),
        1
    );
}

#[test]
fn disputes_and_failed_refunds_are_movements() {
    for (name, id) in [
        ("refund_failure", REFUND),
        ("dispute", PAYMENT),
        ("dispute_reversal", PAYMENT),
    ] {
        let row = &rows(sample().replace(",refund,", &format!(",{name},")))[1];
        assert_eq!(row.category.to_string(), name);
        assert_eq!(row.id(), id.parse().ok());
    }
}

#[test]
fn converted_refund_has_both_currencies_and_is_negative() {
    for amount in ["1500", "-1500"] {
        let report = format!(
            "{HEADER},customer_facing_amount,customer_facing_currency\n\
             txn_1,{TIME},eur,-8.90,refund,{PAYMENT},{REFUND},{amount},jpy"
        );
        let row = &rows(&report)[0];
        assert_eq!(row.money.to_string(), "-1500 JPY");
        assert_eq!(row.settled.unwrap().to_string(), "-8.90 EUR");
    }
}

#[test]
fn damaged_file_is_refused_with_its_cause() {
    let sample = sample();
    let with_notes = each_line(|line| format!("{line},note"));
    for (report, expected) in [
        ("PK\x03\x04".to_owned(), "save the sheet as CSV"),
        (
            "<html>Sign in</html>".to_owned(),
            "none of the first 100 rows",
        ),
        (sample.replace("gross", "net"), "row 1 lacks gross"),
        (sample.replace("gross", "gross,Gross"), "gross twice"),
        (
            sample.replace("created_utc", "at"),
            "row 1 lacks created_utc",
        ),
        (HISTORY.replace("Amount", "Net"), "row 1 lacks Amount"),
        (
            history(&["adjustment,du_1,-1,"]).replace("Source", "Note"),
            "row 2 needs the column Source",
        ),
        (sample.replace("1234", "1,234"), "row 2 has 8 cells"),
        (format!("{sample}txn_3,{TIME},eur,1"), "cut off"),
        (
            format!("{sample}{TIME};txn_3;eur;1;charge;;\n"),
            "row 4, column",
        ),
        (
            format!("{sample}Total,{TIME},eur,1,,,\n"),
            "row 4, column reporting_category",
        ),
        (
            with_notes.replace(",,note", ",,\"note"),
            "row 2, column 8: a quote is not closed",
        ),
        (
            sample.clone() + &"x".repeat(2 << 20),
            "row 4 has more than 1 MiB",
        ),
    ] {
        assert_refused(report, expected);
    }
    assert!(read(std::io::repeat(b'x'), &Options::default(), |_, _| Ok(())).is_err());
}

#[test]
fn types_of_the_balance_history_have_their_categories() {
    for (cells, expected) in [
        ("payment,py_1,5,", Some("charge")),
        ("payment_refund,py_1,-5,", Some("refund")),
        ("payment_failure_refund,py_1,-5,", Some("charge_failure")),
        ("adjustment,du_1,-5,", Some("dispute")),
        ("adjustment,dp_1,5,", Some("dispute_reversal")),
        ("adjustment,ch_1,-5,", Some("dispute")),
        (
            "adjustment,ad_1,5,Chargeback reversal for ch_1",
            Some("dispute_reversal"),
        ),
        ("adjustment,pyr_1,5,", Some("refund_failure")),
        ("adjustment,ch_1,5,REFUND FAILURE", Some("refund_failure")),
        ("adjustment,du_1,0,", None),
        (
            "adjustment,du_1,0.50,Adjustment of lost dispute for ch_1",
            None,
        ),
        ("adjustment,,5,Credit", None),
        ("stripe_fee,,-5,", None),
        ("payout_failure,po_1,5,", None),
        ("reserve_transaction,,-5,", None),
        ("application_fee_refund,fr_1,-5,", None),
    ] {
        let (rows, contents) = read_with(history(&[cells]), &Options::default()).unwrap();
        let category = rows.first().map(|it| it.category.to_string());
        assert_eq!(category.as_deref(), expected, "{cells}");
        assert_eq!(rows.len() + contents.rows_not_compared(), 1, "{cells}");
    }
    assert_refused(history(&["reward,,5,"]), "row 2, column Type: \"reward\"");
}

#[test]
fn converted_row_of_the_balance_history_has_both_currencies() {
    let report = history(&["charge,ch_1,\"8,90\",,\"10,00\",usd"]).replace(
        "Description",
        "Description,Customer Facing Amount,Customer Facing Currency",
    );
    let row = &rows(report)[0];
    assert_eq!(row.money.to_string(), "10.00 USD");
    assert_eq!(row.settled.unwrap().to_string(), "8.90 EUR");
}

#[test]
fn other_exports_are_named_with_the_one_to_take() {
    for (header, name) in [
        (
            "id,Created date (UTC),Amount,Amount Refunded,Currency,Application ID",
            "export of payments",
        ),
        (
            "id;Amount;Created (UTC);Currency;Arrival Date (UTC);Type",
            "export of payouts",
        ),
        ("id,Dispute Amount,Charge ID,Reason", "export of disputes"),
        (
            "id,Amount,Amount Refunded,User ID,Application ID,Transaction ID",
            "export of collected fees",
        ),
        (
            "Type,ID,Created,Amount,Currency,Converted Amount,Fees",
            "export of one payout's",
        ),
        (
            "payout_id,currency,gross,reporting_category,balance_transaction_id",
            "itemized report of payouts",
        ),
        (
            "category,description,net_amount,currency",
            "balance summary",
        ),
        (
            "reporting_category,currency,count,gross,fee,net",
            "summary by reporting category",
        ),
    ] {
        assert_refused(header, &format!("row 1 is that of Stripe's {name}"));
        assert_refused(header, "Itemized balance change from activity");
    }
}

#[test]
fn local_time_in_a_repeated_hour_may_be_either() {
    let options = Options {
        time_zone: "Europe/Berlin".parse().ok(),
        ..Options::default()
    };
    let period = |report: &str| {
        let times = read_with(report, &options).unwrap().1.times;
        times.period([None; 2], options.time_zone.as_ref())
    };
    let in_utc = with_times(&["2026-10-25 02:30:00", "2026-10-25 12:00:00"]);
    let local = period(&in_utc.replace("created_utc", "created"));
    assert_eq!(
        local.certain,
        datetime!(2026-10-25 1:31 UTC)..datetime!(2026-10-25 10:59 UTC)
    );
    assert_eq!(
        local.possible,
        datetime!(2026-10-24 22:00 UTC)..datetime!(2026-10-25 23:00 UTC)
    );
    assert_eq!(period(&in_utc).certain.end, datetime!(2026-10-25 11:59 UTC));
}

#[test]
fn no_changed_character_loses_a_transaction() {
    let by_intent = sample()
        .replace("created_utc", "created")
        .replace("payment_metadata[payment_id]", "payment_intent_id")
        .replace(PAYMENT, "pi_1");
    let history = history(&[
        "payment,py_1,\"12,50\",Order 7",
        "adjustment,du_1,\"-12,50\",Chargeback withdrawal for py_1",
    ]);
    let options = Options {
        time_zone: "America/New_York".parse().ok(),
        ..Options::default()
    };
    for sample in [sample(), by_intent, history] {
        for at in sample.find('\n').unwrap() + 1..sample.len() {
            for text in ["", "\"", ",", "\n", "€", "-", "9"] {
                let mut report = sample.clone();
                report.replace_range(at..=at, text);
                match read_with(&report, &options) {
                    Ok((rows, _)) => assert_eq!(rows.len(), 2, "{report}"),
                    Err(error) => assert!(error.to_string().starts_with("row "), "{error}"),
                }
            }
        }
    }
}
