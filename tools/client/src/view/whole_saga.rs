//! One saga with everything that its orchestrator says about it.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;
use tercet_contracts::saga::v1 as pb;
use tercet_saga::{
    DECISION, DELAY, Direction, Entry, OUTCOME_PENDING, STEP_LEFT_OUT, STEP_SKIPPED,
};

use super::{
    InterventionView, SagaLogView, SagaView, declare::view, draw_timeline, one_line,
    saga_sentence::sentence, state,
};
use crate::{
    admin::End,
    failure::Failure,
    remote::required,
    screen::{TextStyle, Tone, fields, hanging},
    stuck,
};

view! {
    /// A step of a saga's definition.
    pub struct StepView from step: pb::SagaStep {
        name: String,
        /// `COMPENSATABLE`, `PIVOT` or `RETRIABLE`.
        class: String = state(step.class().as_str_name(), "CLASS_"),
        is_local: bool = step.local,
        has_undo: bool,
        /// Empty for a local step, and if it is not known.
        participant: String,
    }
}

view! {
    /// A saga's steps, and what an operator can do with it now.
    pub struct OutlineView from outline: pb::SagaOutline {
        steps: Vec<StepView> = outline.steps.into_iter().map(Into::into).collect(),
        can_compensate: bool,
        can_skip: bool,
        /// The steps whose command is left out if it is closed as done.
        not_run_if_done: Vec<String>,
        /// The steps whose undo is left out if it is closed as undone.
        not_run_if_undone: Vec<String>,
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WholeSagaView {
    #[serde(flatten)]
    pub saga: SagaView,
    /// Where it is and why.
    pub sentence: String,
    /// What an operator can do. Empty unless it is stuck.
    pub advice: Vec<String>,
    /// `None` for an order.
    pub data: Option<Value>,
    /// By step.
    pub results: BTreeMap<String, Value>,
    /// By step.
    pub last_errors: BTreeMap<String, String>,
    /// The text that belongs to `failure_reason`.
    pub failure_message: String,
    /// `REASON: text`; empty unless it is stuck.
    pub stuck_cause: String,
    /// `None` if the orchestrator cannot run the saga.
    pub outline: Option<OutlineView>,
    /// Oldest first.
    pub log: Vec<SagaLogView>,
    /// Oldest first.
    pub interventions: Vec<InterventionView>,
}

/// Where one step of a saga stands.
#[derive(Debug, Clone, Copy)]
enum StepState {
    Pending,
    Running,
    Waiting,
    Stuck,
    Done,
    Refused,
    Skipped,
    /// Its condition did not hold.
    LeftOut,
    Undoing,
    Undone,
    /// An operator skipped its undo.
    NotUndone,
    NotRun,
    /// Its command was sent, and the timeline has no outcome of it.
    Unknown,
}

impl StepState {
    fn label(self) -> String {
        match self {
            Self::NotRun => "NOT_RUN".to_owned(),
            Self::NotUndone => "NOT_UNDONE".to_owned(),
            Self::LeftOut => "LEFT_OUT".to_owned(),
            one_word => format!("{one_word:?}").to_uppercase(),
        }
    }
}

impl WholeSagaView {
    /// Fails if the answer has no saga.
    pub fn new(answer: pb::GetSagaResponse) -> Result<Self, Failure> {
        let saga = SagaView::from(required(answer.saga, "saga")?);
        let result =
            |(step, json): (String, String)| Some((step, serde_json::from_str(&json).ok()?));
        let has_cause = !answer.stuck_cause.is_empty();
        let mut whole = Self {
            sentence: String::new(),
            advice: Vec::new(),
            data: serde_json::from_str(&answer.data_json).ok(),
            results: answer.results_json.into_iter().filter_map(result).collect(),
            last_errors: answer.last_errors.into_iter().collect(),
            failure_message: answer.failure_message,
            stuck_cause: if has_cause {
                answer.stuck_cause
            } else {
                saga.stuck_reason.clone()
            },
            outline: answer.outline.map(Into::into),
            log: answer.log.into_iter().map(Into::into).collect(),
            interventions: answer.interventions.into_iter().map(Into::into).collect(),
            saga,
        };
        let left_out = whole.left_out();
        if let Some(outline) = &mut whole.outline {
            outline.not_run_if_done.retain(|it| !left_out.contains(it));
            outline
                .not_run_if_undone
                .retain(|it| !left_out.contains(it));
        }
        whole.sentence = sentence(&whole);
        let remedy = stuck::remedy_of_saga(&whole);
        whole.advice.extend(remedy.and_then(|remedy| remedy.advice));
        Ok(whole)
    }

    fn steps(&self) -> impl Iterator<Item = &StepView> {
        self.outline.iter().flat_map(|outline| &outline.steps)
    }

    /// The step that it is at.
    pub fn step(&self) -> Option<&StepView> {
        self.steps().find(|step| step.name == self.saga.step)
    }

    /// Whether it sleeps at a delay, which ends with its timer.
    pub fn is_delayed(&self) -> bool {
        self.saga.waiting_reason == DELAY && self.step().is_some_and(|step| step.is_local)
    }

    /// Whether it sleeps at a wait, which ends with a decision or with its timer.
    pub fn awaits_decision(&self) -> bool {
        self.saga.waiting_reason == DECISION && self.step().is_some_and(|step| step.is_local)
    }

    /// The steps whose conditions did not hold.
    pub(super) fn left_out(&self) -> Vec<String> {
        let lines = self.log.iter().filter(|line| line.entry == STEP_LEFT_OUT);
        lines.map(|line| line.step.clone()).collect()
    }

    /// The service that has the outstanding command.
    pub(crate) fn participant(&self) -> Option<&str> {
        let name = self.step().map(|step| step.participant.as_str());
        name.filter(|name| !name.is_empty())
    }

    /// The reason that its participant gave for a wait.
    pub(crate) fn waiting_reason(&self) -> Option<&str> {
        Some(self.saga.waiting_reason.as_str())
            .filter(|reason| !["", OUTCOME_PENDING].contains(reason))
    }

    /// `REASON: text`; empty unless it was compensated.
    pub(super) fn failure(&self) -> String {
        match (&self.saga.failure_reason, self.failure_message.as_str()) {
            (reason, "") => reason.clone(),
            (reason, message) => format!("{reason}: {message}"),
        }
    }

    /// The steps that a close leaves out.
    pub fn not_run(&self, end: End) -> &[String] {
        match (&self.outline, end) {
            (None, _) => &[],
            (Some(outline), End::Done) => &outline.not_run_if_done,
            (Some(outline), End::Undone) => &outline.not_run_if_undone,
        }
    }

    /// Says which steps a close leaves out, and which money may still move. `None` if there is nothing to say.
    pub fn close_warning(&self, end: End) -> Option<String> {
        let command = |name: &String| {
            let has_undo = self.steps().any(|step| step.name == *name && step.has_undo);
            if end == End::Undone && has_undo {
                format!("the undo of {name}")
            } else {
                name.clone()
            }
        };
        let money = self.saga.money_warning();
        let is_stopped = |name: &&String| money.is_none() || **name != self.saga.step;
        let stopped = self.not_run(end).iter().filter(is_stopped);
        let commands: Vec<_> = stopped.map(command).collect();
        let not_run = format!("These will not run: {}.", commands.join(", "));
        let not_run = (!commands.is_empty()).then_some(not_run.as_str());
        let sentences = not_run.into_iter().chain(money);
        let warning = sentences.collect::<Vec<_>>().join(" ");
        (!warning.is_empty()).then_some(warning)
    }

    fn step_state(&self, step: &str) -> StepState {
        let saga = &self.saga;
        if saga.is_live() && saga.step == step {
            return match self.waiting_reason() {
                _ if !saga.stuck_reason.is_empty() => StepState::Stuck,
                _ if saga.is_backward() => StepState::Undoing,
                Some(_) => StepState::Waiting,
                None => StepState::Running,
            };
        }
        let lines = self.log.iter().filter(|line| line.step == step);
        let logged = lines.rev().find_map(state_after);
        // A long timeline leaves out its middle.
        let is_cut = self
            .log
            .iter()
            .any(|line| line.entry == tercet_saga::NOT_SHOWN);
        let mut later = self.steps().skip_while(|other| other.name != saga.step);
        match logged {
            Some(state) => state,
            None if is_cut && !later.any(|other| other.name == step) => StepState::Unknown,
            None if saga.is_live() && !saga.is_backward() => StepState::Pending,
            None => StepState::NotRun,
        }
    }

    /// For people: the sentence, the saga, its steps, its timeline, and the advice.
    pub fn draw(&self, style: TextStyle) -> String {
        let saga = self
            .saga
            .draw_with(style, &self.stuck_cause, &self.failure());
        let data = self.data.as_ref().filter(|data| !data.is_null());
        let data = data.map(|data| one_line(&data.to_string()));
        let advice = self.advice.iter();
        let advice =
            advice.map(|advice| format!("{} {}", style.dim("next:"), hanging(advice, 6, style)));
        let parts = [
            style.bold(&hanging(&self.sentence, 0, style)),
            format!("{saga}\n{}", fields(style, data.map(|data| ("data", data)))),
            self.draw_steps(style),
            draw_timeline(&self.log, &self.interventions, style),
            advice.collect::<Vec<_>>().join("\n"),
        ];
        let parts = parts.iter().map(|part| part.trim_end());
        parts
            .filter(|part| !part.is_empty())
            .collect::<Vec<_>>()
            .join("\n\n")
    }

    /// Without an outline, only the steps that have a result or an error are known.
    fn draw_steps(&self, style: TextStyle) -> String {
        let mut names: Vec<_> = self.steps().map(|step| &step.name).collect();
        for name in self.results.keys().chain(self.last_errors.keys()) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        let width = names
            .iter()
            .map(|name| name.len())
            .max()
            .unwrap_or_default();
        let mut lines = Vec::new();
        for name in names {
            let state = self.step_state(name);
            let state = style.paint(tone(state), &format!("{:<8}", state.label()));
            let step = self.steps().find(|step| step.name == *name);
            let about = style.dim(&step.map(StepView::about).unwrap_or_default());
            lines.push(
                format!("{name:<width$}  {state} {about}")
                    .trim_end()
                    .to_owned(),
            );
            let result = self.results.get(name).filter(|result| !result.is_null());
            let result = result.map(|result| ("result", result.to_string()));
            let error = self
                .last_errors
                .get(name)
                .map(|error| ("last error", error.clone()));
            for (label, text) in result.into_iter().chain(error) {
                lines.push(format!(
                    "  {} {}",
                    style.dim(&format!("{label:<10}")),
                    one_line(&text)
                ));
            }
        }
        lines.join("\n")
    }
}

impl StepView {
    /// `crm, pivot`.
    fn about(&self) -> String {
        let place = if self.is_local {
            "local"
        } else {
            &self.participant
        };
        let pivot = if self.class == "PIVOT" { "pivot" } else { "" };
        let words = [place, pivot].into_iter().filter(|word| !word.is_empty());
        words.collect::<Vec<_>>().join(", ")
    }
}

impl SagaLogView {
    /// If the line records a skip: whether of the step or of its undo.
    pub fn skipped(&self) -> Option<Direction> {
        (self.entry == STEP_SKIPPED).then(|| self.direction.parse().unwrap_or(Direction::Forward))
    }
}

/// `None` for an entry that does not change its step's state.
fn state_after(line: &SagaLogView) -> Option<StepState> {
    match line.skipped() {
        Some(Direction::Forward) => return Some(StepState::Skipped),
        Some(Direction::Backward) => return Some(StepState::NotUndone),
        None if line.entry == STEP_LEFT_OUT => return Some(StepState::LeftOut),
        None => {}
    }
    match line.entry.parse().ok()? {
        Entry::StepSucceeded | Entry::LocalStepDone => Some(StepState::Done),
        Entry::StepRefused => Some(StepState::Refused),
        Entry::UndoSucceeded | Entry::LocalUndoDone | Entry::NothingToUndo => {
            Some(StepState::Undone)
        }
        Entry::StepStarted | Entry::UndoStarted => Some(StepState::Unknown),
        _ => None,
    }
}

fn tone(state: StepState) -> Tone {
    match state {
        StepState::Done => Tone::Good,
        StepState::Stuck | StepState::Refused => Tone::Bad,
        StepState::Pending | StepState::NotRun | StepState::LeftOut => Tone::Dim,
        StepState::Undone => Tone::Plain,
        _ => Tone::Warn,
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    /// A loan at the step `pay`, after `insure` was left out.
    fn loan(status: pb::saga::Status, waiting_reason: &str, stuck_cause: &str) -> WholeSagaView {
        let saga = pb::Saga {
            kind: "loan".to_owned(),
            status: status.into(),
            step: "pay".to_owned(),
            waiting_reason: waiting_reason.to_owned(),
            stuck_reason: stuck_cause.split(':').next().unwrap().to_owned(),
            next_action_time: Some(time::OffsetDateTime::UNIX_EPOCH.into()),
            ..Default::default()
        };
        let step = pb::SagaStep {
            name: "pay".to_owned(),
            participant: "bank".to_owned(),
            local: [DELAY, DECISION].contains(&waiting_reason),
            ..Default::default()
        };
        let outline = pb::SagaOutline {
            steps: vec![step],
            not_run_if_undone: vec!["insure".to_owned()],
            ..Default::default()
        };
        let line = pb::SagaLogEntry {
            entry: STEP_LEFT_OUT.to_owned(),
            step: "insure".to_owned(),
            ..Default::default()
        };
        let answer = pb::GetSagaResponse {
            saga: Some(saga),
            outline: Some(outline),
            log: vec![line],
            stuck_cause: stuck_cause.to_owned(),
            ..Default::default()
        };
        WholeSagaView::new(answer).unwrap()
    }

    #[test]
    fn step_that_was_left_out_is_not_shown_as_done() {
        let whole = loan(pb::saga::Status::Completed, "", "");
        assert!(whole.sentence.ends_with("left out by a condition: insure."));
        assert_eq!(whole.step_state("insure").label(), "LEFT_OUT");
        assert_eq!(whole.close_warning(End::Undone), None);
    }

    #[test]
    fn close_warns_of_each_outstanding_payment() {
        for step in tercet_order_model::saga::StepInfo::all() {
            let mut whole = loan(pb::saga::Status::Running, "", "REFUND_REFUSED");
            step.name.clone_into(&mut whole.saga.step);
            assert_eq!(whole.close_warning(End::Done), None, "not of the shop");

            step.saga.clone_into(&mut whole.saga.kind);
            let warning = whole.close_warning(End::Done).unwrap_or_default();
            let is_payment = step.service == tercet_order_model::Service::Payment;
            assert_eq!(warning.contains("twice"), is_payment, "{}", step.name);
        }
    }

    #[test]
    fn delay_and_queue_are_described_in_words() {
        let sentence = |reason| loan(pb::saga::Status::Running, reason, "").sentence;
        assert!(sentence(DELAY).ends_with("the delay pay until 1970-01-01 00:00:00Z."));
        assert!(sentence(DECISION).ends_with("at pay for a decision, until 1970-01-01 00:00:00Z."));
        assert!(sentence("CALL_QUEUED").ends_with("bank has queued behind other calls."));
    }

    #[test]
    fn advice_depends_on_the_cause_and_the_wait() {
        for (awaited, cause, words) in [
            ("", "COMMAND_REJECTED: no handler", "roll it back"),
            ("SETTLEMENT", "TIME_IS_UP", "still waits for SETTLEMENT"),
            (
                DECISION,
                "TIME_IS_UP: a local step",
                "the step after its wait fails",
            ),
            (OUTCOME_PENDING, "TIME_IS_UP", "does not answer"),
            ("", "CORRUPT_ROW: this program would lose payee", "alias"),
            ("", "CORRUPT_ROW: missing field", "repair the row"),
        ] {
            let advice = loan(pb::saga::Status::Running, awaited, cause).advice;
            assert!(advice.concat().contains(words), "{advice:?}");
        }
    }

    #[test]
    fn finished_saga_shows_its_skipped_undo() {
        let saga = pb::Saga {
            kind: "trip".to_owned(),
            status: pb::saga::Status::Compensated.into(),
            failure_reason: "SOLD_OUT".to_owned(),
            ..Default::default()
        };
        let skip = pb::SagaLogEntry {
            entry: STEP_SKIPPED.to_owned(),
            step: "book".to_owned(),
            direction: pb::Direction::Backward.into(),
            ..pb::SagaLogEntry::default()
        };
        let answer = pb::GetSagaResponse {
            saga: Some(saga),
            log: vec![skip],
            ..Default::default()
        };
        let whole = WholeSagaView::new(answer).unwrap();
        assert_eq!(
            whole.sentence,
            "The trip saga is compensated because of SOLD_OUT; an operator skipped the undo of book."
        );
        assert_eq!(whole.step_state("book").label(), "NOT_UNDONE");
    }
}
