//! The rules for events: "Stored outcome", "Topics" and "Headers" of docs/reference/protocol.md. Each is applied to the replies
//! to each command that a trial has sent.

use std::collections::BTreeSet;

use serde_json::Value;
use tercet_contracts::command::{
    COMMAND_ID_HEADER, CORRELATION_ID_HEADER, FINAL, INFO, OUTCOME_HEADER, SAGA_ID_HEADER,
};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use uuid::Uuid;

use super::{
    body,
    commands::short_name,
    reply::Reply,
    role::Aggregate,
    topic::{Event, partition_of},
    trial::Sent,
};

const VERSION: &str = "ce_aggregateversion";

/// `Err` says what was seen instead.
type Check = fn(&Reply<'_>) -> Result<(), String>;

/// A header, what it must be in words, and whether a value is that.
type HeaderRule<'a> = (&'a str, &'a str, &'a dyn Fn(&str) -> bool);

pub(super) const PUBLISHED: &str = "each outcome is published as it is stored, and no other";
pub(super) const MATCHES_REQUEST: &str = "each reply has the IDs and amounts of its request";
pub(super) const PARTITION: &str = "the partition is the murmur2 hash of the key";

pub(super) const RULES: [(&str, Check); 7] = [
    ("each reply is listed for its command", listed),
    ("each reply is ProtoJSON of its type", body::readable),
    (MATCHES_REQUEST, body::matches_request),
    ("each event has the protocol's headers", headers),
    ("the key is the aggregate's ID", key),
    ("an aggregate's versions come in order, from 1", version),
    (PARTITION, partition),
];

/// The stored outcome counts also if its event names another command.
pub(super) fn replies_to<'a>(sent: &Sent, events: &'a [Event]) -> Vec<&'a Event> {
    let stored_id = sent
        .outcome
        .as_ref()
        .map(|outcome| outcome.event_id.as_str());
    let is_reply = |event: &&Event| {
        event.header(COMMAND_ID_HEADER) == sent.context.command_id || stored_id == Some(event.id())
    };
    events.iter().filter(is_reply).collect()
}

pub(super) fn published(sent: &Sent, replies: &[&Event]) -> Result<(), String> {
    if let (false, Some(event)) = (sent.may_be_stored, replies.first()) {
        return Err(format!(
            "a rejected command published {}",
            event.event_type()
        ));
    }
    let finals = replies
        .iter()
        .filter(|event| event.header(OUTCOME_HEADER) == FINAL);
    let finals: BTreeSet<_> = finals.map(|event| event.id()).collect();
    if finals.len() > 1 {
        return Err(format!(
            "{} has {} final events",
            sent.context.command_id,
            finals.len()
        ));
    }
    let Some(stored) = &sent.outcome else {
        return Ok(());
    };
    let (id, name) = (&stored.event_id, &stored.event_type);
    if !finals.contains(id.as_str()) {
        return Err(format!(
            "{name} {id} did not come on the topic with {OUTCOME_HEADER} = {FINAL}"
        ));
    }
    let body = serde_json::from_str::<Value>(&stored.payload).unwrap_or_default();
    let is_copy = |event: &&&Event| event.id() == id;
    if replies
        .iter()
        .filter(is_copy)
        .any(|event| event.body != body || event.event_type() != name)
    {
        return Err(format!("{name} {id} differs from the stored one"));
    }
    for (header, value) in [
        (SAGA_ID_HEADER, &sent.context.saga_id),
        (COMMAND_ID_HEADER, &sent.context.command_id),
    ] {
        if stored.headers.get(header) != Some(value) {
            return Err(format!("the stored {name} lacks {header} = {value}"));
        }
    }
    Ok(())
}

fn listed(reply: &Reply<'_>) -> Result<(), String> {
    let (command, event_type) = (reply.sent.command, reply.event.event_type());
    let (package, name) = (reply.role.aggregate.package(), short_name(event_type));
    if event_type != format!("{package}.{name}") || !command.replies.contains(&name) {
        let listed = command.replies.join(", ");
        return Err(format!("{event_type:?} is none of {listed} in {package}"));
    }
    let expected = if command.is_progress(name) {
        INFO
    } else {
        FINAL
    };
    expect(
        reply,
        OUTCOME_HEADER,
        reply.event.header(OUTCOME_HEADER),
        expected,
    )
}

fn headers(reply: &Reply<'_>) -> Result<(), String> {
    let Reply {
        role, sent, event, ..
    } = reply;
    let is_own = role.aggregate == Aggregate::Command;
    let is_uuid = |value: &str| Uuid::try_parse(value).is_ok();
    let is_utc = |value: &str| {
        OffsetDateTime::parse(value, &Rfc3339).is_ok_and(|time| time.offset().is_utc())
    };
    let is_trace = |value: &str| {
        value.split('-').map(str::len).eq([2, 32, 16, 2])
            && value
                .chars()
                .all(|letter| matches!(letter, '0'..='9' | 'a'..='f' | '-'))
    };
    let schema = format!("urn:tercet:schema:{}", event.event_type());
    let source = format!("//tercet/{}", role.name);
    let values = [
        ("ce_specversion", "1.0"),
        ("content-type", "application/json"),
        ("ce_dataschema", &schema),
        ("ce_aggregatetype", role.aggregate.name()),
        ("ce_subject", &event.key),
        (SAGA_ID_HEADER, &sent.context.saga_id),
        (CORRELATION_ID_HEADER, &sent.context.saga_id),
        (COMMAND_ID_HEADER, &sent.context.command_id),
    ];
    for (header, expected) in values
        .into_iter()
        .chain((!is_own).then_some(("ce_source", &*source)))
    {
        expect(reply, header, event.header(header), expected)?;
    }
    let forms: [HeaderRule<'_>; 7] = [
        ("ce_id", "a UUID", &is_uuid),
        ("ce_source", "//PREFIX/NAME", &|value| {
            value.starts_with("//")
        }),
        ("ce_installation", "a UUID", &|value| {
            is_uuid(value) || (is_own && value.is_empty())
        }),
        (VERSION, "a number", &|value| value.parse::<i64>().is_ok()),
        ("ce_time", "a time in RFC 3339, in UTC", &is_utc),
        (OUTCOME_HEADER, "final or info", &|value| {
            value == FINAL || value == INFO
        }),
        ("traceparent", "a W3C trace context", &|value| {
            value.is_empty() || is_trace(value)
        }),
    ];
    for (header, expected, is_valid) in forms {
        if !is_valid(event.header(header)) {
            return Err(mismatch(reply, header, event.header(header), expected));
        }
    }
    Ok(())
}

fn key(reply: &Reply<'_>) -> Result<(), String> {
    let expected = match reply.role.aggregate {
        Aggregate::Reservation | Aggregate::Payment => &reply.sent.request.aggregate_id,
        Aggregate::Command => &reply.sent.context.command_id,
    };
    expect(reply, "the key", &reply.event.key, expected)
}

fn version(reply: &Reply<'_>) -> Result<(), String> {
    let expected = reply.event.number.to_string();
    expect(reply, VERSION, reply.event.header(VERSION), &expected)
}

fn partition(reply: &Reply<'_>) -> Result<(), String> {
    let expected = partition_of(&reply.event.key, reply.partitions).to_string();
    expect(
        reply,
        "the partition",
        &reply.event.partition.to_string(),
        &expected,
    )
}

fn expect(reply: &Reply<'_>, what: &str, found: &str, expected: &str) -> Result<(), String> {
    if found == expected {
        return Ok(());
    }
    Err(mismatch(reply, what, found, expected))
}

fn mismatch(reply: &Reply<'_>, what: &str, found: &str, expected: &str) -> String {
    let name = short_name(reply.event.event_type());
    format!("{what} of {name} is {found:?}, not {expected}")
}
