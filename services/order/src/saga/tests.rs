//! The table of commands and the lists of steps agree with each other, with the model and with the contracts.

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};
use tercet_order_model::saga::{StepInfo, is_placing, is_returning, kind, kinds};
use tercet_saga::{Definition, Direction, Saga, Timing};
use tercet_saga_postgres::OutcomeEvent;
use uuid::Uuid;

use super::{
    Placing, Returning,
    after_sale::returns::ReturnLines,
    cancel::CancelOrder,
    commands::TABLE,
    data::Purchase,
    place::PlaceOrder,
    reply::Reply,
    reply_check::{granted_ttl, is_known, read},
};
use crate::domain::{Currency, PaymentMethod, Sku};

/// What databases have stored, by kind and version. One is added for each new version, and none changes.
const HASHES: &[(&str, u32, &str)] = &[
    (kind::PLACE_ORDER, 1, "dc39822ceafced96a0ea34a08f38d3ae"),
    (
        kind::PLACE_WITH_REFERENCE,
        1,
        "dc39822ceafced96a0ea34a08f38d3ae",
    ),
    (kind::PLACE_WITH_HOLD, 1, "8dc653c190edd84faacf1c6a2d90f641"),
    (kind::PLACE_FREE, 1, "a4ba374b934853948f813298a3420fbb"),
    (kind::CANCEL_ORDER, 1, "43d870c2a183be88cb0659760009b739"),
    (kind::CANCEL_FREE, 1, "7435a9d7bf20d3ff8f6457d0102f3ffc"),
    (kind::RETURN_LINES, 1, "75cf5ed60859d84c1fe289ccdf67f42d"),
    (kind::RETURN_FREE, 1, "2246b18b5858f3cc62b485f30fb67686"),
];

/// The events that no saga waits for, besides the order service's own.
const NOT_OUTCOMES: &[&str] = &[
    "DisputeClosed",
    "DisputeOpened",
    "EventDiscarded",
    "FailedRefundResolved",
    "PendingRefundsChanged",
    "RefundFailed",
    "ReservationExpired",
];

pub(crate) fn an_order() -> Placing {
    Placing {
        order: Purchase {
            order_id: Uuid::from_u128(2).into(),
            reservation_id: Uuid::from_u128(3).into(),
            payment_id: Uuid::from_u128(4).into(),
            card_minor: 1780,
            currency: Currency::parse("EUR").unwrap(),
        },
        lines: vec![(Sku::parse("TEA-GREEN-100G").unwrap(), 2)],
        reservation_ttl_seconds: 900,
        payment_method: PaymentMethod::parse("pm_card_visa").unwrap(),
        reference: String::new(),
        return_url: String::new(),
        challenge_seconds: 900,
        customer_present: false,
    }
}

pub(crate) fn a_return() -> Returning {
    Returning {
        order: an_order().order,
        lines: [("TEA-GREEN-100G".to_owned(), 1)].into(),
        is_unsellable: false,
        amount_minor: 890,
        owed_minor: None,
    }
}

fn outcome(command_id: String, event: &str, payload: Vec<u8>) -> OutcomeEvent {
    OutcomeEvent {
        event_id: Uuid::nil(),
        event_type: format!("tercet.events.v1.{event}"),
        saga_id: Uuid::nil(),
        command_id,
        payload,
        headers: BTreeMap::new(),
    }
}

fn outcome_of(step: &str, direction: Direction, event: &str, fields: &Value) -> OutcomeEvent {
    let command_id = tercet_saga::command_id(Uuid::nil(), step, direction);
    outcome(command_id, event, fields.to_string().into_bytes())
}

/// The reply that the table makes of this event.
pub(super) fn reply(step: &str, direction: Direction, event: &str, fields: &Value) -> Reply {
    read(&outcome_of(step, direction, event, fields)).unwrap()
}

/// Returns the rows that [`HASHES`] lacks.
fn assert_agrees_with_the_model<S: Saga>(kind: &'static str) -> Vec<String> {
    let mut missing = Vec::new();
    for version in (1..=S::VERSION).rev().take(2) {
        let definition = Definition::<S>::of_kind(kind, version, Timing::default()).unwrap();
        let steps = definition.steps().iter();
        let steps: Vec<_> = steps
            .map(|step| (step.name(), step.class(), step.is_local(), step.has_undo()))
            .collect();
        let described = StepInfo::of_saga(kind, version);
        let described: Vec<_> = described
            .map(|step| {
                (
                    step.name,
                    step.class,
                    !step.service.is_participant(),
                    step.has_undo(),
                )
            })
            .collect();
        assert_eq!(
            steps, described,
            "{kind} differs from the model's saga/steps.rs"
        );
        let hash = definition.id().hash;
        if !HASHES.contains(&(kind, version, &hash)) {
            missing.push(format!("({kind:?}, {version}, {hash:?}),"));
        }
    }
    missing
}

#[test]
fn each_version_of_each_kind_keeps_its_steps_and_the_model_describes_them() {
    let mut missing = Vec::new();
    for kind in kinds() {
        missing.extend(if is_placing(kind) {
            assert_agrees_with_the_model::<PlaceOrder>(kind)
        } else if is_returning(kind) {
            assert_agrees_with_the_model::<ReturnLines>(kind)
        } else {
            assert_agrees_with_the_model::<CancelOrder>(kind)
        });
    }
    assert!(
        missing.is_empty(),
        "A new step needs `.since(…)` in the model. HASHES lacks:\n{}",
        missing.join("\n")
    );
}

#[test]
fn each_command_of_a_step_has_one_row_and_takes_no_other_reply() {
    let remote = StepInfo::all().iter();
    for step in remote.filter(|step| step.service.is_participant()) {
        let undo = step.has_undo().then_some(Direction::Backward);
        for direction in [Direction::Forward].into_iter().chain(undo) {
            let rows = TABLE
                .iter()
                .filter(|row| row.steps.contains(&(step.name, direction)));
            assert_eq!(rows.count(), 1, "{} {direction}", step.name);
            let other = if step.name == "restock-lines" {
                "StockReserved"
            } else {
                "LinesRestocked"
            };
            let error = read(&outcome_of(step.name, direction, other, &json!({}))).unwrap_err();
            assert!(error.what.contains("is no reply to"), "{error}");
        }
    }
}

/// A step that the model lacks would be left out of every kind.
#[test]
fn each_step_of_the_table_is_in_the_model() {
    for (step, _) in TABLE.iter().flat_map(|row| row.steps) {
        assert!(StepInfo::find(step).is_some(), "{step}");
    }
}

#[test]
fn every_golden_sample_of_an_outcome_is_read() {
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../proto/samples");
    for entry in std::fs::read_dir(samples).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        let outcome = outcome(String::new(), name, std::fs::read(&path).unwrap());
        let is_outcome = !name.starts_with("Order") && !NOT_OUTCOMES.contains(&name);
        let advice = "needs either a place in commands.rs or an entry in NOT_OUTCOMES";
        assert_eq!(is_known(&outcome.event_type), is_outcome, "{name} {advice}");
        assert_eq!(read(&outcome).is_ok(), is_outcome, "{name}");
    }
    assert!(
        read(&outcome(
            String::new(),
            "PaymentCharged",
            b"not json".to_vec()
        ))
        .is_err()
    );
}

#[test]
fn reservation_has_the_granted_ttl() {
    let payload = br#"{"occurredAt":"2026-11-30T10:00:00Z","expireTime":"2026-11-30T10:15:00Z"}"#;
    let granted = |event| granted_ttl(&outcome(String::new(), event, payload.to_vec()));
    assert_eq!(granted("StockReserved"), Some(Duration::from_mins(15)));
    assert_eq!(granted("PaymentCharged"), None);
}

/// The data of real sagas, in each form that a release has stored. Lines are added, and none changes.
const STORED: &str = include_str!("../tests/stored_sagas.jsonl");

/// An older instance may continue the saga, so each stored field is also written again, with its value.
fn assert_is_kept<S: Saga>(stored: &Value) {
    let data: S::Data = serde_json::from_value(stored.clone()).unwrap();
    let written = serde_json::to_value(data).unwrap();
    for (field, value) in stored.as_object().unwrap() {
        assert_eq!(&written[field], value, "{field} of {stored}");
    }
}

#[test]
fn data_that_releases_have_stored_is_read_and_written_again() {
    let mut missing = kinds();
    for line in STORED.lines() {
        let saga: Value = line.parse().unwrap();
        let (kind, data) = (saga["kind"].as_str().unwrap(), &saga["data"]);
        if is_placing(kind) {
            assert_is_kept::<PlaceOrder>(data);
        } else if is_returning(kind) {
            assert_is_kept::<ReturnLines>(data);
        } else {
            assert_is_kept::<CancelOrder>(data);
        }
        missing.retain(|other| *other != kind);
    }
    assert!(missing.is_empty(), "stored_sagas.jsonl lacks {missing:?}");
}
