//! Reads an order's event as the change of its claim, a parcel or a return.

use prost::Name as _;
use tercet_contracts::events::v1 as pb;
use tercet_order_model::domain::{Change, Link, Return, Shipment, ShipmentState, Units};

/// `name` is the type without its package. `None` for any other event.
pub(super) fn change(name: &str, payload: &[u8]) -> Option<Change> {
    let units = |lines: Vec<pb::StockLine>| -> Units {
        lines.into_iter().map(|it| (it.sku, it.quantity)).collect()
    };
    // The three events of a parcel have the same fields, and so have those of a return.
    let parcel = |state| {
        let it = serde_json::from_slice::<pb::OrderShipped>(payload)
            .ok()?
            .shipment?;
        Some(Change::Shipment(Shipment {
            number: it.number,
            tracking_number: it.tracking_number,
            lines: units(it.lines),
            is_extra: it.extra,
            replaces_tracking_number: it.replaces_tracking_number,
            state,
        }))
    };
    let taken = |is_completed: bool| {
        let it = serde_json::from_slice::<pb::OrderReturned>(payload)
            .ok()?
            .order_return?;
        Some(Change::Return(Return {
            id: it.return_id.parse().ok()?,
            key: it.key,
            lines: units(it.lines),
            dropped: units(it.dropped_lines),
            is_unsellable: it.unsellable,
            refunds_shipping: it.refund_shipping,
            amount_minor: it.amount_minor,
            deducted_minor: it.share_minor.saturating_sub(it.amount_minor).max(0),
            owed_minor: it.owed_minor,
            only_unshipped: it.unshipped,
            link: it.link.and_then(link),
            refunded_minor: is_completed.then_some(it.refunded_minor),
            refusal: Some(it.reason).filter(|it| !it.is_empty()),
            ..Default::default()
        }))
    };
    match name {
        pb::OrderClaimed::NAME => {
            let claimed: pb::OrderClaimed = serde_json::from_slice(payload).ok()?;
            Some(Change::Claimed(claimed.packer))
        }
        pb::OrderClaimReleased::NAME => Some(Change::Released),
        pb::OrderShipped::NAME => parcel(ShipmentState::InTransit),
        pb::OrderDelivered::NAME => parcel(ShipmentState::Delivered),
        pb::OrderUndeliverable::NAME => parcel(ShipmentState::Undeliverable),
        pb::OrderReturning::NAME | pb::OrderReturnRefused::NAME => taken(false),
        pb::OrderReturned::NAME => taken(true),
        pb::OrderReturnLinked::NAME => {
            let it: pb::OrderReturnLinked = serde_json::from_slice(payload).ok()?;
            Some(Change::Link(it.return_id.parse().ok()?, link(it.link?)?))
        }
        _ => None,
    }
}

fn link(published: pb::ReturnLink) -> Option<Link> {
    let mut link = Link::default();
    (link.number, link.is_rest_refunded) = (published.number, published.rest_refunded);
    for it in published.replacements {
        let id = it.order_id.parse().ok()?;
        link.paid_minor.insert(id, it.amount_minor);
        link.returned_units
            .extend((it.returned_units > 0).then_some((id, it.returned_units)));
    }
    Some(link)
}

#[cfg(test)]
mod tests {
    use prost::Name;
    use serde_json::{Value, json};
    use uuid::Uuid;

    use super::*;

    fn read_change<E: Name>(payload: &Value) -> Option<Change> {
        change(E::NAME, payload.to_string().as_bytes())
    }

    #[test]
    fn extra_parcel_is_read_with_the_one_that_it_replaces() {
        let shipment = json!({"number": 2, "extra": true, "replacesTrackingNumber": "JD1"});
        let found = read_change::<pb::OrderShipped>(&json!({"shipment": shipment}));
        let Some(Change::Shipment(parcel)) = found else {
            panic!("no parcel");
        };
        assert!(parcel.is_extra);
        assert_eq!(parcel.replaces_tracking_number, "JD1");
    }

    #[test]
    fn return_is_read_with_its_share_and_its_debt() {
        // An earlier release has published no share.
        for (published_share, share_minor) in [("1000", 1_000), ("0", 400)] {
            let taken = json!({
                "returnId": Uuid::nil().to_string(),
                "amountMinor": "400",
                "shareMinor": published_share,
                "owedMinor": "300",
                "unshipped": true,
            });
            let found = read_change::<pb::OrderReturned>(&json!({"orderReturn": taken}));
            let Some(Change::Return(taken)) = found else {
                panic!("no return");
            };
            assert_eq!(taken.share_minor(), share_minor);
            assert_eq!((taken.amount_minor, taken.owed_minor), (400, 300));
            assert!(taken.only_unshipped);
        }
    }
}
