//! Remembers what was published, so that the next version of an aggregate can follow without a read. PURE.

use std::{collections::HashMap, mem};

use crate::row::Aggregate;

/// The last published version of recent aggregates. Those that had no event for a while are forgotten.
#[derive(Debug, Default)]
pub(crate) struct LastPublished {
    recent: HashMap<Aggregate, i64>,
    older: HashMap<Aggregate, i64>,
}

impl LastPublished {
    const RECENT_MAX: usize = 8192;

    pub(crate) fn insert(&mut self, aggregate: Aggregate, version: i64) {
        if self.recent.len() >= Self::RECENT_MAX {
            self.older = mem::take(&mut self.recent);
        }
        self.recent.insert(aggregate, version);
    }

    /// No version follows the remembered ones any more. Forgetting them would let a version 1 be sent again.
    pub(crate) fn distrust(&mut self) {
        for version in self.recent.values_mut().chain(self.older.values_mut()) {
            *version = -1;
        }
    }

    pub(crate) fn get(&self, aggregate: &Aggregate) -> Option<i64> {
        let version = self.recent.get(aggregate);
        version.or_else(|| self.older.get(aggregate)).copied()
    }
}
