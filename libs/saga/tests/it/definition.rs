//! The rules for a list of steps, a test for each.

use std::time::Duration;

use tercet_saga::{Class, Definition, DefinitionError, Saga, Step, Timing, Verdict};

use crate::trip::Trip;

macro_rules! saga {
    ($name:ident, $version:literal, [$($step:expr),* $(,)?]) => {
        struct $name;
        impl Saga for $name {
            const NAME: &'static str = "example";
            const VERSION: u32 = $version;
            type Data = ();
            type Command = &'static str;
            type Local = &'static str;
            type Reply = Verdict;
            fn steps() -> Vec<Step<Self>> { vec![$($step),*] }
        }
    };
}

/// These steps are refused with this error and its text.
macro_rules! refused {
    ([$($step:expr),* $(,)?], $error:expr, $text:literal) => {{
        saga!(Example, 1, [$($step),*]);
        let error = Definition::<Example>::build(Timing::default()).unwrap_err();
        assert_eq!(error, $error);
        assert_eq!(error.to_string(), $text);
    }};
}

/// These waits are refused for a trip with this error and its text.
fn refused_waits(timing: Timing, expected: &DefinitionError, text: &str) {
    let error = Definition::<Trip>::build(timing).unwrap_err();
    assert_eq!(error, *expected);
    assert_eq!(error.to_string(), text);
}

#[test]
fn second_pivot_is_refused() {
    refused!(
        [Step::pivot("a", |()| "a"), Step::pivot("b", |()| "b")],
        DefinitionError::TwoPivots {
            first: "a",
            second: "b"
        },
        "step b: a second pivot; the first is a"
    );
}

#[test]
fn retriable_step_before_the_pivot_is_refused() {
    refused!(
        [Step::retriable("a", |()| "a"), Step::pivot("b", |()| "b")],
        DefinitionError::RetriableBeforePivot {
            step: "a",
            pivot: "b"
        },
        "step a: retriable, but is before the pivot b"
    );
}

#[test]
fn compensatable_step_after_the_pivot_is_refused() {
    refused!(
        [
            Step::pivot("a", |()| "a"),
            Step::compensatable("b", |()| "b").nothing_to_undo()
        ],
        DefinitionError::CompensatableTooLate {
            step: "b",
            boundary: "a"
        },
        "step b: compensatable, but is after a, where nothing is undone"
    );
}

#[test]
fn compensatable_step_after_a_retriable_one_is_refused() {
    refused!(
        [
            Step::retriable_local("a", |()| "a"),
            Step::compensatable("b", |()| "b").nothing_to_undo()
        ],
        DefinitionError::CompensatableTooLate {
            step: "b",
            boundary: "a"
        },
        "step b: compensatable, but is after a, where nothing is undone"
    );
}

#[test]
fn compensatable_step_without_an_undo_is_refused() {
    refused!(
        [Step::compensatable("a", |()| "a")],
        DefinitionError::NoUndo { step: "a" },
        "step a: compensatable, but no undo is given; say .undo(..) or .nothing_to_undo()"
    );
}

/// Found by the [simulation](crate::simulation): the saga compensated while the command was in flight.
#[test]
fn command_with_a_local_undo_is_refused() {
    refused!(
        [Step::compensatable("a", |()| "a").undo_local(|()| "b")],
        DefinitionError::UndoneElsewhere { step: "a" },
        "step a: done by a command, so it must be undone by one, not locally"
    );
}

#[test]
fn undo_of_the_pivot_or_a_later_step_is_refused() {
    refused!(
        [Step::pivot("a", |()| "a").undo(|()| "b")],
        DefinitionError::UndoTooLate { step: "a" },
        "step a: has an undo, but is the pivot or after it"
    );
    refused!(
        [Step::retriable("a", |()| "a").nothing_to_undo()],
        DefinitionError::UndoTooLate { step: "a" },
        "step a: has an undo, but is the pivot or after it"
    );
}

#[test]
fn duplicate_step_name_is_refused() {
    refused!(
        [Step::pivot("a", |()| "a"), Step::retriable("a", |()| "a")],
        DefinitionError::NameTwice { step: "a" },
        "step a: the name is used twice"
    );
}

/// A command id is `{saga}:{step}:{direction}`.
#[test]
fn name_that_is_not_kebab_case_is_refused() {
    refused!(
        [Step::pivot("a:b", |()| "a")],
        DefinitionError::BadName { name: "a:b" },
        "\"a:b\": names must be kebab-case and at most 63 characters"
    );
    refused!(
        [Step::pivot("", |()| "a")],
        DefinitionError::BadName { name: "" },
        "\"\": names must be kebab-case and at most 63 characters"
    );
}

#[test]
fn saga_without_steps_is_refused() {
    refused!(
        [],
        DefinitionError::NoSteps { saga: "example" },
        "saga example: there must be at least one step"
    );
}

#[test]
fn version_zero_is_refused() {
    saga!(Zero, 0, [Step::pivot("a", |()| "a")]);
    let error = Definition::<Zero>::build(Timing::default()).unwrap_err();
    assert_eq!(error, DefinitionError::VersionZero { saga: "example" });
    assert_eq!(
        error.to_string(),
        "saga example: the version must be 1 or more"
    );
}

#[test]
fn budget_for_an_unknown_step_is_refused() {
    let step = "no-such-step".to_owned();
    refused_waits(
        Timing::default().budget(&step, Duration::from_secs(1)),
        &DefinitionError::BudgetForNoStep { step },
        "a budget is set for \"no-such-step\", which is no step of this saga",
    );
}

#[test]
fn zero_budget_is_refused() {
    let step = "book-hotel";
    refused_waits(
        Timing::default().budget(step, Duration::ZERO),
        &DefinitionError::ZeroBudget { step },
        "step book-hotel: the budget must be more than zero",
    );
    refused!(
        [Step::pivot("a", |()| "a").budget(Duration::ZERO)],
        DefinitionError::ZeroBudget { step: "a" },
        "step a: the budget must be more than zero"
    );
}

#[test]
fn zero_wait_is_refused() {
    let zero = Duration::ZERO;
    let timing = Timing::default;
    for (setting, timing) in [
        (
            "first_try",
            Timing {
                first_try: zero,
                ..timing()
            },
        ),
        (
            "cap_before_pivot",
            Timing {
                cap_before_pivot: zero,
                ..timing()
            },
        ),
        (
            "cap_elsewhere",
            Timing {
                cap_elsewhere: zero,
                ..timing()
            },
        ),
        (
            "cap_cannot_connect",
            Timing {
                cap_cannot_connect: zero,
                ..timing()
            },
        ),
        (
            "ask_first",
            Timing {
                ask_first: zero,
                ..timing()
            },
        ),
        (
            "ask_cap",
            Timing {
                ask_cap: zero,
                ..timing()
            },
        ),
        (
            "budget_default",
            Timing {
                budget_default: Some(zero),
                ..timing()
            },
        ),
        (
            "before_pivot",
            Timing {
                before_pivot: Some(zero),
                ..timing()
            },
        ),
        (
            "attempts_max",
            Timing {
                attempts_max: Some(0),
                ..timing()
            },
        ),
    ] {
        let text = format!("timing: {setting} must be more than zero");
        refused_waits(timing, &DefinitionError::ZeroWait { setting }, &text);
    }
}

#[test]
fn hash_depends_only_on_names_classes_and_order() {
    macro_rules! hash {
        ([$($step:expr),* $(,)?]) => {{
            saga!(Example, 1, [$($step),*]);
            Definition::<Example>::build(Timing::default()).unwrap().id().hash
        }};
    }
    let base = hash!([
        Step::retriable("a", |()| "a"),
        Step::retriable("b", |()| "b")
    ]);
    let same = hash!([
        Step::retriable("a", |()| "other").budget(Duration::from_secs(1)),
        Step::retriable("b", |()| "b"),
    ]);
    assert_eq!(base, same);
    assert_ne!(
        base,
        hash!([
            Step::retriable("b", |()| "b"),
            Step::retriable("a", |()| "a")
        ])
    );
    assert_ne!(
        base,
        hash!([
            Step::retriable("a", |()| "a"),
            Step::retriable("c", |()| "c")
        ])
    );
    assert_ne!(
        base,
        hash!([Step::pivot("a", |()| "a"), Step::retriable("b", |()| "b")])
    );
}

#[test]
fn outline_lists_steps_with_their_classes() {
    let definition = Definition::<Trip>::build(Timing::default()).unwrap();
    let outline: Vec<_> = definition.outline().collect();
    assert_eq!(outline.len(), 7);
    assert_eq!(outline[4], ("buy-ticket", Class::Pivot));
    assert_eq!(definition.id().version, 1);
}
