//! The third party: an API that creates one object for each idempotency key, and deletes it by that key.

use super::{Setup, World};
use crate::network::{Key, Reply};

/// What the third party has under a key. A repeated request gets the first result, and creates nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Stored {
    Object,
    Tombstone,
    Refusal,
}

impl World {
    /// The request of a handler: a command creates the object, and an undo deletes it.
    pub(super) fn execute_request(&mut self, key: &Key) -> Reply {
        let step = key.step.clone();
        if !key.is_undo {
            return match self.third_party.entry(step).or_insert(Stored::Object) {
                Stored::Object | Stored::Tombstone => Reply::StepDone,
                Stored::Refusal => Reply::StepRefused,
            };
        }
        match (self.setup, self.third_party.get(&step)) {
            (Setup::ForgottenKey, Some(Stored::Object)) => self.third_party.remove(&step),
            (Setup::NoTombstone, None) => None,
            _ => self.third_party.insert(step, Stored::Tombstone),
        };
        Reply::StepDone
    }

    /// Unless refusals are stored, one may also follow the effect, as "the address is taken" does.
    pub(super) fn refuse_request(&mut self, key: &Key) -> Reply {
        if self.setup != Setup::StoredRefusals {
            return Reply::StepRefused;
        }
        let stored = self.third_party.entry(key.step.clone());
        stored.or_insert(Stored::Refusal);
        self.execute_request(key)
    }

    /// The objects of a step, also those of the commands that have replaced its first one.
    pub(super) fn effects_of(&self, step: &str) -> usize {
        let all = self.third_party.iter();
        all.filter(|(key, stored)| key.starts_with(step) && **stored == Stored::Object)
            .count()
    }
}
