//! Why an event is still in its outbox: quarantined, without a relay, without a broker, or slow.

use std::time::Duration;

use tercet_client::{service::Service, view::short_type};

use super::{Cause, Facts, Finding, services::start_program};
use crate::{
    records::{Event, Pending},
    why::words::{moment, span},
};

/// Publishing takes milliseconds, and so does reading.
pub(super) const IN_TRANSIT: Duration = Duration::from_secs(2);

/// The sentence follows "is not published, ". Nothing if it is published, or about to be.
pub(super) fn blocked(facts: &Facts, service: Service, event: &Event) -> Option<Finding> {
    let pending = event.pending.as_ref()?;
    let connector = facts.rows(service)?.connector.as_ref();
    if let Some(connector) = connector.filter(|_| pending.owner.is_none()) {
        return super::connector::stopped(service, connector);
    }
    let source = format!("{service} database, outbox_pending");
    let (name, id, version) = (short_type(&event.event_type), event.id, event.version);
    let written = moment(event.written);
    let fact = format!("event {name} {id} (version {version}) is pending since {written}");
    let finding = |cause, why: String| {
        let finding = Finding::new(cause, why).because(&fact, &source);
        match &pending.last_error {
            Some(error) => finding.because(format!("the last try: {error}"), &source),
            None => finding,
        }
    };
    if let Some((first, quarantined)) = quarantined_before(facts, service, event) {
        let which = if first.id == id {
            "because Kafka refuses it".to_owned()
        } else {
            let first = short_type(&first.event_type);
            format!("because Kafka refuses {first}, which comes before it,")
        };
        let attempts = quarantined.attempts;
        let error = quarantined
            .last_error
            .as_deref()
            .unwrap_or("no reason stored");
        let why = format!("{which} and it is quarantined after {attempts} tries: {error}");
        let id = first.id;
        let advice =
            format!("fix what Kafka refuses, then: tercet outbox requeue {id} --reason \"…\"");
        return Some(
            finding(Cause::QuarantinedEvent, why)
                .next("nothing: no later event of the same aggregate is published before it")
                .advise(advice),
        );
    }
    if !pending.is_leased() {
        let (why, lease) = relay_stopped(facts, service, pending);
        return Some(
            finding(Cause::RelayStopped, why)
                .because(lease, format!("{service} database, outbox_partitions"))
                .next(format!(
                    "a running {service}-service takes the lease within seconds of its end, and publishes"
                ))
                .advise(format!("{}; if it runs, read its log", start_program(service))),
        );
    }
    if let Err(why) = &facts.parts.broker {
        let why = format!("because Kafka does not answer: {why}");
        return Some(
            finding(Cause::BrokerDown, why)
                .next("the relay retries several times a second, and publishes once Kafka answers")
                .advise("start Kafka with its data, or correct KAFKA_BROKERS; no event is lost"),
        );
    }
    let is_slow = event.written.age() >= IN_TRANSIT;
    is_slow.then(|| {
        let why = format!(
            "although the relay of {service}-service has had it for {}, and usually needs less than {}",
            span(event.written.age()),
            span(IN_TRANSIT)
        );
        finding(Cause::RelayBehind, why)
            .next("the relay retries until Kafka acknowledges it")
            .advise(advice_for_slow_relay(service, &event.topic))
    })
}

fn advice_for_slow_relay(service: Service, topic: &str) -> String {
    format!("read the log of {service}-service, and tercet doctor: does the topic {topic} exist?")
}

/// The event itself, or an earlier one of its aggregate: they are published one after the other.
fn quarantined_before<'a>(
    facts: &'a Facts,
    service: Service,
    event: &Event,
) -> Option<(&'a Event, &'a Pending)> {
    let events = facts.rows(service)?.events.iter();
    let mut pending = events.filter_map(|it| Some((it, it.pending.as_ref()?)));
    pending.find(|(it, pending)| it.version <= event.version && pending.quarantined.is_some())
}

/// Why, and the state of the lease.
fn relay_stopped(facts: &Facts, service: Service, pending: &Pending) -> (String, String) {
    let lease = match (&pending.owner, pending.lease_until) {
        (Some(owner), Some(until)) if until.is_past() => {
            format!("the lease of {owner} ended {}", moment(until))
        }
        (Some(owner), Some(until)) => {
            format!(
                "{owner} has the lease until {}, and is not alive",
                moment(until)
            )
        }
        _ => "no relay has the lease".to_owned(),
    };
    let partition = pending.partition;
    let health = match &facts.parts.services[service] {
        Err(why) => format!("; {service}-service does not answer: {why}"),
        Ok(_) => String::new(),
    };
    (
        format!("because no relay publishes outbox partition {partition}: {lease}{health}"),
        format!("outbox partition {partition}: {lease}"),
    )
}
