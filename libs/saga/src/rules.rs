//! The rules for a list of steps, and the hash that identifies it.

use std::{fmt::Write as _, time::Duration};

use sha2::{Digest, Sha256};

use crate::{
    error::DefinitionError,
    rule_set::Rules,
    step::{Action, Class, Otherwise, Reply as _, Saga, Step, Undo, WaitLimit},
};

/// In the id of a command that replaces a refused one, this text stands between the step and a number. No step's name
/// has two hyphens in a row, so the id is never that of another step.
pub const RETRY_INFIX: &str = "--retry-";
/// Participants reject a longer step.
pub(crate) const NAME_LEN_MAX: usize = 63;
/// It leaves room for a retry's number of five digits.
const RETRIED_NAME_LEN_MAX: usize = NAME_LEN_MAX - RETRY_INFIX.len() - 5;

/// Names are kebab-case and unique, there is a step, and versions count from 1.
pub(crate) fn names<S: Saga>(
    kind: &'static str,
    version: u32,
    steps: &[Step<S>],
) -> Result<(), DefinitionError> {
    if version == 0 {
        return Err(DefinitionError::VersionZero { saga: kind });
    }
    if steps.is_empty() {
        return Err(DefinitionError::NoSteps { saga: kind });
    }
    let names = std::iter::once(kind).chain(steps.iter().map(|step| step.name));
    if let Some(name) = names.into_iter().find(|name| !is_kebab_case(name)) {
        return Err(DefinitionError::BadName { name });
    }
    for (at, step) in steps.iter().enumerate() {
        if steps
            .iter()
            .take(at)
            .any(|earlier| earlier.name == step.name)
        {
            return Err(DefinitionError::NameTwice { step: step.name });
        }
    }
    Ok(())
}

/// Names become parts of command ids (`{saga}:{step}:{direction}`), so they must not contain a colon.
fn is_kebab_case(name: &str) -> bool {
    let word = |w: &str| {
        !w.is_empty()
            && w.bytes()
                .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit())
    };
    name.len() <= NAME_LEN_MAX && name.split('-').all(word)
}

/// A delay may stand anywhere, and takes its class from the steps before it.
pub(crate) fn place_delays<S: Saga>(steps: &mut [Step<S>]) {
    let from_pivot = steps
        .iter_mut()
        .skip_while(|step| step.class == Class::Compensatable);
    for delay in from_pivot.filter(|step| step.is_delay()) {
        delay.class = Class::Retriable;
        delay.undo.take_if(|undo| matches!(undo, Undo::Nothing));
    }
}

/// Compensatable steps, then at most one pivot, then retriable steps.
pub(crate) fn order<S: Saga>(steps: &[Step<S>]) -> Result<(), DefinitionError> {
    let mut pivot = None;
    let mut retriable = None;
    for step in steps {
        match (step.class, pivot, retriable) {
            (Class::Pivot, Some(first), _) => {
                return Err(DefinitionError::TwoPivots {
                    first,
                    second: step.name,
                });
            }
            (Class::Pivot, None, Some(early)) => {
                return Err(DefinitionError::RetriableBeforePivot {
                    step: early,
                    pivot: step.name,
                });
            }
            (Class::Compensatable, Some(boundary), _)
            | (Class::Compensatable, None, Some(boundary)) => {
                return Err(DefinitionError::CompensatableTooLate {
                    step: step.name,
                    boundary,
                });
            }
            (Class::Pivot, None, None) => pivot = Some(step.name),
            (Class::Retriable, ..) => retriable = retriable.or(Some(step.name)),
            (Class::Compensatable, None, None) => {}
        }
    }
    Ok(())
}

/// Every compensatable step says how it is undone, where it was done, and no other has an undo.
pub(crate) fn undos<S: Saga>(steps: &[Step<S>]) -> Result<(), DefinitionError> {
    for step in steps {
        match (step.class, &step.undo) {
            (Class::Compensatable, None) => {
                return Err(DefinitionError::NoUndo { step: step.name });
            }
            (Class::Pivot | Class::Retriable, Some(_)) => {
                return Err(DefinitionError::UndoTooLate { step: step.name });
            }
            _ => {}
        }
        if step.otherwise == Some(Otherwise::Undo) && step.class != Class::Compensatable {
            return Err(DefinitionError::WaitUndoesTooLate { step: step.name });
        }
        if step.wait_needs_undo && step.has_wait_limit() && !step.has_undo() {
            return Err(DefinitionError::WaitWithoutUndo { step: step.name });
        }
        // A saga may compensate while the command is in flight. If it were undone only here, the command
        // would arrive later and never be undone.
        if let (Action::Command(_), Some(Undo::By(Action::Local(_)))) = (&step.forward, &step.undo)
        {
            return Err(DefinitionError::UndoneElsewhere { step: step.name });
        }
    }
    Ok(())
}

/// Only a participant can report that a step waits.
pub(crate) fn waits<S: Saga>(steps: &[Step<S>]) -> Result<(), DefinitionError> {
    let cannot_wait = |step: &&Step<S>| {
        let is_allowed = step.is_command()
            && (step.class == Class::Compensatable || S::Reply::RULES == Rules::SDK);
        let is_zero = matches!(step.wait_max, Some(WaitLimit::Fixed(Duration::ZERO)));
        is_zero || (step.wait_max.is_some() && !is_allowed)
    };
    if let Some(step) = steps.iter().find(cannot_wait) {
        return Err(DefinitionError::CannotWait { step: step.name });
    }
    let can_be_retried = |it: &&Step<S>| it.has_wait_limit() && it.class != Class::Compensatable;
    let mut names = steps.iter().filter(can_be_retried).map(Step::name);
    match names.find(|it| it.len() > RETRIED_NAME_LEN_MAX) {
        Some(step) => Err(DefinitionError::WaitWithLongName { step }),
        None => Ok(()),
    }
}

/// A saga can pass its delays before its deadline. A wait may be decided at once, and conditions may exclude each other.
pub(crate) fn deadline<S: Saga>(steps: &[Step<S>]) -> Result<(), DefinitionError> {
    let is_delay =
        |step: &&Step<S>| step.class == Class::Compensatable && step.is_delay() && !step.is_wait();
    let mut passed = Duration::ZERO;
    for step in steps.iter().filter(is_delay) {
        let end = passed.saturating_add(step.fixed_limit().unwrap_or_default());
        if S::DEADLINE.is_some_and(|deadline| deadline <= end) {
            return Err(DefinitionError::DelayOutlastsDeadline { step: step.name });
        }
        if !step.is_conditional() {
            passed = end;
        }
    }
    Ok(())
}

/// Changes whenever other steps than those that a running saga started with would continue it.
pub(crate) fn hash<S: Saga>(steps: &[Step<S>]) -> String {
    let mut digest = Sha256::new();
    for step in steps {
        let forward = kind(&step.forward);
        let undo = match &step.undo {
            None => "-",
            Some(Undo::Nothing) => "nothing",
            Some(Undo::By(action)) => kind(action),
        };
        digest.update(format!("{}|{:?}|{forward}|{undo}\n", step.name, step.class));
        if step.is_conditional() {
            digest.update("conditional\n");
        }
        if let Some(otherwise) = step.otherwise {
            digest.update(format!("otherwise {otherwise:?}\n"));
        }
    }
    let digest = digest.finalize();
    let mut hash = String::with_capacity(32);
    for byte in digest.iter().take(16) {
        let _ = write!(hash, "{byte:02x}");
    }
    hash
}

fn kind<S: Saga>(action: &Action<S>) -> &'static str {
    match action {
        Action::Command(_) => "command",
        Action::Local(_) => "local",
        Action::Delay(_) => "delay",
    }
}
