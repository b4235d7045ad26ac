//! What the pictures need of a saga's definition: its steps, and who does them.

use tercet_client::{service::Service, view::SagaView};
use tercet_order_model::saga::{Class, StepInfo};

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
    pub(super) class: Class,
    pub(super) has_undo: bool,
    /// The orchestrator or a participant.
    pub(super) lane: &'a str,
    /// The same, short enough for a box of the diagram.
    pub(super) service: &'a str,
}

impl<'a> Outline<'a> {
    /// From this program's own definitions. Without steps if it does not have the saga's.
    pub(crate) fn of_order(saga: &SagaView) -> Self {
        let version = saga.definition_version.try_into().unwrap_or_default();
        let steps = StepInfo::of_saga(&saga.kind, version).map(|step| Step {
            name: step.name,
            class: step.class,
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

    pub(super) fn step(&self, name: &str) -> Option<&Step<'a>> {
        self.steps.iter().find(|step| step.name == name)
    }
}
