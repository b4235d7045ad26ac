//! The latest event of each aggregate on the topics, which remember what a database has lost.

use std::collections::{BTreeMap, BTreeSet};

use prost::Name;
use serde::Deserialize;
use tercet_client::service::{PerService, Service};
use tercet_contracts::events::v1::{OrderRefundFailed, OrderRefundResolved, OrderStuck};
use tercet_inspect::audit::{Record, TopicSource, Topics};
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
    let notices = [
        OrderRefundFailed::full_name(),
        OrderRefundResolved::full_name(),
        OrderStuck::full_name(),
    ];
    if event.version >= known.state_version && !notices.contains(&event.event_type) {
        (known.state_version, known.event_type) = (event.version, event.event_type);
    }
}
