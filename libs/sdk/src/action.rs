//! A handler's declaration, with which the compiler checks its step, its undo, its registration and its result.

use std::{
    any::type_name,
    collections::BTreeMap,
    fmt,
    marker::PhantomData,
    sync::{Arc, Mutex, PoisonError},
};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use tercet_saga::{Class, Failure, Saga, Step, StepRef};

use crate::{
    command::{Command, Reply, Results},
    error::Result,
};

/// Declares a handler with the argument `A` and the result `R`, so that the compiler checks both. Make the declaration
/// a constant, in a module or a crate that both the saga and the participant use.
#[non_exhaustive]
pub struct Action<A, R = ()> {
    pub(crate) participant: &'static str,
    pub(crate) name: &'static str,
    pub(crate) step: &'static str,
    types: PhantomData<fn(A) -> R>,
}

/// Declares an undo with a name and an argument `A` of its own. `R` is its [`Action`]'s result. An action that is
/// [`undoable`](Planned::undoable) needs no such declaration.
#[non_exhaustive]
pub struct Undo<A, R = ()>(pub(crate) Action<A, R>);

/// An action stands for its own undo, which has the action's argument and the name `undo-{name}`.
impl<A, R> From<Action<A, R>> for Undo<A, R> {
    fn from(action: Action<A, R>) -> Self {
        action.undo(undo_name(action.name))
    }
}

/// Handlers have static names, so each undo's name is made once and never freed.
fn undo_name(name: &'static str) -> &'static str {
    static NAMES: Mutex<BTreeMap<&str, &str>> = Mutex::new(BTreeMap::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    names
        .entry(name)
        .or_insert_with(|| format!("undo-{name}").leak())
}

impl<A, R> Action<A, R> {
    /// Declares the handler `name` of `participant`. The name is kebab-case, and is also the default name of the step.
    pub const fn new(participant: &'static str, name: &'static str) -> Self {
        Self {
            participant,
            name,
            step: name,
            types: PhantomData,
        }
    }

    /// Returns the same action under another step name, for example for a saga that calls the handler twice.
    #[must_use]
    pub const fn as_step(self, step: &'static str) -> Self {
        Self { step, ..self }
    }

    /// Declares the handler `name`, which undoes this action at the same participant. Use it only if
    /// [`Planned::undoable`] does not fit, for example because another team has named that handler.
    pub const fn undo<U>(self, name: &'static str) -> Undo<U, R> {
        Undo(Action::new(self.participant, name))
    }
}

impl<A, R: DeserializeOwned> Action<A, R> {
    /// Returns the result in `reply`, if `step` is this action's step and the result can be read as an `R`. Use it in
    /// [`Saga::learn_from`].
    pub fn result_in(self, step: &str, reply: &Reply) -> Option<R> {
        reply.result_if(step == self.step)
    }
}

impl<A, R> From<Action<A, R>> for StepRef<R> {
    fn from(action: Action<A, R>) -> Self {
        Self::new(action.step, Some(action.participant))
    }
}

impl<A: Serialize + 'static, R: DeserializeOwned + 'static> Action<A, R> {
    /// Plans a step that calls this handler. The function `argument` makes the handler's argument from the saga's data.
    pub fn with<D: 'static>(self, argument: fn(&D) -> A) -> Planned<D, R> {
        self.planned(move |name, data| Self { name, ..self }.command(&argument(data)))
    }

    /// Plans a step whose argument is made from the saga's data and the results of earlier steps. If `argument` returns
    /// an error, the saga is stuck.
    pub fn with_results<D: Clone + Send + Sync + 'static>(
        self,
        argument: fn(&D, &Results) -> Result<A>,
    ) -> Planned<D, R> {
        self.planned(move |name, data: &D| {
            let data = data.clone();
            Command::from_results(self.participant, name, move |results| {
                Ok(serde_json::to_value(argument(&data, results)?)?)
            })
        })
    }

    /// Returns the command that this action's step sends for `argument`, for example for an expectation in a test.
    pub fn command(self, argument: &A) -> Command {
        match serde_json::to_value(argument).map_err(|it| it.to_string()) {
            Ok(payload) => Command::new(self.participant, self.name, payload),
            Err(why) => Command::from_results(self.participant, self.name, move |_| {
                Err(why.clone().into())
            }),
        }
    }

    fn planned<D>(
        self,
        command: impl Fn(&'static str, &D) -> Command + Send + Sync + 'static,
    ) -> Planned<D, R> {
        Planned {
            step: self.into(),
            name: self.name,
            command: Arc::new(command),
        }
    }
}

/// Makes the command for the handler of this name from a saga's data.
type MakeCommand<D> = dyn Fn(&'static str, &D) -> Command + Send + Sync;

/// An [`Action`] with its argument, for sagas with the data `D`. To make it a [`Step`], call the method that states
/// whether it comes before the pivot, is the pivot, or comes after it.
#[must_use]
#[non_exhaustive]
pub struct Planned<D, R> {
    step: StepRef<R>,
    name: &'static str,
    command: Arc<MakeCommand<D>>,
}

impl<D: 'static, R: DeserializeOwned + 'static> Planned<D, R> {
    /// Makes a step before the pivot, which the action's own undo compensates. Add that handler with
    /// [`Service::handle_undo`](crate::Service::handle_undo) and the same action. The undo gets the step's argument,
    /// also if [`Saga::learn_from`] has changed the data since, or a deployment has changed the code.
    pub fn undoable<S: Saga<Data = D, Command = Command>>(self) -> Step<S> {
        let (name, command) = (undo_name(self.name), Arc::clone(&self.command));
        self.of(Class::Compensatable)
            .undo_by(move |data| command(name, data))
            .undo_with_learned_data()
    }

    /// Makes a step before the pivot, with an undo that has [a name of its own](Action::undo). The undo's argument is
    /// made from the saga's data as it was at the start. Nothing checks that the undo belongs to this action.
    pub fn undo<S: Saga<Data = D, Command = Command>, U: Serialize + 'static>(
        self,
        undo: Undo<U, R>,
        argument: fn(&D) -> U,
    ) -> Step<S> {
        self.of(Class::Compensatable)
            .undo_by(move |data| undo.0.command(&argument(data)))
    }

    /// Makes a step before the pivot that has no effect to undo. A step that [may wait](Step::may_wait) needs an undo,
    /// so it cannot be made this way.
    pub fn nothing_to_undo<S: Saga<Data = D, Command = Command>>(self) -> Step<S> {
        self.of(Class::Compensatable).nothing_to_undo_and_no_wait()
    }

    /// Makes the saga's pivot: the step that cannot be undone. Once it has succeeded, the saga only goes forward.
    pub fn pivot<S: Saga<Data = D, Command = Command>>(self) -> Step<S> {
        self.of(Class::Pivot)
    }

    /// Makes a step after the pivot, which is repeated until it succeeds.
    pub fn retriable<S: Saga<Data = D, Command = Command>>(self) -> Step<S> {
        self.of(Class::Retriable)
    }

    fn of<S: Saga<Data = D, Command = Command>>(self, class: Class) -> Step<S> {
        let Self {
            step,
            name,
            command,
            ..
        } = self;
        Step::sending(step.name, class, move |data| command(name, data)).declared_as(&step)
    }
}

/// The outcome that the handler of an [`Action`] returns. A refusal is an outcome, not an error.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Outcome<R = ()> {
    /// The step took effect, with this result. Operators can see the result, so it should hold no secret.
    Done(R),
    /// The step left no effect, and the saga compensates.
    Refused(Failure),
    /// The step waits for a decision, for this reason. Its command stays open until you call
    /// [`Running::decide_step`](crate::Running::decide_step). Its step needs [`Step::may_wait`]. A [`Wait`](crate::Wait)
    /// is simpler, unless the decision arrives at the participant.
    Waiting(String),
}

impl<R: Serialize> Outcome<R> {
    /// Creates a refusal. `reason` is a code for programs, in `UPPER_SNAKE`, and `message` is a text for people.
    pub fn refused(reason: impl Into<String>, message: impl Into<String>) -> Self {
        Self::Refused(Failure::new(reason, message))
    }

    /// Creates the outcome of a step that waits for a decision. `reason` is a code in `UPPER_SNAKE`. The saga sleeps if
    /// the step [may wait](Step::may_wait).
    pub fn waiting(reason: impl Into<String>) -> Self {
        Self::Waiting(reason.into())
    }

    /// Converts the outcome to the untyped [`Reply`] that is stored and sent.
    ///
    /// # Errors
    /// Fails if the result cannot be written as JSON.
    pub fn into_reply(self) -> Result<Reply> {
        match self {
            Self::Done(result) => Reply::done_with(result),
            Self::Refused(failure) => Ok(Reply::Refused(failure)),
            Self::Waiting(reason) => Ok(Reply::Waiting(reason)),
        }
    }
}

impl Results {
    /// Returns the result of the step of `action`.
    ///
    /// # Errors
    /// Fails if the step has no result, or if an earlier release has stored one that cannot be read as an `R`.
    pub fn of<R: DeserializeOwned>(&self, action: impl Into<StepRef<R>>) -> Result<R> {
        let name = action.into().name;
        let missing = |_| format!("the step {name} has no result").into();
        // Null is not stored.
        typed(self.0.get(name))?.map_or_else(|| R::deserialize(&Value::Null).map_err(missing), Ok)
    }

    /// Returns the result of the step of `action`, or `None` if there is none. Use it in place of [`of`](Self::of) for
    /// a step that may not have run, or that an operator may have skipped. For a [`Wait`](crate::Wait), `None` means
    /// that it has had no decision.
    pub fn get<R: DeserializeOwned>(&self, action: impl Into<StepRef<R>>) -> Result<Option<R>> {
        typed(self.0.get(action.into().name))
    }
}

pub(crate) fn typed<T: DeserializeOwned>(result: Option<&Value>) -> Result<Option<T>> {
    let wrong_type = |error| {
        let expected = type_name::<T>();
        format!("the step's result is no {expected}: {error}")
    };
    Ok(result.map(T::deserialize).transpose().map_err(wrong_type)?)
}

// Derived implementations would demand the same of `A` and `R`.
impl<A, R> Copy for Action<A, R> {}
impl<A, R> Copy for Undo<A, R> {}

impl<A, R> Clone for Action<A, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<A, R> Clone for Undo<A, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<A, R> fmt::Debug for Action<A, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}/{}({})",
            self.participant,
            self.name,
            type_name::<A>()
        )
    }
}

impl<A, R> fmt::Debug for Undo<A, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<D, R> fmt::Debug for Planned<D, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.step.fmt(f)
    }
}
