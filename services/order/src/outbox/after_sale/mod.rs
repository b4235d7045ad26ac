//! The event of each change after the sale. It has the whole change, so `tercet recover` can apply a lost one again.

use tercet_contracts::events::v1 as pb;
use tercet_outbox::NewEvent;

use super::events::{new_event, once};
use crate::domain::{Change, Link, Order, ShipmentState, Units};

pub(crate) fn event(order: &Order, change: &Change, topic: &str) -> serde_json::Result<NewEvent> {
    let order_id = order.id.to_string();
    let reference = order.published_reference();
    macro_rules! event {
        ($name:ident $(, $field:ident)*) => {
            new_event(order, topic, &pb::$name { order_id, reference $(, $field)*, ..Default::default() })
        };
    }
    match change {
        Change::Claimed(packer) => {
            let packer = packer.clone();
            event!(OrderClaimed, packer)
        }
        Change::Released => event!(OrderClaimReleased),
        Change::Shipment(parcel) => {
            let shipment = Some(pb::Shipment {
                number: parcel.number,
                tracking_number: parcel.tracking_number.clone(),
                lines: lines(&parcel.lines),
                extra: parcel.is_extra,
                replaces_tracking_number: parcel.replaces_tracking_number.clone(),
            });
            match parcel.state {
                ShipmentState::Delivered => event!(OrderDelivered, shipment),
                ShipmentState::Undeliverable => event!(OrderUndeliverable, shipment),
                ShipmentState::InTransit => event!(OrderShipped, shipment),
            }
        }
        Change::Return(taken) => {
            let order_return = Some(pb::OrderReturn {
                return_id: taken.id.to_string(),
                key: taken.key.clone(),
                lines: lines(&taken.lines),
                dropped_lines: lines(&taken.dropped),
                unsellable: taken.is_unsellable,
                refund_shipping: taken.refunds_shipping,
                amount_minor: taken.amount_minor,
                share_minor: taken.share_minor(),
                owed_minor: taken.owed_minor,
                unshipped: taken.only_unshipped,
                link: taken.link.as_ref().map(return_link),
                refunded_minor: taken.refunded_minor.unwrap_or_default(),
                reason: taken.refusal.clone().unwrap_or_default(),
            });
            macro_rules! of_return {
                ($name:ident) => {
                    once(
                        order,
                        taken.id,
                        topic,
                        &pb::$name {
                            order_id,
                            reference,
                            order_return,
                            ..Default::default()
                        },
                    )
                };
            }
            match (taken.refunded_minor, &taken.refusal) {
                (None, None) => of_return!(OrderReturning),
                (Some(_), _) => of_return!(OrderReturned),
                (None, Some(_)) => of_return!(OrderReturnRefused),
            }
        }
        Change::Link(id, link) => {
            let (return_id, link) = (id.to_string(), Some(return_link(link)));
            event!(OrderReturnLinked, return_id, link)
        }
    }
}

fn return_link(link: &Link) -> pb::ReturnLink {
    let paid = link
        .paid_minor
        .iter()
        .map(|(id, &amount_minor)| pb::PaidReplacement {
            order_id: id.to_string(),
            amount_minor,
            returned_units: link.returned_units.get(id).copied().unwrap_or_default(),
        });
    pb::ReturnLink {
        number: link.number,
        replacements: paid.collect(),
        rest_refunded: link.is_rest_refunded,
    }
}

fn lines(units: &Units) -> Vec<pb::StockLine> {
    units
        .iter()
        .map(|(sku, &quantity)| pb::StockLine {
            sku: sku.clone(),
            quantity,
        })
        .collect()
}
