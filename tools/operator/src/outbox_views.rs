//! Quarantined events, and what an operator decided about one. `S` names the outbox: a service of the shop, or
//! another database.

use std::fmt::Display;

use serde::Serialize;
use tercet_client::{
    screen::{Record, TextStyle, Tone},
    service::Service,
    view::{clock, short_type},
};
use tercet_outbox::{Backlog, quarantine::Quarantined};
use time::format_description::well_known::Rfc3339;
use uuid::Uuid;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct QuarantinedView<S = Service> {
    pub event_id: Uuid,
    /// Whose outbox it is in.
    pub service: S,
    pub event_type: String,
    pub aggregate_id: String,
    pub aggregate_version: i64,
    pub topic: String,
    /// How often Kafka refused it.
    pub attempts: i32,
    pub last_error: String,
    pub quarantine_time: Option<String>,
    /// Later events of the aggregate, which wait for it.
    pub waiting: i64,
}

impl<S> QuarantinedView<S> {
    pub fn new(service: S, event: Quarantined) -> Self {
        Self {
            event_id: event.event_id,
            service,
            event_type: event.event_type,
            aggregate_id: event.aggregate_id,
            aggregate_version: event.aggregate_version,
            topic: event.topic,
            attempts: event.attempts,
            last_error: event.last_error.unwrap_or_default(),
            quarantine_time: event.quarantined_at.format(&Rfc3339).ok(),
            waiting: event.waiting,
        }
    }
}

impl<S: Display + Serialize> Record for QuarantinedView<S> {
    const HEADINGS: &'static [&'static str] = &["EVENT", "SERVICE", "TYPE", "SINCE", "WAIT", "WHY"];
    const EMPTY: &'static str = "no quarantined events";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.event_id.to_string(), Tone::Plain),
            (self.service.to_string(), Tone::Plain),
            (short_type(&self.event_type).to_owned(), Tone::Plain),
            (clock(self.quarantine_time.as_deref()), Tone::Dim),
            (self.waiting.to_string(), Tone::Number),
            (self.last_error.clone(), Tone::Bad),
        ]
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct DecisionView<S = Service> {
    pub event_id: Uuid,
    /// Whose outbox it is in.
    pub service: S,
    /// `REQUEUED` or `DISCARDED`.
    pub decision: &'static str,
    /// The id of what is published in place of a discarded event.
    pub stand_in_id: Option<Uuid>,
}

impl<S: Display> DecisionView<S> {
    /// Discarded if there is a stand-in, else requeued.
    pub fn new(event_id: Uuid, service: S, stand_in_id: Option<Uuid>) -> Self {
        Self {
            event_id,
            service,
            decision: stand_in_id.map_or("REQUEUED", |_| "DISCARDED"),
            stand_in_id,
        }
    }

    /// Describes a record that was discarded without a stand-in.
    pub(crate) fn deleted(event_id: Uuid, service: S) -> Self {
        Self {
            decision: "DISCARDED",
            ..Self::new(event_id, service, None)
        }
    }

    pub fn draw(&self, style: TextStyle) -> String {
        let (event, service) = (self.event_id, &self.service);
        let decision = style.good(&self.decision.to_lowercase());
        let what = match self.stand_in_id {
            None if self.decision == "DISCARDED" => {
                "publishes nothing in its place, and goes on with the later events".to_owned()
            }
            None => "publishes it now, and the events that wait for it".to_owned(),
            Some(stand_in) => format!("publishes EventDiscarded {stand_in} in its place"),
        };
        format!("{decision} event {event}: the relay of {service} {what}")
    }
}

pub(crate) fn draw_backlog(backlog: &Backlog) -> String {
    let (pending, oldest) = (backlog.pending, backlog.oldest_seconds);
    match pending {
        0 => "backlog: none".to_owned(),
        // The count stops there.
        100_000.. => {
            format!("backlog: {pending} or more unpublished, the oldest for {oldest:.0} s")
        }
        _ => format!("backlog: {pending} unpublished, the oldest for {oldest:.0} s"),
    }
}
