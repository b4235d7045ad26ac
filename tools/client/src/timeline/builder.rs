//! Turns the stored facts of an order into a timeline.

use serde_json::Value;
use tercet_saga::Entry;
use time::OffsetDateTime;

use super::{Moment, Timeline, Who, events, saga_log};
use crate::{
    screen::Tone,
    service::Service,
    view::{action_name, short_type},
};

/// How a timeline is worded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// For a saga alone. It has no events, so every entry of the log is shown.
    SagaLog,
    /// Events by their type, as operators search for them.
    EventTypes,
    /// Events as sentences, beginning with the placing of the order.
    Sentences,
}

/// Takes facts in any order. Those of the same time keep the order in which they were added.
#[derive(Debug)]
pub struct TimelineBuilder {
    form: Form,
    moments: Vec<Moment>,
}

impl TimelineBuilder {
    pub fn new(form: Form) -> Self {
        Self {
            form,
            moments: Vec::new(),
        }
    }

    /// `step` is the step's name, and whether the entry is about its undo.
    pub fn add_saga_entry(
        &mut self,
        at: OffsetDateTime,
        entry: &str,
        step: (&str, bool),
        detail: &str,
    ) {
        let is_shown = self.form == Form::SagaLog || entry.parse::<Entry>().is_err();
        let plain = || is_shown.then(|| (Tone::Plain, detail.to_owned()));
        if let Some((tone, what)) = saga_log::describe(entry, step, detail).or_else(plain) {
            self.add(at, Who::Saga, tone, what);
        }
    }

    /// `payload` is the event in `ProtoJSON`.
    pub fn add_event(
        &mut self,
        at: OffsetDateTime,
        service: Service,
        event_type: &str,
        payload: &Value,
    ) {
        let (tone, what) = if self.form == Form::Sentences {
            events::sentence(event_type, payload)
        } else {
            let reason = payload.get("reason").and_then(Value::as_str);
            let reason = reason.map(|it| format!(": {it}")).unwrap_or_default();
            (Tone::Plain, format!("{}{reason}", short_type(event_type)))
        };
        self.add(at, Who::of(service), tone, what);
    }

    pub fn add_operator_action(
        &mut self,
        at: OffsetDateTime,
        action: &str,
        actor: &str,
        reason: &str,
    ) {
        let action = words(&action_name(action));
        let what = match self.form {
            Form::SagaLog => format!("{action} · {actor} · {reason}"),
            Form::EventTypes | Form::Sentences if reason.is_empty() => {
                format!("{action} by {actor}")
            }
            Form::EventTypes | Form::Sentences => format!("{action} by {actor}: {reason}"),
        };
        self.add(at, Who::Operator, Tone::Warn, what);
    }

    /// A call of payment-service to the card processor.
    pub fn add_gateway_call(
        &mut self,
        at: OffsetDateTime,
        operation: &str,
        attempt: i32,
        result: &str,
        tone: Tone,
    ) {
        let (operation, result) = (words(operation), words(result));
        let what = match attempt {
            ..=1 => format!("{operation}: {result}"),
            attempt => format!("{operation} (try {attempt}): {result}"),
        };
        self.add(at, Who::Gateway, tone, what);
    }

    pub fn build(mut self) -> Timeline {
        // The saga starts in the transaction that places its order, a moment before the event is written. It is
        // shown after the event, as the client sees it.
        let placed = self.moments.iter().find(|moment| moment.who == Who::Order);
        if let Some(placed) = placed
            .map(|it| it.at)
            .filter(|_| self.form == Form::Sentences)
        {
            for moment in &mut self.moments {
                moment.at = moment.at.max(placed);
            }
        }
        Timeline::new(self.moments)
    }

    fn add(&mut self, at: OffsetDateTime, who: Who, tone: Tone, what: String) {
        self.moments.push(Moment::new(at, who, what).toned(tone));
    }
}

/// `TIMED_OUT` as `timed out`.
fn words(code: &str) -> String {
    code.to_lowercase().replace('_', " ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn texts(form: Form) -> Vec<String> {
        let at = |ms| OffsetDateTime::UNIX_EPOCH + time::Duration::milliseconds(ms);
        let mut builder = TimelineBuilder::new(form);
        if form != Form::SagaLog {
            let placed = json!({ "totalMinor": "980", "currency": "EUR", "lines": [{ "sku": "CUP", "quantity": "2" }] });
            builder.add_event(at(14), Service::Order, "OrderPlaced", &placed);
            builder.add_event(
                at(50),
                Service::Order,
                "OrderCancelled",
                &json!({ "reason": "LATE" }),
            );
        }
        builder.add_saga_entry(at(0), "STEP_STARTED", ("reserve-stock", false), "");
        builder.add_saga_entry(
            at(20),
            "STEP_SUCCEEDED",
            ("reserve-stock", false),
            "reserved",
        );
        builder.add_operator_action(at(30), "TURN_BACK", "ada", "too late");
        let timeline = builder.build();
        timeline
            .moments()
            .iter()
            .map(|it| it.what.clone())
            .collect()
    }

    #[test]
    fn action_without_a_reason_has_no_colon() {
        let mut builder = TimelineBuilder::new(Form::Sentences);
        builder.add_operator_action(OffsetDateTime::UNIX_EPOCH, "REPORT_SHIPMENT", "ada", "");
        assert_eq!(builder.build().moments()[0].what, "report shipment by ada");
    }

    #[test]
    fn order_is_placed_before_its_saga_starts() {
        assert_eq!(
            texts(Form::Sentences),
            [
                "placed: 2 × CUP, 9.80 EUR",
                "▸ reserve-stock",
                "compensate by ada: too late",
                "cancelled: LATE"
            ]
        );
    }

    #[test]
    fn event_types_keep_their_stored_times() {
        assert_eq!(
            texts(Form::EventTypes),
            [
                "▸ reserve-stock",
                "OrderPlaced",
                "compensate by ada: too late",
                "OrderCancelled: LATE"
            ]
        );
    }

    #[test]
    fn unknown_entry_is_shown_in_every_form() {
        let mut builder = TimelineBuilder::new(Form::Sentences);
        let step = ("reserve-stock", false);
        builder.add_saga_entry(OffsetDateTime::UNIX_EPOCH, "NOT_SHOWN", step, "more");
        assert_eq!(builder.build().moments()[0].what, "more");
    }

    #[test]
    fn saga_log_has_every_entry() {
        assert_eq!(
            texts(Form::SagaLog),
            ["▸ reserve-stock", "reserved", "compensate · ada · too late"]
        );
    }
}
