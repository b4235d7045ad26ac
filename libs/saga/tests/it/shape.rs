//! Sagas with random steps.

use std::{cell::RefCell, time::Duration};

use serde::{Deserialize, Serialize};
use tercet_saga::{Definition, Failure, Notice, Saga, Step, Timing, Verdict};

/// Neither is a sum of the waits, so that a timer that ignores one of them is noticed.
pub(crate) const STEP_BUDGET: Duration = Duration::from_secs(100);
pub(crate) const BEFORE_PIVOT: Duration = Duration::from_secs(170);

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum StepKind {
    Compensatable { local: bool, undo: Undo },
    Pivot,
    Retriable { local: bool },
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Undo {
    Command,
    Local,
    Nothing,
}

impl StepKind {
    pub(crate) fn is_compensatable(self) -> bool {
        matches!(self, Self::Compensatable { .. })
    }

    pub(crate) fn undo(self) -> Undo {
        match self {
            Self::Compensatable { undo, .. } => undo,
            Self::Pivot | Self::Retriable { .. } => Undo::Nothing,
        }
    }
}

/// The steps that `bits` encode: up to three before the pivot, a pivot or none, up to two after it.
pub(crate) fn shape(mut bits: u32) -> Vec<StepKind> {
    let mut draw = |sides: u32| {
        let drawn = bits % sides;
        bits /= sides;
        drawn
    };
    let (before, pivot, after) = (draw(4), draw(2) == 0, draw(3));
    let mut steps = Vec::new();
    for _ in 0..before {
        let undo = [Undo::Command, Undo::Local, Undo::Nothing][draw(3) as usize];
        let local = undo == Undo::Local || draw(3) == 2;
        steps.push(StepKind::Compensatable { local, undo });
    }
    if pivot || before + after == 0 {
        steps.push(StepKind::Pivot);
    }
    for _ in 0..after {
        steps.push(StepKind::Retriable {
            local: draw(2) == 1,
        });
    }
    steps
}

thread_local! {
    static SHAPE: RefCell<Vec<StepKind>> = const { RefCell::new(Vec::new()) };
}

/// A saga whose steps are those given to [`RandomSaga::definition`].
pub(crate) struct RandomSaga;

/// Data that a reply added. No undo may ever see it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Data {
    learned: u32,
}

/// The operation of a command or local step. Steps are named by their index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Operation {
    Do(usize),
    Undo(usize),
    /// [`Saga::compensated`]
    Compensated,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Reply {
    Done,
    Refused,
    Waiting,
    Stuck,
}

type Forward = fn(&Data) -> Operation;

/// Steps are plain functions and cannot capture their index; these contain it.
const STEPS: [(&str, Forward, Forward); 6] = [
    ("one", |_| Operation::Do(0), |data| undo(data, 0)),
    ("two", |_| Operation::Do(1), |data| undo(data, 1)),
    ("three", |_| Operation::Do(2), |data| undo(data, 2)),
    ("four", |_| Operation::Do(3), |data| undo(data, 3)),
    ("five", |_| Operation::Do(4), |data| undo(data, 4)),
    ("six", |_| Operation::Do(5), |data| undo(data, 5)),
];

fn undo(data: &Data, step: usize) -> Operation {
    assert_eq!(
        data.learned, 0,
        "an undo sees the data as it was at the start"
    );
    Operation::Undo(step)
}

impl RandomSaga {
    pub(crate) fn definition(steps: &[StepKind]) -> Definition<Self> {
        SHAPE.set(steps.to_vec());
        let timing = Timing {
            budget_default: Some(STEP_BUDGET),
            before_pivot: Some(BEFORE_PIVOT),
            ..Timing::default()
        };
        Definition::build(timing).unwrap()
    }

    /// The index of the step of this name.
    pub(crate) fn index(name: &str) -> usize {
        STEPS.iter().position(|(step, ..)| *step == name).unwrap()
    }
}

impl Saga for RandomSaga {
    const NAME: &'static str = "random";
    const VERSION: u32 = 1;
    type Data = Data;
    type Command = Operation;
    type Local = Operation;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        SHAPE.with_borrow(|steps| steps.iter().zip(STEPS).map(step).collect())
    }

    fn learn_from(_: &str, data: &mut Data, _: &Reply) {
        data.learned += 1;
    }

    fn compensated(_: &Data, _: &Failure) -> Option<Operation> {
        Some(Operation::Compensated)
    }
}

impl tercet_saga::Reply for Reply {
    fn verdict(&self) -> Verdict {
        match self {
            Self::Done => Verdict::Succeeded,
            Self::Refused => Verdict::refused("REFUSED", "refused"),
            Self::Waiting => Verdict::Info(Notice::Waiting("SLOW".to_owned())),
            Self::Stuck => Verdict::Info(Notice::Stuck("OPERATOR_NEEDED".to_owned())),
        }
    }
}

fn step(
    (kind, (name, forward, backward)): (&StepKind, (&'static str, Forward, Forward)),
) -> Step<RandomSaga> {
    let (step, undo) = match *kind {
        StepKind::Pivot => return Step::pivot(name, forward),
        StepKind::Retriable { local: false } => return Step::retriable(name, forward),
        StepKind::Retriable { local: true } => return Step::retriable_local(name, forward),
        StepKind::Compensatable { local: false, undo } => {
            (Step::compensatable(name, forward), undo)
        }
        StepKind::Compensatable { local: true, undo } => {
            (Step::compensatable_local(name, forward), undo)
        }
    };
    match undo {
        Undo::Command => step.undo(backward),
        Undo::Local => step.undo_local(backward),
        Undo::Nothing => step.nothing_to_undo(),
    }
}
