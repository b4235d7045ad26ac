//! The services' events as sentences.

use serde_json::Value;
use tercet_order_model::HISTORY_EVENTS_MAX;

use crate::{
    screen::Tone,
    view::{basket, money, short_type, shortage},
};

/// An event without a sentence is shown by its type.
pub(super) fn sentence(event_type: &str, payload: &Value) -> (Tone, String) {
    // ProtoJSON omits what is empty or false.
    let text = |name: &str| {
        payload
            .get(name)
            .and_then(Value::as_str)
            .unwrap_or_default()
    };
    let is = |name: &str| {
        payload
            .get(name)
            .and_then(Value::as_bool)
            .unwrap_or_default()
    };
    let sum = |name| money(text(name).parse().unwrap_or_default(), text("currency"));
    let reason = text("reason");
    match short_type(event_type) {
        "OrderPlaced" => (Tone::Plain, placed(payload, &sum("totalMinor"))),
        "OrderConfirmed" => (Tone::Good, "confirmed".to_owned()),
        "OrderCancelling" => (Tone::Warn, "is being cancelled".to_owned()),
        "OrderCancelRefused" => (Tone::Warn, format!("stays confirmed: {reason}")),
        "OrderCancelled" => (Tone::Bad, format!("cancelled: {reason}")),
        "OrderStuck" => (Tone::Bad, format!("needs an operator: {reason}")),
        "StockReserved" => (Tone::Plain, format!("reserved {}", lines(payload))),
        "ReservationRefused" => {
            let missing = missing(payload);
            (
                Tone::Bad,
                format!("reservation refused: {reason} ({missing})"),
            )
        }
        "ReservationCommitted" if is("afterExpiry") => (
            Tone::Plain,
            "sold: the reservation had expired, and the stock was still there".to_owned(),
        ),
        "ReservationCommitted" => (Tone::Plain, "sold: the reservation is committed".to_owned()),
        "CommitRefused" => {
            let missing = missing(payload);
            (Tone::Bad, format!("commit refused: {reason} ({missing})"))
        }
        "ReservationReleased" if is("changed") => (Tone::Plain, "stock released".to_owned()),
        "ReservationReleased" => (Tone::Dim, "nothing was reserved any more".to_owned()),
        "ReservationExpired" => (Tone::Warn, "reservation expired, stock released".to_owned()),
        "StockReturned" if is("changed") => (Tone::Plain, "stock returned".to_owned()),
        "StockReturned" => (Tone::Dim, "no stock to return".to_owned()),
        "PaymentChallenged" => (Tone::Plain, "the bank asks for 3-D Secure".to_owned()),
        "PaymentHeld" => (Tone::Plain, format!("holds {}", sum("amountMinor"))),
        "PaymentCharged" => (Tone::Plain, format!("charged {}", sum("amountMinor"))),
        "PaymentDeclined" => (Tone::Bad, format!("declined: {reason}")),
        "PaymentVoided" if is("changed") => (
            Tone::Plain,
            "voided: nothing was captured, and nothing can be".to_owned(),
        ),
        "PaymentVoided" => (Tone::Dim, "nothing to refund".to_owned()),
        "PaymentRefunded" if is("changed") => {
            (Tone::Plain, format!("refunded {}", sum("amountMinor")))
        }
        "PaymentRefunded" if payload.get("owedMinor").is_some() => {
            let owed = sum("owedMinor");
            (Tone::Bad, format!("the refund failed: {owed} is owed"))
        }
        "PaymentRefunded" => (Tone::Dim, "had been refunded before".to_owned()),
        "PendingRefundsChanged" => (
            Tone::Warn,
            format!("on its way back: {}", sum("amountMinor")),
        ),
        "RefundDelayed" => (Tone::Warn, format!("refund delayed: {reason}")),
        "RefundRefused" => (Tone::Bad, format!("refund refused: {reason}")),
        other => after_sale(other, payload),
    }
}

fn placed(payload: &Value, total: &str) -> String {
    let lines = lines(payload);
    match payload.get("replacesOrderId").and_then(Value::as_str) {
        Some(original) => format!("placed: {lines}, as a replacement for {original}"),
        None => format!("placed: {lines}, {total}"),
    }
}

fn after_sale(name: &str, payload: &Value) -> (Tone, String) {
    let part = payload
        .get("shipment")
        .or(payload.get("orderReturn"))
        .unwrap_or(payload);
    let (lines, parcel) = (lines(part), part.get("number").unwrap_or(&Value::Null));
    let lines = if lines.is_empty() { "no goods" } else { &lines };
    match name {
        "OrderClaimed" => (Tone::Plain, "claimed by the warehouse".to_owned()),
        "OrderClaimReleased" => (Tone::Plain, "the claim is given back".to_owned()),
        "OrderShipped" if part.get("extra").is_some() => {
            (Tone::Plain, format!("extra parcel {parcel} shipped"))
        }
        "OrderShipped" => (Tone::Plain, format!("parcel {parcel} shipped: {lines}")),
        "OrderDelivered" => (Tone::Good, format!("parcel {parcel} delivered")),
        "OrderUndeliverable" => (Tone::Warn, format!("parcel {parcel} is undeliverable")),
        "OrderReturning" => (Tone::Plain, format!("a return begins: {lines}")),
        "OrderReturned" => (Tone::Plain, format!("returned: {lines}")),
        "OrderReturnLinked" => (
            Tone::Plain,
            format!("return {} is linked", text(payload, "returnId")),
        ),
        "OrderReturnRefused" => (
            Tone::Bad,
            format!("return refused: {}", text(part, "reason")),
        ),
        "OrderPaymentWithdrawn" => match text(payload, "withdrawnMinor").parse::<i64>() {
            Ok(minor @ 1..) => {
                let sum = money(minor, text(payload, "currency"));
                (Tone::Bad, format!("{sum} is withdrawn"))
            }
            _ => (Tone::Good, "no money is withdrawn any more".to_owned()),
        },
        "LinesRestocked" if part.get("unsellable").is_some() => {
            (Tone::Plain, format!("written off: {lines}"))
        }
        "LinesRestocked" => (Tone::Plain, format!("back in stock: {lines}")),
        other => (Tone::Plain, other.to_owned()),
    }
}

fn lines(payload: &Value) -> String {
    let lines = payload.get("lines").and_then(Value::as_array);
    let lines = lines.into_iter().flatten();
    basket(lines.map(|line| (text(line, "sku"), text(line, "quantity"))))
}

fn missing(payload: &Value) -> String {
    let lines = payload.get("missingLines").and_then(Value::as_array);
    let lines = lines.into_iter().flatten();
    let lines = lines.map(|line| {
        let (requested, available) = (text(line, "requested"), text(line, "available"));
        shortage(text(line, "sku"), requested, available)
    });
    lines.collect::<Vec<_>>().join("; ")
}

// int64 is a string in ProtoJSON, and 0 is omitted.
fn text<'a>(line: &'a Value, field: &str) -> &'a str {
    line.get(field).and_then(Value::as_str).unwrap_or("0")
}

/// A warning if an order's history may have more than the `events` that it returned.
pub fn history_cut(events: usize) -> Option<String> {
    (events >= HISTORY_EVENTS_MAX.into())
        .then(|| format!("only the first {HISTORY_EVENTS_MAX} events of the order are shown"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn events_are_readable() {
        let event = |name: &str, payload| sentence(&format!("tercet.events.v1.{name}"), &payload).1;
        let missing = json!([{ "sku": "CUP", "requested": "5" }]);
        let refused = json!({ "reason": "OUT_OF_STOCK", "missingLines": missing });
        assert_eq!(
            event("ReservationRefused", refused),
            "reservation refused: OUT_OF_STOCK (CUP: 5 wanted, 0 there)"
        );
        let charged = json!({ "amountMinor": "1780", "currency": "EUR" });
        assert_eq!(event("PaymentCharged", charged), "charged 17.80 EUR");
        let placed = json!({
            "lines": [{ "sku": "CUP", "quantity": "2", "unitPriceMinor": "490" }],
            "totalMinor": "980", "currency": "EUR",
        });
        assert_eq!(event("OrderPlaced", placed), "placed: 2 × CUP, 9.80 EUR");
        assert_eq!(event("PaymentVoided", json!({})), "nothing to refund");
    }

    #[test]
    fn debts_and_withdrawals_show_their_amounts() {
        let event = |name: &str, payload| sentence(&format!("tercet.events.v1.{name}"), &payload).1;
        let owed = json!({ "owedMinor": "490", "currency": "EUR" });
        assert_eq!(
            event("PaymentRefunded", owed),
            "the refund failed: 4.90 EUR is owed"
        );
        let withdrawn = json!({ "withdrawnMinor": "980", "currency": "EUR" });
        assert_eq!(
            event("OrderPaymentWithdrawn", withdrawn),
            "9.80 EUR is withdrawn"
        );
        assert_eq!(
            event("OrderPaymentWithdrawn", json!({})),
            "no money is withdrawn any more"
        );
    }
}
