//! The ids and sums that `tercet archive` left in the databases.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::Evidence;
use crate::records::Account;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Archived {
    /// Of archived orders, and of their payments and reservations.
    pub ids: BTreeSet<Uuid>,
    /// By payment id: the sum of its movements, and the card processor's records.
    pub payments: BTreeMap<Uuid, (i64, Account)>,
}

impl Archived {
    pub(super) fn has(&self, aggregate_id: &str) -> bool {
        aggregate_id.parse().is_ok_and(|id| self.ids.contains(&id))
    }
}

impl Evidence {
    /// Removes the orders whose ids are among the archived ones, with their sagas and events.
    pub(super) fn exclude_archived(&mut self, ids: Vec<Uuid>) {
        self.archived.ids = ids.into_iter().collect();
        let ids = &self.archived.ids;
        self.orders.retain(|id, _| !ids.contains(id));
        self.sagas.retain(|_, saga| !ids.contains(&saga.order_id));
        for outbox in &mut self.outboxes {
            let events = &mut outbox.events;
            events.retain(|event| !self.archived.has(&event.aggregate_id));
        }
    }
}
