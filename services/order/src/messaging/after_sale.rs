//! The event of each change after the sale. It has the whole change, so `tercet recover` can apply a lost one again.

use serde::ser::Error as _;
use tercet_contracts::{current::events::v1 as pb, message};
use tercet_outbox::NewEvent;

use super::events::new_event;
use crate::layers::domain::{Change, Sale, ShipmentState, Units};

pub(crate) fn event(sale: &Sale, change: &Change, topic: &str) -> serde_json::Result<NewEvent> {
    let (order_id, reference) = (sale.order.id.to_string(), sale.details.reference.clone());
    macro_rules! event {
        ($name:ident $(, $field:ident)?) => {
            new_event(&sale.order, topic, &message!(pb::$name { order_id, reference $(, $field)? }))
        };
    }
    match change {
        Change::Claimed => event!(OrderClaimed),
        Change::Released => event!(OrderClaimReleased),
        Change::Shipment(it) => {
            let shipment = Some(message!(pb::Shipment {
                number: it.number,
                tracking_number: it.tracking_number.clone(),
                lines: lines(&it.lines)
            }));
            match it.state {
                ShipmentState::Delivered => event!(OrderDelivered, shipment),
                ShipmentState::Undeliverable => event!(OrderUndeliverable, shipment),
                _ => event!(OrderShipped, shipment),
            }
        }
        Change::Return(it) => {
            let order_return = Some(message!(pb::OrderReturn {
                return_id: it.id.to_string(),
                key: it.key.clone(),
                lines: lines(&it.lines),
                dropped_lines: lines(&it.dropped),
                unsellable: it.is_unsellable,
                refund_shipping: it.refunds_shipping,
                amount_minor: it.amount_minor,
                refunded_minor: it.refunded_minor.unwrap_or_default(),
                reason: it.refusal.clone().unwrap_or_default()
            }));
            match (it.refunded_minor, &it.refusal) {
                (None, None) => event!(OrderReturning, order_return),
                (Some(_), _) => event!(OrderReturned, order_return),
                (None, Some(_)) => event!(OrderReturnRefused, order_return),
            }
        }
        _ => Err(serde_json::Error::custom("the change has no event")),
    }
}

fn lines(units: &Units) -> Vec<pb::StockLine> {
    units
        .iter()
        .map(|(sku, &quantity)| {
            message!(pb::StockLine {
                sku: sku.clone(),
                quantity
            })
        })
        .collect()
}
