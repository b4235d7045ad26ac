//! A saga and its log.

use serde::{Serialize, Serializer};
use tercet_contracts::saga::v1::{self as pb, saga::Status};
use tercet_order_model::{Service, saga::StepInfo};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{clock, declare::view, one_line, state, timestamp};
use crate::{
    screen::{Record, TextStyle, Tone, fields},
    timeline::{Form, TimelineBuilder},
};

view! {
    pub struct SagaView from saga: pb::Saga {
        saga_id: String,
        /// The definition's name.
        kind: String,
        definition_version: i32,
        /// `RUNNING`, `COMPENSATING`, `COMPLETED`, `COMPENSATED` or `FAILED`.
        status: String = state(saga.status().as_str_name(), "STATUS_"),
        /// Why it waits for an operator; empty unless it does.
        stuck_reason: String,
        step: String,
        /// `FORWARD` or `BACKWARD`.
        direction: String = direction(saga.direction()),
        /// Sends of the outstanding command without an ack.
        attempt: i32,
        /// Rises when another orchestrator resumes it.
        epoch: i64,
        /// Rises with every saved transition.
        version: i64,
        /// The outstanding command; empty if there is none.
        command_id: String,
        /// The [subject](Self::subject_id). The JSON also has it as `subject_id`.
        #[serde(flatten, serialize_with = "under_both_names")]
        order_id: String,
        /// Why it compensates; empty unless it does.
        failure_reason: String,
        create_time: Option<String> = timestamp(saga.create_time),
        update_time: Option<String> = timestamp(saga.update_time),
        /// When its timer fires.
        next_action_time: Option<String> = timestamp(saga.next_action_time),
        /// Empty if it was started without a trace.
        trace_id: String,
        /// Why its participant has no outcome yet; empty if it gave no reason.
        waiting_reason: String,
    }
}

view! {
    /// The stuck sagas of one kind at one step, for one reason.
    pub struct StuckGroupView from group: pb::StuckGroup {
        kind: String,
        step: String,
        /// `FORWARD` or `BACKWARD`.
        direction: String = direction(group.direction()),
        stuck_reason: String,
        count: i64,
        /// When the first of them started.
        oldest_time: Option<String> = timestamp(group.oldest_time),
        newest_time: Option<String> = timestamp(group.newest_time),
    }
}

view! {
    /// The live sagas of one version of a definition.
    pub struct LiveVersionView from version: pb::LiveVersion {
        kind: String,
        definition_version: i32,
        live_count: i64,
        /// How many of them are stuck.
        stuck_count: i64,
        /// When the first of them started.
        oldest_time: Option<String> = timestamp(version.oldest_time),
    }
}

view! {
    pub struct SagaLogView from entry: pb::SagaLogEntry {
        seq: i64,
        time: Option<String> = timestamp(entry.time),
        /// `UPPER_SNAKE`.
        entry: String,
        step: String,
        /// `FORWARD` or `BACKWARD`; empty if neither.
        direction: String = direction(entry.direction()),
        command_id: String,
        /// A sentence.
        detail: String,
    }
}

view! {
    /// An operator's action on a saga.
    pub struct InterventionView from intervention: pb::SagaIntervention {
        time: Option<String> = timestamp(intervention.time),
        actor: String,
        /// `RETRY`, `TURN_BACK`, `SKIP`, `CLOSE_AS_DONE` or `CLOSE_AS_UNDONE`.
        action: String,
        reason: String,
        /// The saga's version that the operator had seen.
        version: i64,
    }
}

/// A saga that an operator has just closed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ClosedSagaView {
    #[serde(flatten)]
    pub saga: SagaView,
    /// The steps whose command or undo is left out.
    pub not_run: Vec<String>,
}

fn under_both_names<S: Serializer>(id: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map([("subject_id", id), ("order_id", id)])
}

fn direction(direction: pb::Direction) -> String {
    match direction {
        pb::Direction::Unspecified => String::new(),
        known => state(known.as_str_name(), "DIRECTION_"),
    }
}

pub(super) fn is_live(status: &str) -> bool {
    status.parse().is_ok_and(|it| {
        matches!(
            it,
            tercet_saga::Status::Running | tercet_saga::Status::Compensating
        )
    })
}

impl SagaView {
    /// [`status`](Self#structfield.status) as the API's enum.
    pub fn saga_status(&self) -> Status {
        Status::from_str_name(&format!("STATUS_{}", self.status)).unwrap_or_default()
    }

    /// Whether it has not finished.
    pub fn is_live(&self) -> bool {
        is_live(&self.status)
    }

    /// The id of what it is about, such as an order or a customer.
    pub fn subject_id(&self) -> &str {
        &self.order_id
    }

    pub fn is_backward(&self) -> bool {
        self.direction == direction(pb::Direction::Backward)
    }

    /// Whether it is one of the shop's.
    pub fn is_of_an_order(&self) -> bool {
        tercet_order_model::saga::kinds().contains(&self.kind.as_str())
    }

    /// Warns that a close does not stop the outstanding command, if that command moves money.
    pub fn money_warning(&self) -> Option<&'static str> {
        let step = StepInfo::find(&self.step).filter(|_| self.is_of_an_order())?;
        (step.service == Service::Payment).then_some(
            "A close does not stop a command that payment-service has accepted, so money that you move by hand may \
             move twice. After the close, `tercet why ORDER` says whether payment-service still works on it.",
        )
    }

    /// The status, and whether it waits for an operator.
    pub fn standing(&self) -> String {
        if self.stuck_reason.is_empty() {
            self.status.clone()
        } else {
            format!("{} STUCK", self.status)
        }
    }

    fn kind_and_version(&self) -> String {
        format!("{} v{}", self.kind, self.definition_version)
    }

    fn tone(&self) -> Tone {
        match self.saga_status() {
            _ if !self.stuck_reason.is_empty() => Tone::Bad,
            Status::Completed => Tone::Good,
            Status::Compensated => Tone::Plain,
            Status::Failed => Tone::Bad,
            _ => Tone::Warn,
        }
    }

    pub fn draw(&self, style: TextStyle) -> String {
        self.draw_with(style, &self.stuck_reason, &self.failure_reason)
    }

    /// With longer texts than the two reasons.
    pub(super) fn draw_with(&self, style: TextStyle, stuck: &str, failure: &str) -> String {
        let step = format!("{} {}", self.step, self.direction.to_lowercase());
        fields(
            style,
            [
                ("saga", style.bold(&self.saga_id)),
                ("kind", self.kind_and_version()),
                ("status", style.paint(self.tone(), &self.standing())),
                ("stuck", one_line(stuck)),
                ("waits for", self.waiting_reason.clone()),
                ("because", one_line(failure)),
                ("step", step.trim().to_owned()),
                ("command", self.command_id.clone()),
                (
                    if self.is_of_an_order() {
                        "order"
                    } else {
                        "subject"
                    },
                    self.subject_id().to_owned(),
                ),
                ("started", clock(self.create_time.as_deref())),
                ("changed", clock(self.update_time.as_deref())),
                ("next timer", clock(self.next_action_time.as_deref())),
                ("trace", self.trace_id.clone()),
            ],
        )
    }
}

impl ClosedSagaView {
    pub fn draw(&self, style: TextStyle) -> String {
        let not_run = fields(style, [("not run", self.not_run.join(", "))]);
        let text = format!("{}\n{not_run}", self.saga.draw(style));
        text.trim_end().to_owned()
    }
}

/// A saga's log, with what operators did.
pub(crate) fn draw_timeline(
    log: &[SagaLogView],
    interventions: &[InterventionView],
    style: TextStyle,
) -> String {
    let at = |time: &Option<String>| OffsetDateTime::parse(time.as_deref()?, &Rfc3339).ok();
    let mut timeline = TimelineBuilder::new(Form::SagaLog);
    for it in interventions {
        if let Some(at) = at(&it.time) {
            timeline.add_operator_action(at, &it.action, &it.actor, &it.reason);
        }
    }
    for it in log {
        if let Some(at) = at(&it.time) {
            let is_undo = it.direction == direction(pb::Direction::Backward);
            timeline.add_saga_entry(at, &it.entry, (&it.step, is_undo), &one_line(&it.detail));
        }
    }
    timeline.build().draw(style)
}

impl Record for SagaView {
    const HEADINGS: &'static [&'static str] = &[
        "SAGA", "STATUS", "STEP", "BECAUSE", "CHANGED", "KIND", "SUBJECT",
    ];
    const EMPTY: &'static str = "no sagas";

    fn cells(&self) -> Vec<(String, Tone)> {
        let because = if self.stuck_reason.is_empty() {
            &self.failure_reason
        } else {
            &self.stuck_reason
        };
        vec![
            (self.saga_id.clone(), Tone::Plain),
            (self.standing(), self.tone()),
            (self.step.clone(), Tone::Plain),
            (because.clone(), Tone::Plain),
            (clock(self.update_time.as_deref()), Tone::Dim),
            (self.kind_and_version(), Tone::Plain),
            (self.subject_id().to_owned(), Tone::Plain),
        ]
    }
}

impl Record for LiveVersionView {
    const HEADINGS: &'static [&'static str] = &["KIND", "VERSION", "LIVE", "STUCK", "OLDEST"];
    const EMPTY: &'static str = "no live sagas";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.kind.clone(), Tone::Plain),
            (self.definition_version.to_string(), Tone::Number),
            (self.live_count.to_string(), Tone::Number),
            (self.stuck_count.to_string(), Tone::Number),
            (clock(self.oldest_time.as_deref()), Tone::Dim),
        ]
    }
}

impl Record for StuckGroupView {
    const HEADINGS: &'static [&'static str] = &[
        "STUCK REASON",
        "KIND",
        "STEP",
        "DIRECTION",
        "SAGAS",
        "OLDEST",
    ];
    const EMPTY: &'static str = "no stuck sagas";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.stuck_reason.clone(), Tone::Bad),
            (self.kind.clone(), Tone::Plain),
            (self.step.clone(), Tone::Plain),
            (self.direction.to_lowercase(), Tone::Plain),
            (self.count.to_string(), Tone::Number),
            (clock(self.oldest_time.as_deref()), Tone::Dim),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stuck_saga_shows_it_with_its_status() {
        let saga = SagaView::from(pb::Saga {
            saga_id: "0192".into(),
            kind: "place-order".into(),
            definition_version: 1,
            status: Status::Compensating.into(),
            stuck_reason: "REFUND_REFUSED".into(),
            step: "charge-payment".into(),
            direction: pb::Direction::Backward.into(),
            ..Default::default()
        });
        let status = ("COMPENSATING STUCK".to_owned(), Tone::Bad);
        assert_eq!(saga.cells()[1], status);
        assert_eq!(
            saga.draw(TextStyle::PLAIN),
            "saga         0192\n\
             kind         place-order v1\n\
             status       COMPENSATING STUCK\n\
             stuck        REFUND_REFUSED\n\
             step         charge-payment backward"
        );
    }
}
