//! A participant's guards. The rows follow `libs/command-guard/src/row.rs`; the admission is the library's own.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use uuid::Uuid;

use crate::{
    network::{Answer, Key, Message, Reply},
    sources::admission::{Admission, BackwardAdmission, Existing},
};

#[derive(Clone, Debug, Default, PartialEq, Hash)]
pub(crate) struct Guards(BTreeMap<Key, Guard>);

#[derive(Clone, Debug, PartialEq, Hash)]
pub(crate) struct Guard {
    epoch: i64,
    pub(crate) undone: bool,
    pub(crate) outcome: Option<Reply>,
}

impl Guards {
    /// Stores the outcome of a command, and returns its event.
    pub(crate) fn finish(&mut self, key: &Key, outcome: Reply) -> anyhow::Result<Message> {
        let guard = self
            .0
            .get_mut(key)
            .with_context(|| format!("{key} has no guard"))?;
        ensure!(guard.outcome.is_none(), "{key} gets a second outcome");
        guard.outcome = Some(outcome.clone());
        Ok(Message::Answer(key.clone(), Answer::Event(outcome)))
    }

    pub(crate) fn get(&self, key: &Key) -> Option<&Guard> {
        self.0.get(key)
    }

    pub(crate) fn retain(&mut self, is_needed: impl Fn(Uuid) -> bool) {
        self.0.retain(|key, _| is_needed(key.saga_id));
    }

    /// Also returns whether an undo has nothing to undo.
    pub(crate) fn admit(&mut self, key: &Key, epoch: i64) -> anyhow::Result<(Admission, bool)> {
        let forward = Key {
            is_undo: false,
            ..key.clone()
        };
        let nothing_to_undo = key.is_undo && self.insert(&forward, epoch, true);
        if self.insert(key, epoch, false) {
            return Ok((Admission::Fresh, nothing_to_undo));
        }
        let existing = self.read(key, epoch)?;
        if !key.is_undo {
            return Ok((existing.forward(), false));
        }
        Ok(match existing.backward() {
            BackwardAdmission::Fresh { forward_ran } => (Admission::Fresh, !forward_ran),
            BackwardAdmission::Open => (Admission::Open, false),
            BackwardAdmission::Decided(outcome) => (Admission::Decided(outcome), false),
            BackwardAdmission::StaleEpoch { highest } => (Admission::StaleEpoch { highest }, false),
        })
    }

    fn insert(&mut self, key: &Key, epoch: i64, undone: bool) -> bool {
        if epoch < self.highest_epoch(key) {
            return false;
        }
        let is_new = !self.0.contains_key(key);
        let new = Guard {
            epoch,
            undone,
            outcome: None,
        };
        self.0.entry(key.clone()).or_insert(new).undone |= undone;
        is_new
    }

    fn read(&mut self, key: &Key, epoch: i64) -> anyhow::Result<Existing> {
        let highest = self.highest_epoch(key);
        if highest > epoch {
            return Ok(Existing::HigherEpoch { highest });
        }
        let guard = self
            .0
            .get_mut(key)
            .with_context(|| format!("{key} has no guard"))?;
        guard.epoch = epoch;
        let (undone, outcome) = (guard.undone, guard.outcome.clone());
        Ok(Existing::Guard { undone, outcome })
    }

    fn highest_epoch(&self, key: &Key) -> i64 {
        let of_saga = self.0.iter().filter(|(it, _)| it.saga_id == key.saga_id);
        of_saga.map(|(_, guard)| guard.epoch).max().unwrap_or(0)
    }
}
