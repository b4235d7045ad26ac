//! The records of the topics, by aggregate, in a temporary file.

use std::collections::{BTreeMap, BTreeSet};

use tercet_client::service::{PerService, Service};
use tercet_model::installation::{Installation, is_foreign};
use tercet_processor::Scratch;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    UncheckedTypes,
    finding::{Finding, INSTALLATION},
    topics::{Committed, Position, Publication, Record, TopicSource, Topics},
};
use crate::records::Event;

/// For the clocks of the databases, the services and the brokers.
const MARGIN: time::Duration = time::Duration::minutes(5);

/// Partition, offset, version, event, its type, and whether it was there before the databases were read.
type Stored = (i32, i64, i64, Uuid, String, bool);

/// The number of records of each other installation, since the topic was taken over.
type Foreign = BTreeMap<(Service, String), usize>;

#[derive(Debug)]
pub(super) struct Published {
    source: TopicSource,
    position: Position,
    records: PerService<Scratch>,
    has_any: bool,
    /// The identity of each database, if it is known.
    pub(super) ours: PerService<Option<Installation>>,
    foreign: Foreign,
    pub(super) unchecked: UncheckedTypes,
}

impl Published {
    pub(super) fn new(source: TopicSource, since: Option<OffsetDateTime>) -> anyhow::Result<Self> {
        let mut position = Position::default();
        position.since = since.map(|it| it.saturating_sub(MARGIN));
        Ok(Self {
            source,
            position,
            records: PerService::from_fn(|_| Scratch::new()).transpose()?,
            has_any: false,
            ours: PerService::default(),
            foreign: Foreign::new(),
            unchecked: UncheckedTypes::default(),
        })
    }

    /// Reads on to the topics' ends. The first time, before the databases, it adds our aggregates to `work`.
    pub(super) async fn read(&mut self, work: Option<PerService<Scratch>>) -> anyhow::Result<()> {
        let (records, ours) = (self.records.clone(), self.ours);
        let add = move |(has_any, foreign, unchecked): &mut (bool, Foreign, UncheckedTypes),
                        record: Record<'_>| {
            let (it, is_first) = (record.publication, work.is_some());
            *has_any = true;
            if !unchecked.admit(it.service, record.aggregate_type) {
                return Ok(());
            }
            if let Some(work) = &work {
                match record.installation.zip(ours[it.service]) {
                    Some((named, ours)) if is_foreign(Some(named), ours.id) => {
                        let took_over = ours
                            .took_over_at
                            .map(|at| at.unix_timestamp_nanos() / 1_000_000);
                        if record.timestamp.map(i128::from) >= took_over {
                            *foreign.entry((it.service, named.to_owned())).or_default() += 1;
                        }
                    }
                    _ => work[it.service].add_key(&it.aggregate_id)?,
                }
            }
            let stored: Stored = (
                record.partition,
                record.offset,
                it.version,
                it.event_id,
                it.event_type,
                is_first,
            );
            records[it.service].push(&it.aggregate_id, &stored)
        };
        let (has_any, foreign, unchecked) = self.position.read(&self.source, add).await?;
        self.has_any |= has_any;
        self.foreign.extend(foreign);
        self.unchecked.0.extend(unchecked.0);
        Ok(())
    }

    /// One for each other installation on each topic.
    pub(super) fn foreign_findings(&self) -> Vec<Finding> {
        let findings = self.foreign.iter().map(|((service, id), count)| {
            let sentence =
                format!("the {service} topic has events of another installation: {count}");
            Finding::about(INSTALLATION, id.escape_debug(), sentence)
        });
        findings.collect()
    }

    /// The records of these aggregates. The topics must hold all of `events`, so they are read on if one is missing.
    pub(super) async fn records_for(
        &mut self,
        events: &[&Event],
        ids: &PerService<Vec<String>>,
    ) -> anyhow::Result<Topics> {
        let topics = self.of(ids)?;
        let records = topics.partitions.iter().flatten();
        let records: BTreeSet<Uuid> = records.map(|record| record.event_id).collect();
        let is_there = |event: &&Event| records.contains(&event.stand_in.unwrap_or(event.id));
        if events.iter().all(is_there) || topics.incomplete.is_some() {
            return Ok(topics);
        }
        self.read(None).await?;
        self.of(ids)
    }

    /// The events of these aggregates of which the consumer has read no copy.
    pub(super) fn unread(
        &self,
        ids: &PerService<Vec<String>>,
        committed: &Committed,
    ) -> anyhow::Result<BTreeSet<Uuid>> {
        let (mut read, mut unread) = (BTreeSet::new(), BTreeSet::new());
        for (service, ids) in ids.iter() {
            for id in ids {
                for stored in self.records[service].get::<Stored>(id)? {
                    let (partition, offset, _, event_id, ..) = stored;
                    match committed.get(&(service, partition)) {
                        Some(next) if offset >= *next => unread.insert(event_id),
                        _ => read.insert(event_id),
                    };
                }
            }
        }
        Ok(&unread - &read)
    }

    /// Without records, but with a partition if there are any.
    pub(super) fn summary(&self) -> Topics {
        Topics {
            partitions: Vec::from_iter(self.has_any.then(Vec::new)),
            incomplete: match &self.source {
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
                    let (partition, _, version, event_id, event_type, came_first) = stored;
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
