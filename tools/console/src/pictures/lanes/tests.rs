use tercet_contracts::saga::v1::{Saga, SagaLogEntry, saga::Status};

use super::*;

fn at(ms: i64) -> OffsetDateTime {
    OffsetDateTime::UNIX_EPOCH + time::Duration::milliseconds(ms)
}

#[test]
fn retries_are_counted_as_the_saga_counts_them() {
    let saga = SagaView::from(Saga {
        kind: "place-order".to_owned(),
        definition_version: 1,
        status: Status::Running.into(),
        ..Saga::default()
    });
    let entry = |entry: &str, count| {
        SagaLogView::from(SagaLogEntry {
            entry: entry.to_owned(),
            step: "charge-payment".to_owned(),
            detail: format!("command of charge-payment sent again ({count})"),
            ..SagaLogEntry::default()
        })
    };
    let mut log = vec![entry("STEP_STARTED", 0)];
    log.extend([1, 2, 4, 7].map(|it| entry("ASKED_AGAIN", it)));
    let label = |log: &[SagaLogView]| {
        of(&saga, log, &Outline::of_order(&saga), None, at(0))["lanes"][2]["bars"][0]["label"]
            .clone()
    };
    assert_eq!(label(&log), "charge-payment · 7 retries · running");
    log[4] = entry("STEP_SUCCEEDED", 0);
    assert_eq!(label(&log), "charge-payment · 4+ retries");
}

#[test]
fn each_lane_has_its_durations_and_retries() {
    let saga = SagaView::from(Saga {
        kind: "place-order".to_owned(),
        definition_version: 1,
        status: Status::Running.into(),
        create_time: Some(at(0).into()),
        ..Saga::default()
    });
    let log = [
        (0, "STEP_STARTED", "reserve-stock"),
        (500, "STEP_SUCCEEDED", "reserve-stock"),
        (500, "STEP_STARTED", "charge-payment"),
        (1_500, "ASKED_AGAIN", "charge-payment"),
    ];
    let log = log.map(|(ms, entry, step)| {
        SagaLogView::from(SagaLogEntry {
            time: Some(at(ms).into()),
            entry: entry.to_owned(),
            step: step.to_owned(),
            ..SagaLogEntry::default()
        })
    });
    // The last one belongs to another saga.
    let calls = [1_000, 1_600, 9_000].map(|ms| GatewayCall {
        operation: "CONFIRM".to_owned(),
        result: "TIMED_OUT".to_owned(),
        record_time: Some(at(ms).into()),
        ..Default::default()
    });
    let bar = |label, x: f64, width: f64, retries: &[f64], tone| json!([{ "label": label, "parts": [{ "from": x, "to": x + width, "tone": tone }], "retries": retries }]);
    assert_eq!(
        of(
            &saga,
            &log,
            &Outline::of_order(&saga),
            Some(&calls),
            at(2_000)
        )["lanes"],
        json!([
            { "name": "order-service", "bars": bar("saga place-order · 2.0 s · running", 0.0, 100.0, &[], "warn") },
            { "name": "inventory-service", "bars": bar("reserve-stock · 500 ms", 0.0, 25.0, &[], "good") },
            { "name": "payment-service", "bars": bar("charge-payment · 1.5 s · 1 retry · running", 25.0, 75.0, &[75.0], "warn") },
            { "name": "card processor", "bars": bar("confirm · 600 ms · 1 retry · timed out", 50.0, 30.0, &[80.0], "bad") },
        ])
    );
}

#[test]
fn time_at_the_bank_is_no_work_and_its_polls_are_no_retries() {
    let saga = SagaView::from(Saga {
        kind: "place-order-with-hold".to_owned(),
        definition_version: 1,
        status: Status::Compensated.into(),
        create_time: Some(at(0).into()),
        update_time: Some(at(10_000).into()),
        ..Saga::default()
    });
    let log = [
        (0, "STEP_STARTED", ""),
        (1_000, "WAITING", CHALLENGE_OPEN),
        (5_000, "ASKED_AGAIN", ""),
        (9_000, "STEP_REFUSED", ""),
    ];
    let log = log.map(|(ms, entry, detail)| {
        SagaLogView::from(SagaLogEntry {
            time: Some(at(ms).into()),
            entry: entry.to_owned(),
            step: "hold-payment".to_owned(),
            detail: detail.to_owned(),
            ..SagaLogEntry::default()
        })
    });
    let calls = [3_000, 6_000, 9_000].map(|ms| GatewayCall {
        operation: "RETRIEVE_INTENT".to_owned(),
        result: "REQUIRES_ACTION".to_owned(),
        record_time: Some(at(ms).into()),
        ..Default::default()
    });
    let picture = of(
        &saga,
        &log,
        &Outline::of_order(&saga),
        Some(&calls),
        at(20_000),
    );
    let bar = |lane: usize| &picture["lanes"][lane]["bars"][0];
    assert_eq!(
        bar(0)["label"],
        "saga place-order-with-hold · 10 s · compensated"
    );
    assert_eq!(
        bar(0)["parts"],
        json!([
            { "from": 0.0, "to": 10.0, "tone": "plain" },
            { "from": 10.0, "to": 90.0, "tone": "waits" },
            { "from": 90.0, "to": 100.0, "tone": "plain" },
        ])
    );
    assert_eq!(
        bar(2)["label"],
        "hold-payment · 9.0 s · waited for the customer at the bank · refused"
    );
    assert_eq!(bar(3)["label"], "retrieve intent · 6.0 s · asked 3 times");
    assert_eq!([&bar(2)["retries"], &bar(3)["retries"]], [&json!([]); 2]);
}
