//! The latest event of each aggregate on the topics, which remember what a database has lost.

use std::collections::{BTreeMap, BTreeSet};

use prost::Name;
use serde::Deserialize;
use tercet_client::service::{PerService, Service};
use tercet_contracts::{
    current::events::v1::{self as pb, OrderRefundFailed, OrderRefundResolved, OrderStuck},
    message,
};
use tercet_inspect::audit::{Record, TopicSource, Topics};
use tercet_order_model::domain::{AfterSale, Change, Return, Shipment, ShipmentState, Units};
use uuid::Uuid;

/// What an aggregate has published.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Published {
    pub(crate) aggregate_id: Uuid,
    pub(crate) order_id: Option<Uuid>,
    pub(crate) version: i64,
    /// The version and the type of the latest event that can have changed its state.
    pub(crate) state_version: i64,
    pub(crate) event_type: String,
    /// The sum of an order's events after the sale.
    pub(crate) after_sale: AfterSale,
    /// The version of its latest claim or release.
    pub(crate) claim_version: i64,
    /// The version of its latest `OrderPaymentWithdrawn`.
    pub(crate) withdrawal_version: i64,
}

impl Published {
    pub(crate) fn is<E: Name>(&self) -> bool {
        self.event_type == E::full_name()
    }
}

#[derive(Default)]
pub(crate) struct Latest {
    /// Without those of other installations.
    pub(crate) aggregates: BTreeMap<(Service, Uuid), Published>,
    /// The installations that the records of each topic name.
    pub(crate) installations: PerService<BTreeSet<String>>,
}

#[derive(Deserialize)]
struct Payload {
    #[serde(rename = "orderId")]
    order_id: Uuid,
}

pub(crate) async fn read(source: &TopicSource, ours: PerService<String>) -> anyhow::Result<Latest> {
    let add = move |latest: &mut Latest, record: Record<'_>| {
        let service = record.publication.service;
        latest.installations[service].extend(record.installation.map(str::to_owned));
        if record.installation.is_none_or(|it| it == ours[service]) {
            add(latest, record);
        }
    };
    Topics::fold_records(source, add).await
}

fn add(latest: &mut Latest, record: Record<'_>) {
    let (event, payload) = (record.publication, record.payload);
    let Ok(aggregate_id) = event.aggregate_id.parse() else {
        return;
    };
    let known = latest
        .aggregates
        .entry((event.service, aggregate_id))
        .or_default();
    known.aggregate_id = aggregate_id;
    // The stand-in of a discarded event does not name its order.
    if known.order_id.is_none() {
        let payload = serde_json::from_slice::<Payload>(payload);
        known.order_id = payload.ok().map(|it| it.order_id);
    }
    known.version = known.version.max(event.version);
    if let Some(change) = change(&event.event_type, payload) {
        if matches!(change, Change::Claimed | Change::Released) {
            known.claim_version = event.version;
        }
        known.after_sale.apply(change);
    }
    if event.event_type == pb::OrderPaymentWithdrawn::full_name()
        && event.version > known.withdrawal_version
        && let Ok(withdrawal) = serde_json::from_slice::<pb::OrderPaymentWithdrawn>(payload)
    {
        known.withdrawal_version = event.version;
        known.after_sale.withdrawn_minor = withdrawal.withdrawn_minor;
    }
    let notices = [
        pb::OrderPaymentWithdrawn::full_name(),
        OrderRefundFailed::full_name(),
        OrderRefundResolved::full_name(),
        OrderStuck::full_name(),
    ];
    if event.version >= known.state_version && !notices.contains(&event.event_type) {
        (known.state_version, known.event_type) = (event.version, event.event_type);
    }
}

/// `None` for any other event.
fn change(event_type: &str, payload: &[u8]) -> Option<Change> {
    let units = |lines: Vec<pb::StockLine>| -> Units {
        lines.into_iter().map(|it| (it.sku, it.quantity)).collect()
    };
    // The three events of a parcel have the same fields, and so have those of a return.
    let parcel = |state| {
        let it = serde_json::from_slice::<pb::OrderShipped>(payload)
            .ok()?
            .shipment?;
        Some(Change::Shipment(message!(Shipment {
            number: it.number,
            tracking_number: it.tracking_number,
            lines: units(it.lines),
            is_extra: it.extra,
            replaces_tracking_number: it.replaces_tracking_number,
            state
        })))
    };
    let taken = |is_completed: bool| {
        let it = serde_json::from_slice::<pb::OrderReturned>(payload)
            .ok()?
            .order_return?;
        Some(Change::Return(message!(Return {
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
            refunded_minor: is_completed.then_some(it.refunded_minor),
            refusal: Some(it.reason).filter(|it| !it.is_empty())
        })))
    };
    match tercet_client::view::short_type(event_type) {
        pb::OrderClaimed::NAME => Some(Change::Claimed),
        pb::OrderClaimReleased::NAME => Some(Change::Released),
        pb::OrderShipped::NAME => parcel(ShipmentState::InTransit),
        pb::OrderDelivered::NAME => parcel(ShipmentState::Delivered),
        pb::OrderUndeliverable::NAME => parcel(ShipmentState::Undeliverable),
        pb::OrderReturning::NAME | pb::OrderReturnRefused::NAME => taken(false),
        pb::OrderReturned::NAME => taken(true),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read_change<E: Name>(payload: &Value) -> Option<Change> {
        change(&E::full_name(), payload.to_string().as_bytes())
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
