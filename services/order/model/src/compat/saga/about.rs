//! What the service and the tools know about a saga beside its steps: who does each.

use std::{marker::PhantomData, time::Duration};

use tercet_saga::{Failure, Saga, Step};

use crate::Service;

/// A saga whose steps the service and the tools can describe.
pub trait OrderSaga: Saga {
    /// One entry for each of [`Saga::steps`] that is its own.
    const ABOUT: &'static [About] = &[];
    /// The entries of another saga, for the steps that both have.
    const SHARED: &'static [About] = &[];

    /// The steps with their entries.
    fn order_steps() -> Vec<OrderStep<Self>> {
        let described = |step: Step<Self>| {
            let mut entries = Self::ABOUT.iter().chain(Self::SHARED);
            let about = *entries.find(|it| it.step == step.name())?;
            Some(OrderStep { step, about })
        };
        Self::steps().into_iter().filter_map(described).collect()
    }
}

/// A step with what is known about it.
#[derive(Debug)]
pub struct OrderStep<S: Saga> {
    pub(super) step: Step<S>,
    pub(super) about: About,
}

/// Who does a step.
#[derive(Clone, Copy, Debug)]
pub struct About {
    step: &'static str,
    pub(super) service: Service,
    /// The first version of the saga that has the step.
    since: u32,
}

impl About {
    pub(super) const fn new(step: &'static str, service: Service) -> Self {
        Self {
            step,
            service,
            since: 1,
        }
    }

    /// For a step that was added in this version of its saga.
    #[must_use]
    pub const fn since(mut self, version: u32) -> Self {
        self.since = version;
        self
    }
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
        let steps = S::order_steps().into_iter();
        let steps = steps.filter(|it| it.about.since <= Self::VERSION);
        steps.map(|it| it.step.for_version()).collect()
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
