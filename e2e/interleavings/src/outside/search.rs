//! The breadth-first search, by stateright. This model is small enough for whole worlds as states.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    sync::atomic::{AtomicBool, Ordering},
};

use stateright::{Checker as _, HasDiscoveries, Model, Property};

use super::{Orchestrator, Participant, Setup, Step, World};
use crate::{
    search::{Found, PROPERTY},
    world::Kind,
};

struct OneSaga {
    start: World,
    has_failed: AtomicBool,
}

pub(crate) fn run(setup: Setup, faults_left: u8) -> anyhow::Result<Found> {
    let (orchestrator, command) = Orchestrator::start()?;
    let model = OneSaga {
        start: World {
            setup,
            orchestrator,
            participant: Participant::default(),
            third_party: BTreeMap::new(),
            network: command.into_iter().collect(),
            faults_left,
            waits: 0,
            error: None,
        },
        has_failed: AtomicBool::new(false),
    };
    let checker = model.checker().finish_when(HasDiscoveries::AnyFailures);
    let checker = checker.spawn_bfs().join();
    let path = checker.discovery(PROPERTY);
    Ok(Found {
        states: checker.unique_state_count(),
        trace: path.map(|path| describe(&path.into_vec())),
    })
}

impl Model for OneSaga {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        vec![self.start.clone()]
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        steps.extend(world.steps());
    }

    fn next_state(&self, _: &World, step: Step) -> Option<World> {
        Some(step.to)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        // Stateright keeps the last failure that it sees before it stops.
        vec![Property::<Self>::always(PROPERTY, |model, world| {
            world.broken_rule().is_none() || model.has_failed.swap(true, Ordering::Relaxed)
        })]
    }
}

fn describe(path: &[(World, Option<Step>)]) -> String {
    let mut text = String::new();
    for (number, (before, step)) in (1..).zip(path) {
        let Some(step) = step else {
            return text + "broken rule: " + before.broken_rule().unwrap_or_default();
        };
        let is_fault = step.kind == Kind::Fault;
        let fault = if is_fault { "FAULT: " } else { "" };
        let _ = write!(text, "{number:>3}. {fault}{}", step.text);
        for message in step.to.network.difference(&before.network) {
            let _ = write!(text, "; {message} is sent");
        }
        let status = step.to.orchestrator.status();
        if status != before.orchestrator.status() {
            let _ = write!(text, "; the saga is {status}");
        }
        text.push('\n');
    }
    text
}
