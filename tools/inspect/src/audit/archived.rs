//! The ids and sums that `tercet archive` left in the databases.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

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
