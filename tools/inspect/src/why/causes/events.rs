//! The way of an event: outbox, relay, Kafka, consumer. First the outcome that a saga waits for, then every
//! other event of the order.

use tercet_client::{
    service::Service,
    view::{short_type, span},
};
use tercet_order_model::saga::steps::{CHALLENGE_OPEN, HOLD_PAYMENT};
use tercet_saga::Status;
use uuid::Uuid;

use super::{
    Cause, Facts, Finding, Live, order_name,
    outbox::{IN_TRANSIT, blocked},
};
use crate::{records::Event, why::words::moment};

/// The participant has decided, or the bank has asked for a challenge, and the saga has not received that.
pub(super) fn awaited_outcome(facts: &Facts) -> Option<Finding> {
    let live = Live::of(facts).filter(|live| !live.is_unrunnable())?;
    let outcome = live.outcome(facts);
    let state = if outcome.is_some() {
        "decided"
    } else {
        "stored"
    };
    let (id, event_type) = outcome.or_else(|| missed_challenge(facts, live))?;
    let service = live.service()?;
    let event = facts
        .rows(service)?
        .events
        .iter()
        .find(|event| event.id == id);
    let (order, waits) = (order_name(facts), live.waits());
    let decided = format!("{order} {waits}, and {} is {state}", short_type(event_type));
    let finding = match event {
        Some(event) if event.pending.is_some() => {
            let blocked = blocked(facts, service, event)?;
            Finding {
                sentence: format!("{decided} but not published, {}.", blocked.sentence),
                ..blocked
            }
        }
        _ => not_received(facts, live, &id.to_string(), event, &decided)?,
    };
    let next = live.next_action();
    Some(finding.next(format!(
        "{next}: the answer contains the outcome, without Kafka"
    )))
}

/// The event of an open challenge that the saga has not received. The card processor has answered, so it is not the
/// cause of the wait.
pub(super) fn missed_challenge<'a>(facts: &'a Facts, live: Live<'_>) -> Option<(Uuid, &'a str)> {
    let events = facts.rows(Service::Payment)?.events.iter();
    let latest = events.max_by_key(|event| event.version)?;
    let is_missed = short_type(&latest.event_type) == "PaymentChallenged"
        && live.saga.step == HOLD_PAYMENT
        && live.saga.status() == Some(Status::Running)
        && live.saga.waiting_reason.as_deref() != Some(CHALLENGE_OPEN);
    is_missed.then_some((latest.id, latest.event_type.as_str()))
}

/// Any event of the order that is not on Kafka.
pub(super) fn unpublished(facts: &Facts) -> Option<Finding> {
    let asked = facts.found.as_ref().and_then(|ids| ids.asked);
    let events = Service::ALL.into_iter().flat_map(|service| {
        let events = facts
            .rows(service)
            .into_iter()
            .flat_map(|rows| &rows.events);
        events.map(move |event| (service, event))
    });
    let mut pending: Vec<_> = events
        .filter(|(_, event)| event.pending.is_some())
        .collect();
    // The event that was asked about comes first.
    pending.sort_by_key(|(_, event)| Some(event.id) != asked);
    let (event, blocked) = pending
        .iter()
        .find_map(|(service, event)| Some((event, blocked(facts, *service, event)?)))?;
    let others = match pending.len() {
        1 => String::new(),
        count => format!(" (and {} more of its events)", count - 1),
    };
    let (order, name) = (order_name(facts), short_type(&event.event_type));
    let state = facts
        .order()
        .map_or("in an unknown state", |order| &order.state);
    let why = &blocked.sentence;
    let sentence =
        format!("{order} is {state}, but its event {name}{others} is not published, {why}.");
    Some(Finding {
        sentence,
        ..blocked
    })
}

/// The outcome is published, and the saga does not know it.
fn not_received(
    facts: &Facts,
    live: Live<'_>,
    event_id: &str,
    event: Option<&Event>,
    decided: &str,
) -> Option<Finding> {
    let letters = &facts.rows(Service::Order)?.dead_letters;
    let is_it = |event: &Option<String>| event.as_deref() == Some(event_id);
    if let Some(letter) = letters.iter().find(|letter| is_it(&letter.event_id)) {
        let (id, error, topic) = (letter.id, &letter.error, &letter.topic);
        let sentence =
            format!("{decided}, but order-service moved its message to the dead letters: {error}.");
        let fact = format!("moved {} from {topic}: {error}", moment(letter.moved));
        return Some(
            Finding::new(Cause::ParkedMessage, sentence)
                .because(fact, "order database, dead_letters")
                .advise(format!(
                    "once the reason is fixed: tercet inbox redrive {id} --reason WHY"
                )),
        );
    }
    let broker = match &facts.parts.broker {
        Ok(broker) => broker,
        Err(why) => {
            let sentence = format!(
                "{decided}, but order-service cannot receive it: Kafka does not answer: {why}."
            );
            let advice = "start Kafka with its data, or correct KAFKA_BROKERS; no event is lost";
            return Some(Finding::new(Cause::BrokerDown, sentence).advise(advice));
        }
    };
    if let Some(Event { topic, .. }) =
        event.filter(|event| !broker.topics.contains_key(&event.topic))
    {
        let sentence = format!(
            "{decided}, but it was published to {topic}, which order-service does not read under this TOPIC_PREFIX."
        );
        let advice = "check TOPIC_PREFIX; after a change, tercet audit lists the events that were left unread";
        return Some(Finding::new(Cause::ConsumerBehind, sentence).advise(advice));
    }
    let group = broker.group.as_ref()?;
    let lag: i64 = group.lag.values().sum();
    let is_old = event.is_none_or(|event| event.written.age() >= IN_TRANSIT);
    if !is_old || (lag == 0 && live.saga.step_since.age() < IN_TRANSIT) {
        return None;
    }
    let published = event.and_then(|event| event.written.ago()).map(span);
    let published = published.map_or_else(String::new, |ago| format!(" {ago} ago"));
    let members = match group.members.len() {
        0 if group.state.is_empty() => "its members are not known".to_owned(),
        0 => "it has no members".to_owned(),
        _ => format!("its members are {}", group.members.join(", ")),
    };
    let sentence = format!(
        "{decided} and published{published}, but order-service has not read it: its consumer group is \
         {lag} records behind, and {members}."
    );
    let (name, state) = (&group.name, &group.state);
    let mut finding = Finding::new(Cause::ConsumerBehind, sentence).because(
        format!("group {name}: {state}, {members}"),
        "Kafka, consumer group",
    );
    for (topic, lag) in &group.lag {
        finding = finding.because(
            format!("{lag} records of {topic} are not read"),
            "Kafka, offsets",
        );
    }
    Some(advise_on_consumer(facts, finding))
}

fn advise_on_consumer(facts: &Facts, mut finding: Finding) -> Finding {
    let health = facts.parts.services[Service::Order].iter();
    let mut lacks = health.flat_map(|health| &health.lacks);
    if let Some(cause) = lacks.find_map(|lack| lack.strip_prefix("inbox: ")) {
        finding = finding.advise(format!("first remove what order-service reports: {cause}"));
    }
    finding.advise(
        "if tercet doctor --for running names another installation, find out first which one is live; otherwise \
         stop a member that is not yours or that hangs, or restart order-service",
    )
}
