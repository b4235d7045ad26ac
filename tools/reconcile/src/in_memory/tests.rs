use tercet_money::Currency;
use time::Duration;

use super::*;

const START: OffsetDateTime = OffsetDateTime::UNIX_EPOCH;

fn money(minor: i64, code: &str) -> Money {
    let currency = Currency::parse(code).unwrap();
    Money { minor, currency }
}

fn charge(n: u128) -> Movement {
    Movement::Charge(Uuid::from_u128(n))
}

fn refund(n: u128) -> Movement {
    Movement::Refund(Uuid::from_u128(n))
}

fn ours(movement: Movement, money: Money, state: &str) -> RecordedMovement {
    let (Movement::Charge(id) | Movement::Refund(id)) = movement;
    RecordedMovement {
        movement,
        payment_id: id,
        state: state.into(),
        money,
        asked_at: START + Duration::minutes(1),
        known_at: START + Duration::minutes(2),
    }
}

fn line(movement: Option<Movement>, money: Money) -> Line {
    Line {
        transaction: format!("txn_{movement:?}"),
        movement,
        money,
        created: START + Duration::minutes(1),
    }
}

fn kinds(report: &Report) -> Vec<(Kind, Option<Uuid>)> {
    let differences = report.differences.iter();
    differences.map(|it| (it.kind, it.payment_id)).collect()
}

#[test]
fn each_kind_of_difference_is_found_with_its_ids() {
    let eur = |minor| money(minor, "EUR");
    let here = [
        ours(charge(1), eur(100), "REFUNDED"),
        ours(refund(1), eur(-100), "REFUNDED"),
        ours(charge(2), eur(100), "CHARGED"),
        ours(charge(3), eur(100), "CHARGED"),
        ours(charge(4), eur(100), "CHARGED"),
        ours(charge(5), eur(100), "CHARGED"),
        ours(charge(6), eur(0), "VOIDED"),
        ours(charge(7), eur(0), "DECLINED"),
    ];
    let there = Settlement {
        lines: vec![
            line(Some(charge(1)), eur(100)),
            line(Some(refund(1)), eur(-100)),
            line(Some(charge(2)), eur(101)),
            line(Some(charge(3)), money(100, "USD")),
            line(Some(charge(4)), eur(100)),
            line(Some(charge(4)), eur(100)),
            line(Some(charge(6)), eur(100)),
            line(Some(charge(8)), eur(100)),
            line(None, eur(100)),
        ],
        others: 2,
    };
    let report = compare(&there, &here, &(START..START + Duration::hours(1)));
    let id = |n| Some(Uuid::from_u128(n));
    assert_eq!(
        kinds(&report),
        [
            (Kind::AmountDiffers, id(2)),
            (Kind::AmountDiffers, id(3)),
            (Kind::Duplicate, id(4)),
            (Kind::MissingHere, id(6)),
            (Kind::MissingHere, id(8)),
            (Kind::MissingHere, None),
            (Kind::MissingThere, id(5)),
        ]
    );
    assert_eq!(report.counts[&Kind::Matched], 3);
    assert!(!report.clean);
    let late: Vec<_> = report
        .late_charges()
        .map(|it| Some(it.payment_id))
        .collect();
    assert_eq!(late, [id(6)]);
}

#[test]
fn report_must_have_only_what_certainly_moved_in_its_period() {
    let here = [ours(charge(1), money(100, "EUR"), "CHARGED")];
    let missing = |start, end| {
        let period = START + Duration::seconds(start)..START + Duration::seconds(end);
        !compare(&Settlement::default(), &here, &period).clean
    };
    assert!(missing(0, 121));
    assert!(!missing(61, 121), "sent before");
    assert!(!missing(0, 120), "stored after");
}

#[test]
fn one_difference_is_drawn_in_the_singular() {
    let here = [1, 2].map(|n| ours(charge(n), money(100, "EUR"), "CHARGED"));
    let period = START..START + Duration::hours(1);
    let draw = |here| compare(&Settlement::default(), here, &period).draw(TextStyle::PLAIN);
    let (one, two) = (draw(&here[..1]), draw(&here));
    assert!(one.contains("1 difference,"), "{one}");
    assert!(two.contains("2 differences,"), "{two}");
}

const HEADINGS: &str = "balance_transaction_id,created_utc,currency,gross,reporting_category,\
    source_id,payment_metadata[payment_id],refund_metadata[refund_id]\n";

fn read(lines: &str) -> anyhow::Result<Settlement> {
    Settlement::read(format!("{HEADINGS}{lines}").as_bytes())
}

#[test]
fn amounts_are_in_minor_units_of_their_currency() {
    let (payment, refund) = (Uuid::from_u128(1), Uuid::from_u128(2));
    let settlement = read(&format!(
        "txn_1,2026-01-02 03:04:05,jpy,500,charge,ch_1,{payment},\n\
         txn_2,2026-01-02 03:04:06,bhd,-1.500,refund,re_1,{payment},{refund}\n\
         txn_3,2026-01-02 03:04:07,eur,-7.00,payout,po_1,,\n\
         txn_4,2026-01-02 03:04:08,eur,7.00,charge,ch_2,,\n"
    ))
    .unwrap();
    let minor: Vec<_> = settlement.lines.iter().map(|it| it.money.minor).collect();
    assert_eq!(minor, [500, -1_500, 700]);
    let movements: Vec<_> = settlement.lines.iter().map(|it| it.movement).collect();
    let (charge, refund) = (Movement::Charge(payment), Movement::Refund(refund));
    assert_eq!(movements, [Some(charge), Some(refund), None]);
    assert_eq!(settlement.others, 1);
}

#[test]
fn incomplete_report_is_an_error() {
    let why = |lines: &str| format!("{:#}", read(lines).unwrap_err());
    let bad = "txn_1,2026-01-02 03:04:05,eur,7.005,charge,ch_1,,\n";
    assert!(why(bad).contains("row 2"), "{}", why(bad));
    let cut_off = "txn_1,2026-01-02 03:04:05,eur,7.0";
    assert!(why(cut_off).contains("row 2"), "{}", why(cut_off));
    assert!(Settlement::read(&b""[..]).is_err());
    assert!(Settlement::read(&b"some,other\ntable,of things\n"[..]).is_err());
}
