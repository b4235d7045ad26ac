//! The topics hold what the outboxes say.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use tercet_client::view::short_type;

use crate::audit::{Evidence, Finding, topics::Publication};

pub(super) fn have_every_event(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    if evidence.topics.incomplete.is_some() {
        return Vec::new();
    }
    let records = evidence.topics.partitions.iter().flatten();
    let records: BTreeSet<_> = records.map(|record| record.event_id).collect();
    let events = evidence.outboxes.iter().flat_map(|outbox| &outbox.events);
    let missing = events.filter(|event| {
        let published = event.stand_in.unwrap_or(event.id);
        event.pending.is_none() && !records.contains(&published)
    });
    let findings = missing.map(|event| {
        let (name, version, topic) = (&event.event_type, event.version, &event.topic);
        let sentence =
            format!("{name} version {version} was marked published and is not on {topic}");
        Finding::about("event", event.id, sentence).with("aggregate", &event.aggregate_id)
    });
    findings.collect()
}

pub(super) fn in_version_order(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    if evidence.topics.incomplete.is_some() {
        return Vec::new();
    }
    let mut first_stored = BTreeMap::new();
    for outbox in &evidence.outboxes {
        for event in &outbox.events {
            let aggregate = (outbox.service, event.aggregate_id.as_str());
            first_stored.entry(aggregate).or_insert(event.version);
        }
    }
    // A topic that was filled again lacks the events that retention had deleted from the outbox.
    let first_expected = |record: &Publication| {
        let (service, id) = (record.service, record.aggregate_id.as_str());
        let stored = first_stored.get(&(service, id)).copied();
        let expected = stored.or_else(|| evidence.version_of(service, id));
        // A payment is at version 0 until its first event.
        expected.unwrap_or(1).min(record.version).max(1)
    };
    let partitions = evidence.topics.partitions.iter();
    partitions
        .flat_map(|records| disorder(records, first_expected))
        .collect()
}

/// An aggregate's records are in one partition, so their order there is their order. A record that is too early
/// counts only if it is not repeated in its place: new events precede those that are republished.
fn disorder(records: &[Publication], first_expected: impl Fn(&Publication) -> i64) -> Vec<Finding> {
    let mut in_order: BTreeMap<&str, i64> = BTreeMap::new();
    let mut early = Vec::new();
    for record in records {
        let seen = in_order.entry(&record.aggregate_id);
        let seen = seen.or_insert_with(|| first_expected(record) - 1);
        // A repeat is allowed at any time: events are published at least once.
        if record.version == *seen + 1 {
            *seen += 1;
        } else if record.version > *seen {
            early.push((record, *seen));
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
