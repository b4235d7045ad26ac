//! A handler's declaration, with which the compiler checks its step, its undo, its registration and its result.

use std::{any::type_name, fmt, marker::PhantomData};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use tercet_saga::{Class, Failure, Saga, Step};

use crate::{
    command::{Command, Reply, Results},
    error::Result,
};

/// Declares a handler with the argument `A` and the result `R`. Make it a constant, in a module or a crate that both the
/// saga and the participant use.
#[non_exhaustive]
pub struct Action<A, R = ()> {
    pub(crate) participant: &'static str,
    pub(crate) name: &'static str,
    pub(crate) step: &'static str,
    types: PhantomData<fn(A) -> R>,
}

/// Declares the handler that undoes an [`Action`] with the result `R`. Its own argument is `A`.
#[non_exhaustive]
pub struct Undo<A, R = ()>(pub(crate) Action<A, R>);

impl<A, R> Action<A, R> {
    /// `name` is kebab-case, and is also the name of its step.
    pub const fn new(participant: &'static str, name: &'static str) -> Self {
        Self {
            participant,
            name,
            step: name,
            types: PhantomData,
        }
    }

    /// The same handler as a step with another name, for example for a saga that calls it twice.
    #[must_use]
    pub const fn as_step(self, step: &'static str) -> Self {
        Self { step, ..self }
    }

    /// Declares its undo, at the same participant.
    pub const fn undo<U>(self, name: &'static str) -> Undo<U, R> {
        Undo(Action::new(self.participant, name))
    }
}

impl<A: Serialize + 'static, R: DeserializeOwned + 'static> Action<A, R> {
    /// Its step, whose argument is made from the saga's data.
    pub fn with<D: 'static>(self, argument: fn(&D) -> A) -> Planned<D, R> {
        self.planned(move |data| self.command(&argument(data)))
    }

    /// Its step, whose argument also needs the results of earlier steps. An error makes the saga stuck.
    pub fn with_results<D: Clone + Send + Sync + 'static>(
        self,
        argument: fn(&D, &Results) -> Result<A>,
    ) -> Planned<D, R> {
        self.planned(move |data: &D| {
            let data = data.clone();
            Command::from_results(self.participant, self.name, move |results| {
                Ok(serde_json::to_value(argument(&data, results)?)?)
            })
        })
    }

    /// For [`Saga::learn_from`]: the result in `reply`, if `step` is this one and the result is an `R`.
    pub fn result_in(self, step: &str, reply: &Reply) -> Option<R> {
        match reply {
            Reply::Done(result) if step == self.step => R::deserialize(result).ok(),
            _ => None,
        }
    }

    /// What its step sends for this argument, for example for an expectation in a test.
    pub fn command(self, argument: &A) -> Command {
        match serde_json::to_value(argument).map_err(|it| it.to_string()) {
            Ok(payload) => Command::new(self.participant, self.name, payload),
            Err(why) => Command::from_results(self.participant, self.name, move |_| {
                Err(why.clone().into())
            }),
        }
    }

    fn planned<D>(self, command: impl Fn(&D) -> Command + Send + Sync + 'static) -> Planned<D, R> {
        Planned {
            step: self.step,
            command: Box::new(command),
            result: PhantomData,
        }
    }
}

/// An [`Action`] with its argument, for sagas with the data `D`. Its position relative to the pivot makes it a [`Step`].
#[must_use]
#[non_exhaustive]
pub struct Planned<D, R> {
    step: &'static str,
    command: Box<dyn Fn(&D) -> Command + Send + Sync>,
    result: PhantomData<fn() -> R>,
}

impl<D: 'static, R: DeserializeOwned + 'static> Planned<D, R> {
    /// A step before the pivot. The undo's argument is made from the data as it was at the start.
    pub fn undo<S: Saga<Data = D, Command = Command>, U: Serialize + 'static>(
        self,
        undo: Undo<U, R>,
        argument: fn(&D) -> U,
    ) -> Step<S> {
        self.of(Class::Compensatable)
            .undo_by(move |data| undo.0.command(&argument(data)))
    }

    /// A step before the pivot that leaves nothing behind. One that [may wait](Step::may_wait) needs an undo.
    pub fn nothing_to_undo<S: Saga<Data = D, Command = Command>>(self) -> Step<S> {
        self.of(Class::Compensatable).nothing_to_undo_and_no_wait()
    }

    /// The step that cannot be undone.
    pub fn pivot<S: Saga<Data = D, Command = Command>>(self) -> Step<S> {
        self.of(Class::Pivot)
    }

    /// A step after the pivot, which is repeated until it succeeds.
    pub fn retriable<S: Saga<Data = D, Command = Command>>(self) -> Step<S> {
        self.of(Class::Retriable)
    }

    fn of<S: Saga<Data = D, Command = Command>>(self, class: Class) -> Step<S> {
        Step::sending(self.step, class, self.command)
    }
}

/// What the handler of an [`Action`] returns. A refusal is an outcome, not an error.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Outcome<R = ()> {
    /// The step took effect. Operators can see its result, so that should hold no secret.
    Done(R),
    /// The step left no effect, and the saga compensates.
    Refused(Failure),
    /// The command stays open for this reason, until [`Running::decide_step`](crate::Running::decide_step).
    Waiting(String),
}

impl<R: Serialize> Outcome<R> {
    /// `reason` is for programs, in `UPPER_SNAKE`, and `message` for people.
    pub fn refused(reason: impl Into<String>, message: impl Into<String>) -> Self {
        Self::Refused(Failure::new(reason, message))
    }

    /// `reason` is in `UPPER_SNAKE`. The saga sleeps if its step [may wait](Step::may_wait).
    pub fn waiting(reason: impl Into<String>) -> Self {
        Self::Waiting(reason.into())
    }

    /// Without its type, as it is stored and sent.
    ///
    /// # Errors
    /// The result cannot be written as JSON.
    pub fn into_reply(self) -> Result<Reply> {
        match self {
            Self::Done(result) => Reply::done_with(result),
            Self::Refused(failure) => Ok(Reply::Refused(failure)),
            Self::Waiting(reason) => Ok(Reply::Waiting(reason)),
        }
    }
}

impl Results {
    /// The result of this step.
    ///
    /// # Errors
    /// It has none, or an earlier release has stored one that is no `R`.
    pub fn of<A, R: DeserializeOwned>(&self, action: Action<A, R>) -> Result<R> {
        let missing = |_| format!("the step {} has no result", action.step).into();
        // Null is not stored.
        self.get(action)?
            .map_or_else(|| R::deserialize(&Value::Null).map_err(missing), Ok)
    }

    /// [`of`](Self::of) for a step that may not have run, or may have been skipped by an operator.
    pub fn get<A, R: DeserializeOwned>(&self, action: Action<A, R>) -> Result<Option<R>> {
        typed(self.0.get(action.step))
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
        f.write_str(self.step)
    }
}
