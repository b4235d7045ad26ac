//! The steps of one saga, and what an operator may do with it.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tercet_saga::{Class, Definition, EndState, Instance, Saga, Step};

use crate::participants::Participants;

/// A saga's steps and what an operator may do with it, as [`Engine::outline`](crate::Engine::outline) returns them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outline {
    /// The saga's steps, in their order.
    pub steps: Vec<StepOutline>,
    /// Whether the saga can be compensated: it goes forward, and has not reached its pivot.
    pub can_compensate: bool,
    /// Whether the saga's step can be skipped: it is stuck after its pivot, or at an undo.
    pub can_skip: bool,
    /// The steps whose commands are left out if the saga is closed as done, beginning with the present one.
    pub not_run_if_done: Vec<&'static str>,
    /// The steps whose undos are left out if the saga is closed as undone.
    pub not_run_if_undone: Vec<&'static str>,
}

/// One step of an [`Outline`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StepOutline {
    /// The step's name, as the timeline has it.
    pub name: &'static str,
    /// The step's position relative to the pivot.
    pub class: Class,
    /// Whether the step sends no command: it runs in the saga's own database, or is a delay.
    pub is_local: bool,
    /// Whether a command or a local step undoes this step.
    pub has_undo: bool,
    /// The participant that gets the step's command, if [`Participants::participant_of`] names one.
    pub participant: Option<&'static str>,
}

impl Outline {
    pub(crate) fn new<S: Saga>(
        definition: &Definition<S>,
        participants: &impl Participants<S>,
        saga: &Instance<S::Data>,
    ) -> Self {
        let outline = |step: &Step<S>| StepOutline {
            name: step.name(),
            class: step.class(),
            is_local: step.is_local() || step.is_delay(),
            has_undo: step.has_undo(),
            participant: participant_of(step, participants, saga),
        };
        Self {
            steps: definition.steps().iter().map(outline).collect(),
            can_compensate: definition.can_compensate(saga),
            can_skip: definition.can_skip(saga),
            not_run_if_done: definition.left_out(saga, EndState::Done),
            not_run_if_undone: definition.left_out(saga, EndState::Undone),
        }
    }
}

pub(crate) fn participant_of<S: Saga>(
    step: &Step<S>,
    participants: &impl Participants<S>,
    saga: &Instance<S::Data>,
) -> Option<&'static str> {
    // A later step may unwrap what the saga has yet to learn. Its participant is unknown then.
    let command = catch_unwind(AssertUnwindSafe(|| {
        (step.name() == saga.step || step.applies_to(saga.current()))
            .then(|| step.command(saga.current()))?
    }));
    participants.participant_of(&command.ok()??)
}
