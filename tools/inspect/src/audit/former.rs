//! The topics of a former `TOPIC_PREFIX`, which stored events still name.
//!
//! They are read only for those events. Another installation may use them by now, so their other records say nothing
//! about this one.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use tercet_client::service::{PerService, Service};
use tercet_processor::Scratch;
use time::OffsetDateTime;

use super::{
    Evidence, LeftOut, TopicSource, Topics,
    gaps::{Gaps, describe},
    published::Published,
    topics::{self, Committed, FormerTopics},
};
use crate::records::Event;

/// A former prefix in the audit's report.
#[derive(Debug, Clone, Serialize)]
pub(super) struct FormerPrefix {
    pub(super) prefix: String,
    /// Why a missing event would not have been found.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) skipped: Option<String>,
}

/// Reads the topics of each former prefix when the first event names it.
pub(super) struct FormerReader<'a> {
    current: &'a TopicSource,
    since: Option<OffsetDateTime>,
    /// The value is `None` if the topics of that prefix cannot be read.
    by_prefix: BTreeMap<String, Option<(Published, Committed)>>,
}

/// The prefix of the topic that an event of `service` names.
pub(super) fn prefix_of(service: Service, event: &Event) -> Option<&str> {
    event.topic.strip_suffix(&service.topic(""))
}

impl<'a> FormerReader<'a> {
    pub(super) fn new(current: &'a TopicSource, since: Option<OffsetDateTime>) -> Self {
        Self {
            current,
            since,
            by_prefix: BTreeMap::new(),
        }
    }

    /// Returns an entry for each former prefix that a published event of the page names.
    pub(super) async fn read(
        &mut self,
        page: &Evidence,
        ids: &PerService<Vec<String>>,
        gaps: &mut Gaps,
    ) -> anyhow::Result<BTreeMap<String, FormerTopics>> {
        let mut found = BTreeMap::new();
        let TopicSource::Kafka { brokers, prefix } = self.current else {
            return Ok(found);
        };
        let mut named = BTreeMap::<&str, Vec<&Event>>::new();
        for (service, event) in page.published_events() {
            if let Some(former) = prefix_of(service, event).filter(|former| former != prefix) {
                named.entry(former).or_default().push(event);
            }
        }
        for (prefix, events) in named {
            let read = match self.read_prefix(brokers, prefix, &events, ids).await {
                Ok(read) => read,
                Err(error) if Scratch::has_failed(&error) => return Err(error),
                Err(error) => {
                    self.by_prefix.insert(prefix.to_owned(), None);
                    gaps.0.push(left_out(prefix, &error));
                    None
                }
            };
            let unreadable = || FormerTopics {
                topics: Topics {
                    partitions: Vec::new(),
                    incomplete: Some("not read".to_owned()),
                },
                unread: BTreeSet::new(),
            };
            found.insert(prefix.to_owned(), read.unwrap_or_else(unreadable));
        }
        Ok(found)
    }

    async fn read_prefix(
        &mut self,
        brokers: &str,
        prefix: &str,
        events: &[&Event],
        ids: &PerService<Vec<String>>,
    ) -> anyhow::Result<Option<FormerTopics>> {
        if !self.by_prefix.contains_key(prefix) {
            let source = TopicSource::Kafka {
                brokers: brokers.to_owned(),
                prefix: prefix.to_owned(),
            };
            let mut published = Published::new(source.clone(), self.since)?;
            published.read(None).await?;
            let read = (published, topics::committed(&source).await?);
            self.by_prefix.insert(prefix.to_owned(), Some(read));
        }
        let Some(Some((published, committed))) = self.by_prefix.get_mut(prefix) else {
            return Ok(None);
        };
        Ok(Some(FormerTopics {
            topics: published.records_for(events, ids).await?,
            unread: published.unread(ids, committed)?,
        }))
    }

    /// The prefixes whose topics were read.
    pub(super) fn prefixes(&self) -> Vec<FormerPrefix> {
        let prefixes = self.by_prefix.iter().filter_map(|(prefix, read)| {
            let (published, _) = read.as_ref()?;
            Some(FormerPrefix {
                prefix: prefix.clone(),
                skipped: published.summary().incomplete,
            })
        });
        prefixes.collect()
    }
}

fn left_out(prefix: &str, error: &anyhow::Error) -> LeftOut {
    LeftOut {
        source: format!("topics of the former TOPIC_PREFIX {prefix}"),
        reason: format!(
            "{}. Stored events name them. If they were deleted and all brokers are up, run \
             tercet topic create --topic-prefix {prefix}, and then tercet outbox republish",
            describe(error)
        ),
        part: None,
    }
}
