//! The rules for an event's body: "Events" of docs/reference/protocol.md.

use std::mem::discriminant;

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tercet_contracts::events::v1 as pb;

use super::{
    commands::{is_refusal, short_name},
    reply::Reply,
    request::{AMOUNT_MINOR, CURRENCY, QUANTITY},
    role::Aggregate,
};

pub(super) fn readable(reply: &Reply<'_>) -> Result<(), String> {
    let (name, body) = (short_name(reply.event.event_type()), &reply.event.body);
    if !body.is_object() {
        return Err(format!("{name} is no JSON object"));
    }
    let canonical =
        canonical(name, body).map_err(|error| format!("cannot read {name}: {error}"))?;
    if let Some(field) = first_difference(&canonical, body) {
        let form = "a name in lowerCamelCase, and a 64-bit integer as a string";
        return Err(format!("{field} of {name} needs {form}"));
    }
    if reply.role.aggregate != Aggregate::Command && canonical.get("occurredAt").is_none() {
        return Err(format!("{name} lacks occurredAt"));
    }
    if body
        .get("message")
        .is_some_and(|text| name == "StepRefused" && !text.is_string())
    {
        return Err(format!("message of {name} is no string"));
    }
    let reason = body.get("reason").unwrap_or(&Value::Null);
    let has_reason = is_refusal(name) || ["RefundDelayed", "StepWaiting"].contains(&name);
    if has_reason && !reason.as_str().is_some_and(is_upper_snake) {
        return Err(format!("reason of {name} is {reason}, not in UPPER_SNAKE"));
    }
    Ok(())
}

fn is_upper_snake(text: &str) -> bool {
    !text.is_empty()
        && text
            .chars()
            .all(|letter| matches!(letter, 'A'..='Z' | '0'..='9' | '_'))
}

/// The body as a ProtoJSON writer writes it, after the orchestrator's reader has read it.
fn canonical(name: &str, body: &Value) -> serde_json::Result<Value> {
    fn through<T: DeserializeOwned + Serialize>(body: &Value) -> serde_json::Result<Value> {
        serde_json::to_value(T::deserialize(body)?)
    }
    macro_rules! by_name {
        ($($event:ident)+) => {
            match name {
                $(stringify!($event) => through::<pb::$event>(body),)+
                // The replies of `Execute` have no field that could be written in another form.
                _ => Ok(body.clone()),
            }
        };
    }
    by_name!(
        StockReserved ReservationRefused ReservationReleased ReservationCommitted CommitRefused StockReturned
        LinesRestocked PaymentChallenged PaymentHeld PaymentCharged PaymentDeclined PaymentVoided PaymentRefunded
        RefundDelayed RefundRefused
    )
}

/// A field that `body` has under another name or as another JSON type. Readers of Protobuf accept that, but a
/// consumer that reads plain JSON does not.
fn first_difference<'a>(canonical: &'a Value, body: &Value) -> Option<&'a str> {
    match (canonical, body) {
        (Value::Object(fields), _) => {
            fields
                .iter()
                .find_map(|(name, value)| match body.get(name) {
                    Some(found) if discriminant(found) == discriminant(value) => {
                        first_difference(value, found)
                    }
                    _ => Some(name),
                })
        }
        (Value::Array(values), Value::Array(found)) => values
            .iter()
            .zip(found)
            .find_map(|(value, found)| first_difference(value, found)),
        _ => None,
    }
}

pub(super) fn matches_request(reply: &Reply<'_>) -> Result<(), String> {
    let (request, name) = (&reply.sent.request, short_name(reply.event.event_type()));
    // One that cannot be read is reported by the rule above, and its IDs may still be right.
    let body = canonical(name, &reply.event.body).unwrap_or_else(|_| reply.event.body.clone());
    let mut fields = vec![
        ("orderId".to_owned(), json!(request.subject_id)),
        (
            format!("{}Id", reply.role.aggregate.name()),
            json!(request.aggregate_id),
        ),
    ];
    let is_changed = body.get("changed") == Some(&Value::Bool(true));
    if ["PaymentHeld", "PaymentCharged"].contains(&name)
        || (name == "PaymentRefunded" && is_changed)
    {
        fields.push(("amountMinor".to_owned(), json!(AMOUNT_MINOR.to_string())));
        fields.push(("currency".to_owned(), json!(CURRENCY)));
    }
    if ["StockReserved", "LinesRestocked"].contains(&name) {
        let line = json!({ "sku": request.argument, "quantity": QUANTITY.to_string() });
        fields.push(("lines".to_owned(), json!([line])));
    }
    for (field, expected) in fields {
        let found = body.get(&field).unwrap_or(&Value::Null);
        if *found != expected {
            return Err(format!("{field} of {name} is {found}, not {expected}"));
        }
    }
    Ok(())
}
