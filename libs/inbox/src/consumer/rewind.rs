//! Reads each partition again from its beginning, once.
//!
//! The group's offsets are in Kafka, and the effects of its messages are in the database. A restore takes only the
//! database back, so the offsets then skip messages whose effects are lost. The restored inbox knows which messages
//! still have their effect, so it is safe to read all of them again.

use std::{
    collections::HashSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use rdkafka::{Offset, TopicPartitionList};

use super::offsets::TopicPartition;

/// The partitions that were read again, once it has begun. It outlasts the Kafka client, which may be recreated.
#[derive(Clone, Default)]
pub(crate) struct Rewind(Arc<Mutex<Option<HashSet<TopicPartition>>>>);

impl Rewind {
    pub(crate) fn begin(&self) {
        *self.done() = Some(HashSet::new());
    }

    /// Changes the list that the client is about to assign.
    pub(crate) fn apply(&self, partitions: &TopicPartitionList) {
        let Some(done) = &*self.done() else { return };
        for mut element in partitions.elements() {
            if !done.contains(&(element.topic().to_owned(), element.partition()))
                && let Err(error) = element.set_offset(Offset::Beginning)
            {
                tracing::warn!(%error, "cannot read a partition from its beginning");
            }
        }
    }

    /// From its first commit on, the group's offset of a partition belongs to the restored database.
    pub(crate) fn committed(&self, offsets: &TopicPartitionList) {
        let Some(done) = &mut *self.done() else {
            return;
        };
        for element in offsets.elements() {
            done.insert((element.topic().to_owned(), element.partition()));
        }
    }

    fn done(&self) -> MutexGuard<'_, Option<HashSet<TopicPartition>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
