//! The steps of all sagas, and their lookup by the name that a saga's row stores.

use std::sync::LazyLock;

use tercet_saga::{Class, Direction};

use super::{
    about::{OrderSaga, Wording},
    cancel_order::CancelOrder,
    place_order::PlaceOrder,
    place_with_hold::PlaceWithHold,
    return_lines::ReturnLines,
    variants::{CancelFree, PlaceFree, PlaceWithReference, ReturnFree},
};
use crate::Service;

/// A step of any saga.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
    infos::<PlaceOrder>()
        .chain(infos::<CancelOrder>())
        .chain(infos::<PlaceWithHold>())
        .chain(infos::<PlaceWithReference>())
        .chain(infos::<PlaceFree>())
        .chain(infos::<CancelFree>())
        .chain(infos::<ReturnLines>())
        .chain(infos::<ReturnFree>())
        .collect()
});

fn infos<S: OrderSaga>() -> impl Iterator<Item = StepInfo> {
    S::order_steps().into_iter().map(|it| StepInfo {
        name: it.step.name(),
        saga: S::NAME,
        class: it.step.class(),
        service: it.about.service,
        since: it.about.since,
        forward: it.about.forward,
        backward: it.about.backward,
    })
}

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
            .filter(move |it| it.saga == kind && it.since <= version)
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
    let mut kinds: Vec<_> = STEPS.iter().map(|step| step.saga).collect();
    kinds.dedup();
    kinds
}

/// Whether sagas of this kind place an order. Queries and alerts match the same prefix.
pub fn is_placing(kind: &str) -> bool {
    kind.starts_with("place-")
}

/// Whether sagas of this kind take a part of an order back. They leave it CONFIRMED.
pub fn is_returning(kind: &str) -> bool {
    kind.starts_with("return-")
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
pub(super) mod tests;
