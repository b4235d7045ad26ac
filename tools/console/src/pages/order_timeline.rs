//! The rows of an order's timeline. An event's row has its payload and its headers.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use serde_json::{Value, json};
use tercet_client::{
    call,
    failure::Failure,
    screen::Tone,
    service::Service,
    timeline::{Form, Moment, Timeline, TimelineBuilder, Who},
    view::{WholeSagaView, timestamp},
};
use tercet_contracts::{
    admin::v1::{AuditEntry, EventHeaders, ListEventHeadersRequest},
    order::v1::HistoryEvent,
    payment::v1::GatewayCall,
    wkt::Timestamp,
};
use tercet_saga::Direction;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::keep;
use crate::visit::Visit;

/// What the services have stored about an order.
pub(super) struct Records<'a> {
    pub(super) sagas: &'a [WholeSagaView],
    pub(super) events: &'a [HistoryEvent],
    pub(super) headers: &'a [EventHeaders],
    pub(super) calls: &'a [GatewayCall],
    pub(super) actions: &'a [AuditEntry],
}

/// From the outbox of each service that has an event.
pub(super) async fn fetch_headers(
    visit: &Visit,
    events: &[HistoryEvent],
    failures: &mut Vec<Failure>,
) -> Vec<EventHeaders> {
    let aggregates: BTreeSet<_> = events
        .iter()
        .map(|it| (&it.service, &it.aggregate_id))
        .collect();
    let mut calls = Vec::new();
    for (service, id) in aggregates {
        let request = ListEventHeadersRequest {
            aggregate_id: id.clone(),
        };
        if let Some(service) = Service::named(service) {
            calls.push(async move {
                call!(visit.remotes[service], outbox.list_event_headers, request).await
            });
        }
    }
    let answers = join_all(calls).await.into_iter();
    answers
        .filter_map(|it| keep(it, failures))
        .flat_map(|it| it.events)
        .collect()
}

impl Records<'_> {
    pub(super) fn rows(&self) -> Vec<Value> {
        let timeline = self.timeline();
        let millis = |moment: &Moment| moment.at.unix_timestamp_nanos() / 1_000_000;
        let start = timeline.moments().first().map_or(0, millis);
        let events: BTreeMap<_, _> = (self.events.iter())
            .filter_map(|it| {
                Some((
                    (time(it.event_time)?, Who::of(Service::named(&it.service)?)),
                    it,
                ))
            })
            .collect();
        let row = |moment: &Moment| {
            let offset = millis(moment) - start;
            json!({
                "time": timestamp(Some(moment.at.into())),
                "offset": format!("+{}.{:03} s", offset / 1_000, offset % 1_000),
                "who": moment.who.name(),
                "tone": format!("{:?}", moment.tone).to_lowercase(),
                "what": moment.what,
                "event": events.get(&(moment.at, moment.who)).map(|it| self.event(it)),
            })
        };
        let fold = |run: &[Moment]| match run {
            [first, _, _, ..] => {
                let (first, repeats) = (row(first), run.iter().map(row).collect::<Vec<_>>());
                vec![
                    json!({ "time": first.get("time"), "offset": first.get("offset"), "repeats": repeats }),
                ]
            }
            _ => run.iter().map(row).collect(),
        };
        runs_of_repeats(timeline.moments())
            .into_iter()
            .flat_map(fold)
            .collect()
    }

    /// Each by the clock of its own database.
    fn timeline(&self) -> Timeline {
        let mut timeline = TimelineBuilder::new(Form::EventTypes);
        for it in self.events {
            if let Some((at, service)) = time(it.event_time).zip(Service::named(&it.service)) {
                let payload = serde_json::from_str(&it.payload).unwrap_or_default();
                timeline.add_event(at, service, &it.event_type, &payload);
            }
        }
        for it in self.sagas.iter().flat_map(|it| &it.log) {
            if let Ok(at) = OffsetDateTime::parse(it.time.as_deref().unwrap_or_default(), &Rfc3339)
            {
                let is_undo = it.direction == Direction::Backward.as_str();
                timeline.add_saga_entry(at, &it.entry, (&it.step, is_undo), &it.detail);
            }
        }
        for it in self.calls {
            if let Some(at) = time(it.record_time) {
                timeline.add_gateway_call(at, &it.operation, 1, &it.result, Tone::Dim);
            }
        }
        for it in self.actions {
            if let Some(at) = time(it.time) {
                timeline.add_operator_action(at, &it.action, &it.actor, &it.reason);
            }
        }
        timeline.build()
    }

    fn event(&self, event: &HistoryEvent) -> Value {
        let payload: Value = serde_json::from_str(&event.payload).unwrap_or_default();
        let stored = self
            .headers
            .iter()
            .find(|it| it.headers.get("ce_id") == Some(&event.event_id));
        json!({
            "id": event.event_id,
            "payload": format!("{payload:#}"),
            "topic": stored.map(|it| &it.topic),
            "headers": stored.iter().flat_map(|it| &it.headers).collect::<BTreeMap<_, _>>(),
        })
    }
}

/// Moments in a row that each repeat an earlier one, but for its numbers, stay together. All others stand alone.
fn runs_of_repeats(moments: &[Moment]) -> Vec<&[Moment]> {
    let mut seen = BTreeSet::new();
    let mut is_repeat = |it: &Moment| {
        let text = it
            .what
            .split(", ")
            .next()
            .unwrap_or_default()
            .replace(char::is_numeric, "");
        !seen.insert((it.who, text)) && it.who != Who::Operator
    };
    let repeats: Vec<bool> = moments.iter().map(&mut is_repeat).collect();
    let mut rest = moments;
    let runs = repeats.chunk_by(|one, next| *one && *next);
    runs.filter_map(|run| rest.split_off(..run.len())).collect()
}

fn time(time: Option<Timestamp>) -> Option<OffsetDateTime> {
    OffsetDateTime::try_from(time?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_repeats_in_a_row_are_folded() {
        let texts = [
            "refund: refused",
            "sent again",
            "refund: refused",
            "sent again, 2 times so far",
            "refund: refused",
            "refund: succeeded",
        ];
        let moments = texts.map(|it| Moment::new(OffsetDateTime::UNIX_EPOCH, Who::Gateway, it));
        let lengths: Vec<_> = runs_of_repeats(&moments)
            .iter()
            .map(|it| it.len())
            .collect();
        assert_eq!(lengths, [1, 1, 3, 1]);
    }
}
