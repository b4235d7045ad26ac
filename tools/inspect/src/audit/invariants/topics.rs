//! The topics hold what the outboxes say.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use tercet_client::{service::Service, view::short_type};

use super::FORMER_PREFIX;
use crate::{
    audit::{Evidence, Finding, Topics, former::prefix_of, topics::Publication},
    models::Sales,
    records::Event,
};

/// The former prefix that an event names. `None` stands for today's.
fn former_prefix<'a>(sales: &Sales, service: Service, event: &'a Event) -> Option<&'a str> {
    prefix_of(service, event).filter(|prefix| sales.former_topics.contains_key(*prefix))
}

/// The topics that still hold all their records, each with its [`former_prefix`].
fn complete_topics<'a>(
    evidence: &'a Evidence,
    sales: &'a Sales,
) -> impl Iterator<Item = (Option<&'a str>, &'a Topics)> {
    let former = sales.former_topics.iter();
    let former = former.map(|(prefix, former)| (Some(prefix.as_str()), &former.topics));
    let all = former.chain([(None, &evidence.topics)]);
    all.filter(|(_, topics)| topics.incomplete.is_none())
}

pub(super) fn have_every_event(
    evidence: &Evidence,
    sales: &Sales,
    settle: Duration,
) -> Vec<Finding> {
    let records = complete_topics(evidence, sales).map(|(prefix, topics)| {
        let records = topics.partitions.iter().flatten();
        (prefix, records.map(|record| record.event_id).collect())
    });
    let records: BTreeMap<_, BTreeSet<_>> = records.collect();
    let findings = evidence.published_events().filter_map(|(service, event)| {
        let (name, version, topic) = (&event.event_type, event.version, &event.topic);
        let finding = |what: String| {
            let sentence = format!("{name} version {version} {what}");
            Finding::about("event", event.id, sentence).with("aggregate", &event.aggregate_id)
        };
        let prefix = former_prefix(sales, service, event);
        let id = event.stand_in.unwrap_or(event.id);
        if records.get(&prefix).is_some_and(|ids| !ids.contains(&id)) {
            let what = format!("was marked published and is not on {topic}");
            return Some(finding(what));
        }
        let (prefix, former) = sales.former_topics.get_key_value(prefix?)?;
        (former.unread.contains(&id) && event.written.age() >= settle).then(|| {
            let what = format!("was left unread on {topic}, which order-service no longer reads");
            finding(what).with(FORMER_PREFIX, prefix)
        })
    });
    findings.collect()
}

/// Kafka has no order between topics, so each is judged by the versions that belong on it.
pub(super) fn in_version_order(
    evidence: &Evidence,
    sales: &Sales,
    _settle: Duration,
) -> Vec<Finding> {
    let (mut first_stored, mut prefixes) = (BTreeMap::new(), BTreeMap::new());
    for outbox in &evidence.outboxes {
        for event in &outbox.events {
            let (service, id) = (outbox.service, event.aggregate_id.as_str());
            first_stored.entry((service, id)).or_insert(event.version);
            let prefix = former_prefix(sales, service, event);
            prefixes.insert((service, id, event.version), prefix);
        }
    }
    let mut findings = Vec::new();
    for (prefix, topics) in complete_topics(evidence, sales) {
        let present: BTreeSet<_> = (topics.partitions.iter().flatten())
            .map(|record| (record.service, record.aggregate_id.as_str(), record.version))
            .collect();
        let next_expected = |record: &Publication, seen: i64| {
            let (service, id) = (record.service, record.aggregate_id.as_str());
            let first = first_stored.get(&(service, id)).copied();
            let first = first.or_else(|| evidence.version_of(service, id));
            let mut next = first.unwrap_or(1).max(seen + 1);
            // An event that retention has deleted from the outbox names no topic, and is not on one that was filled
            // again. So it is expected only if it is there, and later than the aggregate's first record.
            let mut purged = present.range((service, id, seen + 1)..(service, id, next));
            if let Some(&(.., version)) = purged.next().filter(|_| seen > 0) {
                return version;
            }
            while (prefixes.get(&(service, id, next))).is_some_and(|named| *named != prefix) {
                next += 1;
            }
            next
        };
        for records in &topics.partitions {
            findings.extend(disorder(records, next_expected));
        }
    }
    findings
}

/// An aggregate's records are in one partition, so their order there is their order. A record that is too early
/// counts only if it is not repeated in its place: new events precede those that are republished.
fn disorder(
    records: &[Publication],
    next_expected: impl Fn(&Publication, i64) -> i64,
) -> Vec<Finding> {
    let mut in_order: BTreeMap<&str, i64> = BTreeMap::new();
    let mut early = Vec::new();
    for record in records {
        let seen = in_order.entry(&record.aggregate_id).or_default();
        let next = next_expected(record, *seen);
        if record.version > next {
            early.push((record, next - 1));
        } else {
            // A repeat is allowed at any time: events are published at least once.
            *seen = record.version.max(*seen);
        }
    }
    let findings = early.into_iter().filter_map(|(record, before)| {
        let id = record.aggregate_id.as_str();
        in_order.get(id).filter(|seen| **seen < record.version)?;
        in_order.remove(id); // one finding for each aggregate
        let sentence = format!(
            "version {} was first published after {before}",
            record.version
        );
        Some(Finding::about("aggregate", id, sentence).with("event", record.event_id))
    });
    findings.collect()
}

pub(super) fn incomplete(evidence: &Evidence) -> Option<String> {
    evidence.topics.incomplete.clone()
}

/// At any age: an event is published after its commit, and these were there before the databases were read.
pub(super) fn is_remembered(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    let mut latest: BTreeMap<_, &Publication> = BTreeMap::new();
    let records = evidence.topics.partitions.iter().flatten();
    for record in records.filter(|record| record.came_first) {
        let known = latest
            .entry((record.service, &record.aggregate_id))
            .or_insert(record);
        if record.version > known.version {
            *known = record;
        }
    }
    let findings = latest.into_values().filter_map(|record| {
        let what = match evidence.version_of(record.service, &record.aggregate_id) {
            None if evidence.archived.has(&record.aggregate_id) => return None,
            None => "no service knows its aggregate".to_owned(),
            Some(version) if version < record.version => {
                format!("its service is at version {version}")
            }
            Some(_) => return None,
        };
        let (name, version) = (short_type(&record.event_type), record.version);
        let sentence = format!("{name} was published as version {version}, and {what}");
        let finding = Finding::about("aggregate", &record.aggregate_id, sentence);
        Some(finding.with("event", record.event_id))
    });
    findings.collect()
}

/// Some records are enough.
pub(super) fn unread(evidence: &Evidence) -> Option<String> {
    let topics = &evidence.topics;
    let why = topics.incomplete.clone();
    why.filter(|_| topics.partitions.is_empty())
}
