//! Every change is published, in order, and every command has one outcome.

use std::{collections::BTreeMap, time::Duration};

use crate::{
    audit::{Evidence, Finding, Outbox},
    records::Event,
};

pub(super) fn published(evidence: &Evidence, settle: Duration) -> Vec<Finding> {
    let mut findings = Vec::new();
    for Outbox {
        service, events, ..
    } in &evidence.outboxes
    {
        for event in events {
            // A quarantined event waits for an operator: it is listed at any age.
            let late = event.pending.as_ref();
            let age = event.written.age();
            let late = late.filter(|it| it.quarantined.is_some() || age >= settle);
            findings.extend(late.map(|pending| {
                let why = pending.last_error.as_deref().unwrap_or("no error");
                let (seconds, attempts) = (age.as_secs(), pending.attempts);
                let sentence = format!(
                    "{service}: not published for {seconds} s after {attempts} attempts ({why})"
                );
                Finding::about("event", event.id, sentence).with("aggregate", &event.aggregate_id)
            }));
        }
    }
    findings
}

pub(super) fn no_gaps(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    let mut findings = Vec::new();
    for outbox in &evidence.outboxes {
        let aggregates = outbox
            .events
            .chunk_by(|a, b| a.aggregate_id == b.aggregate_id);
        for events in aggregates {
            let wrong = [gap(events), unlike_aggregate(evidence, outbox, events)];
            findings.extend(wrong.into_iter().flatten().map(|what| {
                let id = events.first().map_or("", |event| &event.aggregate_id);
                Finding::about("aggregate", id, format!("{}: {what}", outbox.service))
            }));
        }
    }
    findings
}

// Retention may have deleted the first ones: counting starts where the outbox does.
fn gap(events: &[Event]) -> Option<String> {
    let versions = events.iter().map(|event| event.version);
    let mut pairs = versions.clone().zip(versions.skip(1));
    let (before, after) = pairs.find(|(before, after)| *after != before + 1)?;
    Some(format!("version {after} follows on {before}"))
}

fn unlike_aggregate(evidence: &Evidence, outbox: &Outbox, events: &[Event]) -> Option<String> {
    let last = events.last()?;
    match evidence.version_of(outbox.service, &last.aggregate_id) {
        None => Some("events of an aggregate that does not exist".to_owned()),
        Some(version) if version != last.version => {
            let last = last.version;
            Some(format!(
                "at version {version}, its last event is version {last}"
            ))
        }
        Some(_) => None,
    }
}

pub(super) fn one_outcome(evidence: &Evidence, _settle: Duration) -> Vec<Finding> {
    let mut outcomes: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for event in evidence.outboxes.iter().flat_map(|outbox| &outbox.events) {
        if let Some(command) = &event.outcome_of {
            outcomes.entry(command).or_default().push(&event.event_type);
        }
    }
    let repeated = outcomes.into_iter().filter(|(_, types)| types.len() > 1);
    let findings = repeated.map(|(command, types)| {
        let sentence = format!("{} outcomes: {}", types.len(), types.join(", "));
        Finding::about("command", command, sentence)
    });
    findings.collect()
}
