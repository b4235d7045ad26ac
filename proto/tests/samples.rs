//! Golden samples: `samples/<Event>.json` is the payload of each event on Kafka.
//!
//! The test serializes each event and compares it with its sample, and parses the sample, also with an
//! unknown field. `UPDATE_SAMPLES=1 cargo test -p tercet-contracts` rewrites the samples. Check the diff: the
//! field names are part of the contract.

use std::{collections::BTreeSet, fmt::Debug, fs, path::PathBuf};

use prost::Name;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tercet_contracts::{events::v1::*, wkt::Timestamp};

const ORDER: &str = "01937b1e-0000-7000-8000-000000000001";
const RESERVATION: &str = "01937b1e-0000-7000-8000-000000000002";
const PAYMENT: &str = "01937b1e-0000-7000-8000-000000000003";
const EVENT: &str = "01937b1e-0000-7000-8000-000000000004";

fn at(nanos: i32) -> Option<Timestamp> {
    Some(Timestamp {
        seconds: 1_796_000_000,
        nanos,
    })
}

fn stock_lines() -> Vec<StockLine> {
    vec![
        StockLine {
            sku: "MUG-STONE".into(),
            quantity: 1,
        },
        StockLine {
            sku: "TEA-GREEN-100G".into(),
            quantity: 2,
        },
    ]
}

fn missing_lines() -> Vec<MissingLine> {
    vec![MissingLine {
        sku: "SCALE-POCKET".into(),
        requested: 2,
        available: 1,
    }]
}

fn totals() -> RefundTotals {
    RefundTotals {
        paid_back_minor: 3_680,
        owed_minor: 500,
        version: 3,
    }
}

/// Compares one event with its sample in both directions, and returns its name.
fn check<E>(event: E) -> &'static str
where
    E: Serialize + DeserializeOwned + PartialEq + Debug + Name,
{
    let path = samples_dir().join(format!("{}.json", E::NAME));
    let serialized = serde_json::to_value(&event).unwrap();
    if std::env::var_os("UPDATE_SAMPLES").is_some() {
        fs::write(
            &path,
            format!("{}\n", serde_json::to_string_pretty(&serialized).unwrap()),
        )
        .unwrap();
    }
    let text = fs::read_to_string(&path)
        .unwrap_or_else(|error| panic!("{} has no sample {}: {error}", E::NAME, path.display()));
    let sample: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(
        serialized,
        sample,
        "producer: {} differs from its sample",
        E::NAME
    );

    let read: E = serde_json::from_value(sample.clone()).unwrap();
    assert_eq!(
        read,
        event,
        "consumer: {} is parsed differently from its sample",
        E::NAME
    );

    let mut with_unknown_field = sample;
    with_unknown_field["anUnknownField"] = json!({ "nested": [1, 2, 3] });
    let read: E = serde_json::from_value(with_unknown_field).unwrap();
    assert_eq!(
        read,
        event,
        "consumer: {} does not ignore an unknown field",
        E::NAME
    );
    check_stored::<E>();
    E::NAME
}

/// `stored.jsonl` has real events, in each form that a release has published. Lines are added, and none changes.
fn check_stored<E: Serialize + DeserializeOwned + Name>() {
    let lines = include_str!("stored.jsonl").lines();
    let events = lines.map(|line| line.parse::<Value>().unwrap());
    for event in events.filter(|event| event["type"] == E::NAME) {
        let read: E = serde_json::from_value(event["payload"].clone()).unwrap();
        let written = serde_json::to_value(read).unwrap();
        assert_eq!(
            with_short_times(&written),
            with_short_times(&event["payload"])
        );
    }
}

/// The outbox writes six decimals of a second, also if the last are zeros.
fn with_short_times(event: &Value) -> String {
    (0..6).fold(event.to_string(), |text, _| text.replace("0Z\"", "Z\""))
}

fn samples_dir() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("samples")
}

fn order_events() -> Vec<&'static str> {
    let order_id = ORDER.to_owned();
    vec![
        check(OrderPlaced {
            order_id: order_id.clone(),
            occurred_at: at(123_456_000),
            customer_id: "customer-7".into(),
            currency: "EUR".into(),
            total_minor: 3_680,
            lines: vec![PricedLine {
                sku: "TEA-GREEN-100G".into(),
                quantity: 2,
                unit_price_minor: 890,
            }],
            ..Default::default()
        }),
        check(OrderConfirmed {
            order_id: order_id.clone(),
            occurred_at: at(0),
            payment_id: PAYMENT.into(),
            reservation_id: RESERVATION.into(),
            customer_id: "customer-7".into(),
            currency: "EUR".into(),
            total_minor: 1_780,
            lines: vec![PricedLine {
                sku: "TEA-GREEN-100G".into(),
                quantity: 2,
                unit_price_minor: 890,
            }],
            ..Default::default()
        }),
        check(OrderCancelling {
            order_id: order_id.clone(),
            occurred_at: at(1_000),
            ..Default::default()
        }),
        check(OrderCancelRefused {
            order_id: order_id.clone(),
            occurred_at: at(0),
            reason: "REFUND_REFUSED".into(),
            ..Default::default()
        }),
        check(OrderCancelled {
            order_id,
            occurred_at: at(0),
            reason: "OUT_OF_STOCK".into(),
            message: "stock is missing for 1 line".into(),
            missing_lines: missing_lines(),
            ..Default::default()
        }),
    ]
}

fn inventory_events() -> Vec<&'static str> {
    let reservation_id = RESERVATION.to_owned();
    let order_id = ORDER.to_owned();
    vec![
        check(StockReserved {
            reservation_id: reservation_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            lines: stock_lines(),
            expire_time: Some(Timestamp {
                seconds: 1_796_000_900,
                nanos: 5_000,
            }),
        }),
        check(ReservationRefused {
            reservation_id: reservation_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            reason: "OUT_OF_STOCK".into(),
            missing_lines: missing_lines(),
        }),
        check(ReservationCommitted {
            reservation_id: reservation_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            after_expiry: true,
        }),
        check(CommitRefused {
            reservation_id: reservation_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            reason: "HOLD_EXPIRED".into(),
            missing_lines: missing_lines(),
        }),
        check(ReservationReleased {
            reservation_id: reservation_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            changed: true,
        }),
        check(ReservationExpired {
            reservation_id: reservation_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
        }),
        check(StockReturned {
            reservation_id,
            occurred_at: at(0),
            order_id,
            changed: true,
        }),
    ]
}

fn payment_events() -> Vec<&'static str> {
    let payment_id = PAYMENT.to_owned();
    let order_id = ORDER.to_owned();
    vec![
        check(PaymentCharged {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            amount_minor: 9_007_199_254_740_993, // too large for a double: int64 is a string
            currency: "EUR".into(),
        }),
        check(PaymentChallenged {
            payment_id: PAYMENT.into(),
            occurred_at: at(0),
            order_id: ORDER.into(),
        }),
        check(PaymentHeld {
            payment_id: PAYMENT.into(),
            occurred_at: at(0),
            order_id: ORDER.into(),
            amount_minor: 3_680,
            currency: "EUR".into(),
        }),
        check(PaymentDeclined {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            reason: "CARD_DECLINED".into(),
        }),
        check(PaymentVoided {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            changed: true,
        }),
        check(PaymentRefunded {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            amount_minor: 3_680,
            currency: "EUR".into(),
            changed: true,
            owed_minor: 500,
            withdrawn_minor: 1_000,
            credited_minor: 4_180,
            totals: Some(totals()),
        }),
        check(RefundDelayed {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            reason: "GATEWAY_UNAVAILABLE".into(),
        }),
        check(RefundRefused {
            payment_id,
            occurred_at: at(0),
            order_id,
            reason: "CHARGE_DISPUTED".into(),
        }),
    ]
}

/// The events of a payment after its saga has finished.
fn later_events() -> Vec<&'static str> {
    let (payment_id, order_id) = (PAYMENT.to_owned(), ORDER.to_owned());
    vec![
        check(RefundFailed {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            amount_minor: 3_680,
            currency: "EUR".into(),
            reason: "EXPIRED_OR_CANCELED_CARD".into(),
            owed_minor: 3_680,
            withdrawn_minor: 1_000,
            credited_minor: 3_680,
            totals: Some(totals()),
        }),
        check(FailedRefundResolved {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            repaid_minor: 3_680,
            currency: "EUR".into(),
            withdrawn_minor: 1_000,
            totals: Some(totals()),
        }),
        check(PendingRefundsChanged {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            amount_minor: 1_000,
            currency: "EUR".into(),
            withdrawn_minor: 1_000,
            totals: Some(totals()),
        }),
        check(DisputeOpened {
            payment_id: payment_id.clone(),
            occurred_at: at(0),
            order_id: order_id.clone(),
            dispute_id: "du_1".into(),
            amount_minor: 3_680,
            currency: "EUR".into(),
            reason: "PRODUCT_NOT_RECEIVED".into(),
            withdrawn_minor: 3_680,
            totals: Some(totals()),
        }),
        check(DisputeClosed {
            payment_id,
            occurred_at: at(0),
            order_id: order_id.clone(),
            dispute_id: "du_1".into(),
            amount_minor: 3_680,
            currency: "EUR".into(),
            won: true,
            withdrawn_minor: 1_000,
            totals: Some(totals()),
        }),
        check(OrderRefundFailed {
            order_id: order_id.clone(),
            occurred_at: at(0),
            reason: "EXPIRED_OR_CANCELED_CARD".into(),
            ..Default::default()
        }),
        check(OrderStuck {
            order_id: order_id.clone(),
            occurred_at: at(0),
            step: "charge-payment".into(),
            reason: "TIME_IS_UP".into(),
            ..Default::default()
        }),
        check(OrderRefundResolved {
            order_id,
            occurred_at: at(0),
            ..Default::default()
        }),
    ]
}

fn after_sale_events() -> [&'static str; 11] {
    macro_rules! sample {
        ($name:ident $(, $field:ident: $value:expr)*) => {
            check($name { order_id: ORDER.into(), occurred_at: at(0) $(, $field: $value)*, ..Default::default() })
        };
    }
    let lines = || {
        vec![StockLine {
            sku: "MUG-STONE".into(),
            quantity: 1,
        }]
    };
    let parcel = || {
        Some(Shipment {
            number: 1,
            tracking_number: "JD0146".into(),
            lines: lines(),
            ..Default::default()
        })
    };
    let taken = |refunded_minor, reason: &str| {
        Some(OrderReturn {
            return_id: EVENT.into(),
            key: "rma-7".into(),
            lines: lines(),
            amount_minor: 1_900,
            refunded_minor,
            reason: reason.into(),
            ..Default::default()
        })
    };
    let paid = PaidReplacement {
        order_id: RESERVATION.into(),
        amount_minor: 1_900,
        ..Default::default()
    };
    let link = ReturnLink {
        number: 1,
        replacements: vec![paid],
        ..Default::default()
    };
    [
        sample!(OrderClaimed),
        sample!(OrderClaimReleased),
        sample!(OrderPaymentWithdrawn, withdrawn_minor: 1_900, currency: "EUR".into()),
        sample!(OrderShipped, shipment: parcel()),
        sample!(OrderDelivered, shipment: parcel()),
        sample!(OrderUndeliverable, shipment: parcel()),
        sample!(OrderReturning, order_return: taken(0, "")),
        sample!(OrderReturned, order_return: taken(1_900, "")),
        sample!(OrderReturnRefused, order_return: taken(0, "CHARGE_DISPUTED")),
        sample!(OrderReturnLinked, return_id: EVENT.into(), link: Some(link)),
        sample!(LinesRestocked, reservation_id: RESERVATION.into(), lines: lines()),
    ]
}

#[test]
fn every_event_matches_its_golden_sample() {
    let mut names: BTreeSet<&str> = BTreeSet::new();
    names.extend(order_events());
    names.extend(inventory_events());
    names.extend(payment_events());
    names.extend(later_events());
    names.extend(after_sale_events());
    names.insert(check(EventDiscarded {
        event_id: EVENT.into(),
        occurred_at: at(0),
        event_type: "tercet.events.v1.StockReserved".into(),
        reason: "RECORD_TOO_LARGE".into(),
    }));

    let files: BTreeSet<String> = fs::read_dir(samples_dir())
        .unwrap()
        .map(|entry| {
            entry
                .unwrap()
                .path()
                .file_stem()
                .unwrap()
                .to_string_lossy()
                .into_owned()
        })
        .collect();
    let names: BTreeSet<String> = names.into_iter().map(str::to_owned).collect();
    assert_eq!(files, names, "the sets of events and samples differ");
    for line in include_str!("stored.jsonl").lines() {
        let event: Value = line.parse().unwrap();
        assert!(names.contains(event["type"].as_str().unwrap()), "{line}");
    }
}

#[test]
fn times_end_in_z_and_int64_is_a_string() {
    let serialized = serde_json::to_value(PaymentCharged {
        amount_minor: i64::MAX,
        occurred_at: at(5_000),
        ..PaymentCharged::default()
    })
    .unwrap();
    assert_eq!(serialized["amountMinor"], json!("9223372036854775807"));
    assert_eq!(
        serialized["occurredAt"],
        json!("2026-11-30T00:53:20.000005Z")
    );
}

#[test]
fn times_with_an_offset_are_converted_to_utc() {
    let read: PaymentVoided =
        serde_json::from_value(json!({ "occurredAt": "2026-11-30T02:53:20+02:00" })).unwrap();
    assert_eq!(read.occurred_at, at(0));
}
