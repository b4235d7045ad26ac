//! Steps with their service and wording, and their lookup by the name that a saga's row stores.

use std::{marker::PhantomData, sync::LazyLock, time::Duration};

use tercet_saga::{Class, Direction, Failure, Saga, Step};

use super::{cancel_order::CancelOrder, place_order::PlaceOrder};
use crate::Service;

/// A saga whose steps the service and the tools can describe.
pub trait OrderSaga: Saga {
    /// The steps, in the order in which they run.
    fn order_steps() -> Vec<OrderStep<Self>>;
}

/// A step as its saga's definition states it.
#[derive(Debug)]
pub struct OrderStep<S: Saga> {
    pub(super) step: Step<S>,
    /// The first version of the saga that has the step.
    pub(super) since: u32,
    pub(super) service: Service,
    pub(super) forward: Wording,
    /// For a step that has an undo.
    pub(super) backward: Option<Wording>,
}

/// How people read that a step, or its undo, is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Wording {
    /// The `stage` of the order: "stock is being reserved".
    pub stage: &'static str,
    /// Follows "the order waits for": "its stock to be reserved".
    pub awaited: &'static str,
}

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
        .collect()
});

fn infos<S: OrderSaga>() -> impl Iterator<Item = StepInfo> {
    S::order_steps().into_iter().map(|it| StepInfo {
        name: it.step.name(),
        saga: S::NAME,
        class: it.step.class(),
        service: it.service,
        since: it.since,
        forward: it.forward,
        backward: it.backward,
    })
}

impl StepInfo {
    /// The steps of all sagas, those of each in the order in which they run.
    pub fn all() -> &'static [Self] {
        &STEPS
    }

    /// `None` if only another version of the program has this step.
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

/// The steps that `version` of the saga has, for the engine.
pub(super) fn of_version<S: OrderSaga>(version: u32) -> Vec<Step<S>> {
    let steps = S::order_steps().into_iter();
    let steps = steps.filter(|it| it.since <= version);
    steps.map(|it| it.step).collect()
}

/// The version before `S`: it lacks the steps that `S` added. The service runs it beside `S`, so that the sagas that
/// were started before a deployment finish.
#[derive(Debug)]
pub struct Previous<S>(PhantomData<S>);

impl<S: OrderSaga> Previous<S> {
    /// A saga's first version has none before it.
    pub const EXISTS: bool = S::VERSION > 1;
}

impl<S: OrderSaga> Saga for Previous<S> {
    const NAME: &'static str = S::NAME;
    const VERSION: u32 = S::VERSION - 1;
    const LONG_WAITS: &'static [&'static str] = S::LONG_WAITS;
    type Data = S::Data;
    type Command = S::Command;
    type Local = S::Local;
    type Reply = S::Reply;

    fn steps() -> Vec<Step<Self>> {
        let steps = of_version::<S>(Self::VERSION).into_iter();
        steps.map(Step::for_version).collect()
    }

    fn learn(data: &mut S::Data, reply: &S::Reply) {
        S::learn(data, reply);
    }

    fn compensated(data: &S::Data, failure: &Failure) -> Option<S::Local> {
        S::compensated(data, failure)
    }

    fn budget_before_pivot() -> Duration {
        S::budget_before_pivot()
    }
}

#[cfg(test)]
pub(super) mod tests;
