//! What the pictures need of a saga's definition: its steps, and who does them.

use tercet_client::{
    service::Service,
    view::{SagaView, StepView, WholeSagaView},
};
use tercet_order_model::saga::StepInfo;
use tercet_saga::{Class, Entry};

/// The admin API does not have the orchestrator's name.
const ORCHESTRATOR: &str = "orchestrator";
/// The lane of the commands whose participant is not known.
const PARTICIPANTS: &str = "participants";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Outline<'a> {
    pub(super) orchestrator: &'a str,
    /// In the order of their lanes.
    pub(super) participants: Vec<&'a str>,
    /// In the order in which they run.
    pub(super) steps: Vec<Step<'a>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Step<'a> {
    pub(super) name: &'a str,
    /// `None` if the step is only known from the timeline.
    pub(super) class: Option<Class>,
    pub(super) has_undo: bool,
    /// The orchestrator or a participant.
    pub(super) lane: &'a str,
    /// The same, short enough for a box of the diagram. Empty if it is not known.
    pub(super) service: &'a str,
}

impl<'a> Outline<'a> {
    /// From this program's own definitions. Without steps if it does not have the saga's.
    pub(crate) fn of_order(saga: &SagaView) -> Self {
        let version = saga.definition_version.try_into().unwrap_or_default();
        let steps = StepInfo::of_saga(&saga.kind, version).map(|step| Step {
            name: step.name,
            class: Some(step.class),
            has_undo: step.has_undo(),
            lane: step.service.facts().program,
            service: step.service.facts().name,
        });
        let mut participants = Service::ALL.to_vec();
        participants.retain(|service| *service != Service::Order);
        // The card processor's lane comes last, and should be next to the service that calls it.
        participants.sort_by_key(|service| *service == Service::Payment);
        Self {
            orchestrator: Service::Order.facts().program,
            participants: (participants.iter())
                .map(|service| service.facts().program)
                .collect(),
            steps: steps.collect(),
        }
    }

    /// As the orchestrator describes it. If it does not, the timeline has the steps that have begun.
    pub(crate) fn of(whole: &'a WholeSagaView) -> Self {
        let steps = match &whole.outline {
            Some(outline) => outline.steps.iter().map(Step::described).collect(),
            None => steps_in_timeline(whole),
        };
        let mut participants = Vec::new();
        for step in &steps {
            if step.lane != ORCHESTRATOR && !participants.contains(&step.lane) {
                participants.push(step.lane);
            }
        }
        Self {
            orchestrator: ORCHESTRATOR,
            participants,
            steps,
        }
    }

    /// Whether the saga may have further steps.
    pub(crate) fn is_partial(&self) -> bool {
        self.steps.iter().all(|step| step.class.is_none())
    }

    pub(crate) fn step_names(&self) -> impl Iterator<Item = &'a str> {
        self.steps.iter().map(|step| step.name)
    }

    pub(super) fn step(&self, name: &str) -> Option<&Step<'a>> {
        self.steps.iter().find(|step| step.name == name)
    }
}

impl<'a> Step<'a> {
    fn new(name: &'a str, is_local: bool, participant: &'a str) -> Self {
        let (lane, service) = match participant {
            _ if is_local => (ORCHESTRATOR, "local"),
            "" => (PARTICIPANTS, ""),
            participant => (participant, participant),
        };
        Self {
            name,
            class: None,
            has_undo: false,
            lane,
            service,
        }
    }

    fn described(step: &'a StepView) -> Self {
        let class = match step.class.as_str() {
            "COMPENSATABLE" => Some(Class::Compensatable),
            "PIVOT" => Some(Class::Pivot),
            "RETRIABLE" => Some(Class::Retriable),
            _ => None,
        };
        Self {
            class,
            has_undo: step.has_undo,
            ..Self::new(&step.name, step.is_local, &step.participant)
        }
    }
}

fn steps_in_timeline(whole: &WholeSagaView) -> Vec<Step<'_>> {
    let mut steps = Vec::<Step<'_>>::new();
    for line in &whole.log {
        let (is_local, is_undo) = match line.entry.parse() {
            Ok(Entry::StepStarted) => (false, false),
            Ok(Entry::UndoStarted) => (false, true),
            Ok(Entry::LocalStepDone) => (true, false),
            Ok(Entry::LocalUndoDone) => (true, true),
            _ => continue,
        };
        match steps.iter_mut().find(|step| step.name == line.step) {
            Some(step) => step.has_undo |= is_undo,
            None => steps.push(Step {
                has_undo: is_undo,
                ..Step::new(&line.step, is_local, "")
            }),
        }
    }
    steps
}
