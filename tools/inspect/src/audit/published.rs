//! The records of the topics, by aggregate, in a temporary file.

use std::collections::{BTreeMap, BTreeSet};

use tercet_client::service::{PerService, Service};
use tercet_processor::Scratch;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    Evidence,
    topics::{Position, Publication, Record, TopicSource, Topics},
};

/// For the clocks of the databases, the services and the brokers.
const MARGIN: time::Duration = time::Duration::minutes(5);

/// Partition, version, event, its type, and whether it was there before the databases were read.
type Stored = (i32, i64, Uuid, String, bool);

#[derive(Debug)]
pub(super) struct Published<'a> {
    source: &'a TopicSource,
    position: Position,
    records: PerService<Scratch>,
    has_any: bool,
}

impl<'a> Published<'a> {
    pub(super) fn new(
        source: &'a TopicSource,
        since: Option<OffsetDateTime>,
    ) -> anyhow::Result<Self> {
        let mut position = Position::default();
        position.since = since.map(|it| it.saturating_sub(MARGIN));
        Ok(Self {
            source,
            position,
            records: PerService::from_fn(|_| Scratch::new()).transpose()?,
            has_any: false,
        })
    }

    /// Reads on to the topics' ends. The first time, before the databases, it adds each aggregate to `work`.
    pub(super) async fn read(&mut self, work: Option<PerService<Scratch>>) -> anyhow::Result<()> {
        let records = self.records.clone();
        let add = move |has_any: &mut bool, record: Record<'_>| {
            let (it, is_first) = (record.publication, work.is_some());
            *has_any = true;
            if let Some(work) = &work {
                work[it.service].add_key(&it.aggregate_id)?;
            }
            let stored: Stored = (
                record.partition,
                it.version,
                it.event_id,
                it.event_type,
                is_first,
            );
            records[it.service].push(&it.aggregate_id, &stored)
        };
        self.has_any |= self.position.read(self.source, add).await?;
        Ok(())
    }

    /// Adds the records of these aggregates. The topics must hold all that the databases call published, so they are
    /// read on if one is missing.
    pub(super) async fn add_to(
        &mut self,
        page: &mut Evidence,
        ids: &PerService<Vec<String>>,
    ) -> anyhow::Result<()> {
        page.topics = self.of(ids)?;
        let records = page.topics.partitions.iter().flatten();
        let records: BTreeSet<Uuid> = records.map(|it| it.event_id).collect();
        let mut events = page.outboxes.iter().flat_map(|it| &it.events);
        let is_missing = events
            .any(|it| it.pending.is_none() && !records.contains(&it.stand_in.unwrap_or(it.id)));
        if is_missing && page.topics.incomplete.is_none() {
            self.read(None).await?;
            page.topics = self.of(ids)?;
        }
        Ok(())
    }

    /// Without records, but with a partition if there are any.
    pub(super) fn summary(&self) -> Topics {
        Topics {
            partitions: Vec::from_iter(self.has_any.then(Vec::new)),
            incomplete: match self.source {
                TopicSource::Unread(why) => Some(why.clone()),
                TopicSource::Kafka { .. } => self.position.incomplete.clone(),
            },
        }
    }

    fn of(&self, ids: &PerService<Vec<String>>) -> anyhow::Result<Topics> {
        let mut partitions = BTreeMap::<(Service, i32), Vec<Publication>>::new();
        for (service, ids) in ids.iter() {
            for id in ids {
                for stored in self.records[service].get::<Stored>(id)? {
                    let (partition, version, event_id, event_type, came_first) = stored;
                    let records = partitions.entry((service, partition)).or_default();
                    records.push(Publication {
                        service,
                        aggregate_id: id.clone(),
                        version,
                        event_id,
                        event_type,
                        came_first,
                    });
                }
            }
        }
        Ok(Topics {
            partitions: partitions.into_values().collect(),
            ..self.summary()
        })
    }
}
