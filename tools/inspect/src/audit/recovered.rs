//! The losses that `tercet recover` has put on record are no findings.

use tercet_client::service::Service;
use tercet_order_model::recovery::Recovered;

use super::Evidence;

impl Evidence {
    /// After the topics and all rows.
    pub(super) fn exclude_recovered(&mut self, recovered: &Recovered) {
        let version_of = |service, id: &str| recovered.get(&(service, id.parse().ok()?)).copied();
        let is_lost_order = |service, id: &str| {
            let exists = id.parse().is_ok_and(|id| self.orders.contains_key(&id));
            service == Service::Order && !exists && version_of(service, id) > Some(0)
        };
        // A lost order has no row for the event that cancels it.
        for outbox in &mut self.outboxes {
            let service = outbox.service;
            (outbox.events).retain(|event| !is_lost_order(service, &event.aggregate_id));
        }
        for records in &mut self.topics.partitions {
            records.retain_mut(|record| {
                let (service, id) = (record.service, &record.aggregate_id);
                let is_recorded = version_of(service, id) >= Some(record.version);
                record.came_first &= !is_recorded;
                !(is_recorded && is_lost_order(service, id))
            });
        }
    }
}
