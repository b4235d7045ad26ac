//! The request of each operation, as ProtoJSON. No IO, so that `complete` sees exactly what a play sends.

use serde_json::{Value, json};
use tercet_contracts::order::v1::Order;
use uuid::Uuid;

use super::history::{History, Operation as Op};

pub(super) const SHARED: &str = "E2E-SHARED";
pub(super) const SOLD_OUT: &str = "E2E-SOLD-OUT";

/// What only the play knows of a call.
#[derive(Clone, Copy)]
pub(super) struct Target<'a> {
    pub(super) order: &'a Order,
    /// That of a parcel, the version of a saga, or the amount of a debt.
    pub(super) number: i64,
    /// The idempotency key, or the id of a refund or a delivery.
    pub(super) id: Uuid,
    /// The one that a return names.
    pub(super) replacement: Option<&'a str>,
}

impl<'a> Target<'a> {
    pub(super) fn of(order: &'a Order) -> Self {
        Self {
            order,
            number: 0,
            id: Uuid::now_v7(),
            replacement: None,
        }
    }
}

/// The method and its request. `None` if the operation happens outside Tercet, or consists of others. `sku` is the
/// history's own, and also names its customer and its reference.
#[rustfmt::skip]
pub(super) fn request(history: &History, sku: &str, operation: Op, to: Target<'_>) -> Option<(&'static str, Value)> {
    let Target { order: Order { order_id, payment_id, saga_id, .. }, number, id, replacement } = to;
    let (skus, parcel) = ([sku, SHARED], format!("JD{number}"));
    let lines = |sku: &str, quantity: i64| json!([{"sku": sku, "quantity": quantity}]);
    let amount = |units: i64, fee: i64| (fee > 0).then(|| units * (history.basket.unit_minor() - fee));
    let (actor, reason) = ("e2e", "the customer has called");
    let wish = json!({"sagaId": saga_id, "wish": {"actor": actor, "reason": reason, "expectedVersion": number}});
    Some(match operation {
        Op::Place => ("PlaceOrder", place(history, skus)),
        Op::Replace { units, is_sold_out } => ("PlaceOrder", json!({
            "replacesOrderId": order_id, "lines": lines(if is_sold_out { SOLD_OUT } else { SHARED }, units),
        })),
        Op::Cancel => ("CancelOrder", json!({"orderId": order_id})),
        Op::CheckChallenge => ("CheckChallenge", json!({"orderId": order_id})),
        Op::Claim => ("ClaimOrder", json!({"orderId": order_id, "packer": "e2e"})),
        Op::ClaimAnyway => ("ClaimOrder", json!({"orderId": order_id, "packer": "e2e", "acceptWithdrawn": true})),
        Op::Release => ("ReleaseClaim", json!({"orderId": order_id, "packer": "e2e"})),
        Op::Ship { line, units, .. } => ("ReportShipment", json!({
            "orderId": order_id, "trackingNumber": parcel, "lines": lines(skus[line], units),
        })),
        Op::CarrierReport { is_delivered } => ("ReportShipment", json!({
            "orderId": order_id, "trackingNumber": parcel,
            "state": if is_delivered { "STATE_DELIVERED" } else { "STATE_UNDELIVERABLE" },
        })),
        Op::ExtraParcel => ("ReportShipment", json!({
            "orderId": order_id, "trackingNumber": format!("BOX{number}"), "extra": true,
        })),
        Op::Relabel => ("ReportShipment", json!({
            "orderId": order_id, "trackingNumber": format!("NEW{number}"), "replacesTrackingNumber": parcel,
        })),
        Op::Return { line, units, refunds_shipping, is_unsellable, fee_minor } => ("ReturnLines", json!({
            "orderId": order_id, "lines": lines(skus[line], units), "amountMinor": amount(units, fee_minor),
            "unsellable": is_unsellable, "refundShipping": refunds_shipping, "replacementOrderId": replacement,
        })),
        Op::DropUnits { line, units, fee_minor } => ("ReturnLines", json!({
            "orderId": order_id, "lines": lines(skus[line], units), "amountMinor": amount(units, fee_minor),
            "unshipped": true, "replacementOrderId": replacement,
        })),
        Op::Refund(minor) => ("RefundPart", json!({
            "refundId": id, "paymentId": payment_id, "amountMinor": minor, "currency": "EUR",
            "actor": actor, "reason": reason,
        })),
        Op::Repay => ("RecordRepayment", json!({
            "paymentId": payment_id, "amountMinor": number, "currency": "EUR", "actor": actor, "reason": reason,
        })),
        Op::CheckPayment => ("CheckPayment", json!({"paymentId": payment_id})),
        Op::ReopenPayment => ("DoubtPayment", json!({"paymentId": payment_id, "actor": actor, "reason": reason})),
        Op::RetrySaga => ("RetrySaga", wish),
        Op::TurnBackSaga => ("TurnBackSaga", wish),
        Op::Deliver => ("AdjustStock", json!({"sku": sku, "onHandDelta": 1, "reason": reason, "adjustmentId": id})),
        Op::Shard(shards) => ("ShardStock", json!({"sku": sku, "shards": shards})),
        _ => return None,
    })
}

fn place(history: &History, skus: [&str; 2]) -> Value {
    let basket = history.basket;
    let lines: Vec<_> = skus
        .into_iter()
        .zip(basket.quantities)
        .filter(|it| it.1 > 0)
        .collect();
    let adjusted = if basket.is_adjusted_by_line {
        lines.clone()
    } else {
        vec![("", basket.units())]
    };
    let kind = if basket.adjustment_minor > 0 {
        "KIND_TAX"
    } else {
        "KIND_DISCOUNT"
    };
    let adjustments = adjusted
        .into_iter()
        .map(|(sku, units)| (kind, sku, units * basket.adjustment_minor))
        .chain([("KIND_SHIPPING", "", basket.shipping_minor)])
        .filter(|it| it.2 != 0)
        .map(|it| json!({"kind": it.0, "name": it.0, "sku": it.1, "amountMinor": it.2}));
    let lines = lines
        .iter()
        .map(|it| json!({"sku": it.0, "quantity": it.1}));
    json!({
        "customerId": skus[0],
        "reference": skus[0],
        "currency": "EUR",
        "paymentMethod": history.card,
        "customerPresent": history.has_hold,
        "returnUrl": history.has_hold.then_some("https://shop.example/paid"),
        "expectedTotalMinor": basket.total_minor(),
        "lines": lines.collect::<Vec<_>>(),
        "adjustments": adjustments.collect::<Vec<_>>(),
    })
}
