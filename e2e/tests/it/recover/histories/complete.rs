//! The generator cannot fall behind the API: it draws each field of each RPC that changes something, or says why not.

use std::collections::BTreeSet;

use prost_reflect::{DynamicMessage, MessageDescriptor, MethodDescriptor};
use rand::{SeedableRng as _, rngs::StdRng};
use tercet_contracts::order::v1::Order;

use super::{
    calls::{METHODS, encode},
    generate,
    requests::{Target, request},
};

/// An RPC with any other name counts as one that changes something.
const READING: [&str; 6] = ["Get", "List", "Search", "Watch", "Find", "BatchGet"];

/// The reason, and its RPCs or fields.
#[rustfmt::skip]
const EXCUSED: &[(&str, &[&str])] = &[
    ("only sagas send it, so the drawn orders cause it", &[
        "ChargePayment", "HoldPayment", "CapturePayment", "RefundPayment", "RefundReturn",
        "ReserveStock", "CommitReservation", "ReleaseReservation", "ReturnStock", "RestockLines",
    ]),
    ("only a saga of the SDK has it", &["Execute", "AbandonSteps", "SkipStep"]),
    ("an order keeps the prices that it was placed with", &[
        "CreateProduct", "UpdateProduct", "RetireProduct", "RestoreProduct", "ImportProducts",
    ]),
    ("it changes no order, payment or stock", &[
        "ResendDeliveries", "DiscardDeliveries", "RebuildOrderHistory", "PlaceOrder.validate_only", "ReturnLines.validate_only",
        "PlaceOrder.wait_seconds", "CheckChallenge.wait_seconds",
    ]),
    ("it moves no money and no stock, and drawn returns store the same link", &["LinkReturn"]),
    ("it repeats the calls for single sagas or messages", &["PrepareBulkJob", "StartBulkJob", "CancelBulkJob"]),
    ("it needs a message that Kafka or a consumer rejects", &["RequeueEvent", "DiscardEvent", "RedriveDeadLetter", "DiscardDeadLetter"]),
    ("it only lifts a refusal, and the drawn calls must pay no debt twice without it", &["RefundPart.beyond_debt", "RecordRepayment.beyond_debt"]),
    ("a person settles money and stock by hand, so there is no right result to compare with", &["CloseSaga"]),
    ("a count replaces the figure that the oracle judges, and would hide a fault", &["CountStock", "ReplaceCounts"]),
    ("it is only passed on to the card processor, with the card", &["PlaceOrder.payment_customer"]),
    ("only a response has it", &[
        "PlaceOrder.lines.unit_price_minor", "PlaceOrder.lines.name", "PlaceOrder.lines.shipped_quantity",
        "PlaceOrder.lines.returned_quantity", "PlaceOrder.lines.open_quantity",
    ]),
];

#[test]
fn every_field_of_every_changing_rpc_is_drawn_or_excused() {
    let drawn = drawn();
    let mut excused: BTreeSet<_> = EXCUSED.iter().flat_map(|it| it.1).copied().collect();
    let changes = |it: &&MethodDescriptor| !READING.iter().any(|verb| it.name().starts_with(verb));
    let methods = METHODS.iter().filter(changes);
    let mut open: Vec<(String, Option<MessageDescriptor>)> = methods
        .map(|it| (it.name().to_owned(), Some(it.input())))
        .collect();
    let mut missing = Vec::new();
    while let Some((path, message)) = open.pop() {
        if drawn.contains(&path) {
            for field in message.iter().flat_map(MessageDescriptor::fields) {
                open.push((
                    format!("{path}.{}", field.name()),
                    field.kind().as_message().cloned(),
                ));
            }
        } else if !excused.remove(path.as_str()) {
            missing.push(path);
        }
    }
    assert!(
        missing.is_empty(),
        "draw these in generate.rs and requests.rs, or excuse them: {missing:?}"
    );
    assert!(excused.is_empty(), "these need no excuse: {excused:?}");
}

/// The RPCs and the fields that have a value in some history.
fn drawn() -> BTreeSet<String> {
    let (mut random, mut drawn) = (StdRng::seed_from_u64(1), BTreeSet::new());
    let order = Order {
        order_id: "order".to_owned(),
        payment_id: "payment".to_owned(),
        saga_id: "saga".to_owned(),
        ..Order::default()
    };
    let target = Target {
        number: 1,
        replacement: Some("replacement"),
        ..Target::of(&order)
    };
    for _ in 0..200 {
        let history = generate::history(&mut random, true);
        for step in &history.steps {
            if let Some((method, json)) = request(&history, "SKU", step.operation, target) {
                add(&mut drawn, method, &encode(method, json).1);
            }
        }
    }
    drawn
}

fn add(drawn: &mut BTreeSet<String>, path: &str, message: &DynamicMessage) {
    drawn.insert(path.to_owned());
    for (field, value) in message.fields() {
        let path = format!("{path}.{}", field.name());
        let values = value.as_list().unwrap_or(std::slice::from_ref(value));
        for part in values.iter().filter_map(prost_reflect::Value::as_message) {
            add(drawn, &path, part);
        }
        drawn.insert(path);
    }
}
