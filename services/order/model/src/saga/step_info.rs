//! The steps of all sagas, and their lookup by the name that a saga's row stores.

use std::sync::LazyLock;

use tercet_saga::{Class, Direction, NO_ACK, TIME_IS_UP};

use super::{
    kind::{KINDS, Price},
    steps::Wording,
};
use crate::Service;

/// A step of any saga.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StepInfo {
    pub name: &'static str,
    /// The kind of its saga.
    pub saga: &'static str,
    pub class: Class,
    /// The service that does it: a participant, or the order service for a local step.
    pub service: Service,
    since: u32,
    forward: Wording,
    backward: Option<Wording>,
}

static STEPS: LazyLock<Vec<StepInfo>> = LazyLock::new(|| {
    let mut steps = Vec::new();
    for (kind, rows, price) in KINDS {
        let taken = rows
            .iter()
            .filter(|row| price == Price::Paid || row.service != Service::Payment);
        steps.extend(taken.map(|row| StepInfo {
            name: row.name,
            saga: kind,
            class: row.class,
            service: row.service,
            since: row.since,
            forward: row.forward,
            backward: row.backward,
        }));
    }
    steps
});

impl StepInfo {
    /// The steps of all sagas, those of each in the order in which they run.
    pub fn all() -> &'static [Self] {
        &STEPS
    }

    /// `None` if only another version of the program has this step. Of the sagas that share a step, it names the first.
    pub fn find(name: &str) -> Option<&'static Self> {
        STEPS.iter().find(|step| step.name == name)
    }

    /// The steps of one version of a saga, in the order in which they run.
    pub fn of_saga(kind: &str, version: u32) -> impl Iterator<Item = &'static Self> {
        STEPS
            .iter()
            .filter(move |step| step.saga == kind && step.since <= version)
    }

    pub fn has_undo(&self) -> bool {
        self.backward.is_some()
    }

    /// Whether a saga that is at this step can still be compensated.
    pub fn is_before_pivot(&self) -> bool {
        self.class == Class::Compensatable
    }

    pub fn wording(&self, direction: Direction) -> Wording {
        match direction {
            Direction::Forward => self.forward,
            Direction::Backward => self.backward.unwrap_or(self.forward),
        }
    }
}

/// The kinds of sagas, for example `place-order`.
pub fn kinds() -> Vec<&'static str> {
    KINDS.iter().map(|(kind, ..)| *kind).collect()
}

/// Whether sagas of this kind place an order. Queries and alerts match the same prefix.
pub fn is_placing(kind: &str) -> bool {
    kind.starts_with("place-")
}

/// Whether sagas of this kind take a part of an order back. They leave it CONFIRMED.
pub fn is_returning(kind: &str) -> bool {
    kind.starts_with("return-")
}

/// Whether a saga that is stuck for this reason lacks only an answer. An order's saga cannot be closed then: nobody
/// knows whether its money or stock will move, and it continues when the answer comes.
pub fn awaits_answer(stuck_reason: &str) -> bool {
    matches!(stuck_reason, NO_ACK | TIME_IS_UP)
}

/// [`Wording::stage`], also for an unknown step.
pub fn stage(step: &str, direction: Direction) -> String {
    match (StepInfo::find(step), direction) {
        (Some(step), _) => step.wording(direction).stage.to_owned(),
        (None, Direction::Forward) => format!("{step} is running"),
        (None, Direction::Backward) => format!("{step} is being undone"),
    }
}

/// [`Wording::awaited`], also for an unknown step.
pub fn awaited(step: &str, direction: Direction) -> String {
    match (StepInfo::find(step), direction) {
        (Some(step), _) => step.wording(direction).awaited.to_owned(),
        (None, Direction::Forward) => format!("its step {step}"),
        (None, Direction::Backward) => format!("its step {step} to be undone"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::saga::steps::CHARGE_PAYMENT;

    #[test]
    fn wording_follows_the_direction_also_for_an_unknown_step() {
        use Direction::{Backward, Forward};
        assert_eq!(awaited(CHARGE_PAYMENT, Forward), "its payment");
        assert_eq!(awaited(CHARGE_PAYMENT, Backward), "its refund");
        assert_eq!(awaited("later", Backward), "its step later to be undone");
        assert_eq!(stage("later", Backward), "later is being undone");
    }

    /// The stage of an order is derived from the step alone.
    #[test]
    fn step_means_the_same_in_every_saga() {
        let meaning = |step: &StepInfo| (step.class, step.service, step.forward, step.backward);
        for step in StepInfo::all() {
            let first = StepInfo::find(step.name).unwrap();
            assert_eq!(meaning(step), meaning(first), "{}", step.name);
        }
    }
}
