//! Why Debezium has not confirmed an event.

use tercet_client::service::Service;
use tercet_outbox::debezium::SlotState;

use super::{Cause, Finding};
use crate::why::facts::Connector;

/// Those with which a producer refuses one record, however often it is sent.
const REFUSALS: [&str; 3] = [
    "RecordTooLargeException",
    "RecordBatchTooLargeException",
    "InvalidRecordException",
];

/// The sentence follows "is not published, ".
pub(super) fn stopped(service: Service, connector: &Connector) -> Option<Finding> {
    let (status, problem) = (&connector.status, connector.status.problem()?);
    let (name, what) = (&status.slot.name, &problem.what);
    let refusal = connector.failure.as_ref();
    let refusal = refusal.filter(|it| REFUSALS.iter().any(|name| it.contains(name)));
    let mut finding = if let Some(refusal) = refusal.filter(|_| !status.slot.is_lost()) {
        let refusal = refusal.trim_end_matches('.');
        let why = format!(
            "because Kafka refuses an event, which has stopped the connector {name}: {refusal}"
        );
        Finding::new(Cause::QuarantinedEvent, why)
            .advise(format!(
                "fix what Kafka refuses, then in Kafka Connect: POST /connectors/{name}/tasks/0/restart"
            ))
            .advise(format!(
                "or restart {service}-service with OUTBOX_PUBLISHER=relay, which quarantines only that event; the slot keeps its log until you reset or remove it: tercet explain cdc"
            ))
    } else {
        let cause = match status.slot.state {
            SlotState::Active if !status.has_gap => Cause::RelayBehind,
            _ => Cause::RelayStopped,
        };
        let mut finding = Finding::new(cause, format!("or not confirmed, because {what}"));
        if let Some(failure) = &connector.failure {
            finding = finding.because(failure, "Kafka Connect");
        }
        finding.advise(&problem.remedy)
    };
    let (source, kept) = (
        format!("{service} database"),
        status.lag_bytes() / 1_000_000,
    );
    let (events, seconds) = (status.unconfirmed, status.unconfirmed_seconds);
    finding = finding.because(what, format!("{source}, pg_replication_slots")).because(
        format!("{events} events are not confirmed, the first for {seconds} s; the slot keeps {kept} MB of log"),
        format!("{source}, outbox_debezium"),
    );
    if let Some((id, bytes)) = connector.largest {
        let fact = format!("the largest of them is event {id}, with {bytes} bytes");
        finding = finding.because(fact, format!("{source}, outbox_events"));
    }
    if !status.is_wal_limited {
        let fact = "max_slot_wal_keep_size is not set, so the slot can fill the disk";
        finding = finding.because(fact, source);
    }
    Some(finding)
}
