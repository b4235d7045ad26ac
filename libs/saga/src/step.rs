//! A saga's definition: the [`Saga`] trait with its [`Step`]s, and the participants' replies.

use std::{
    fmt,
    panic::AssertUnwindSafe,
    time::{Duration, SystemTime},
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;

use crate::{instance::Failure, results::Results, rule_set::Rules};

pub(crate) const BUDGET_BEFORE_PIVOT: Duration = Duration::from_mins(8);

/// A saga: its data, its commands and replies, and its steps in order. One small pure function for each
/// command.
pub trait Saga: Send + Sync + 'static + Sized {
    /// The saga's name, for example `place-order`. It must be kebab-case, and unique among the sagas of one database.
    const NAME: &'static str;
    /// The version of the steps. Raise it whenever they change, so that other steps never continue a running saga.
    const VERSION: u32 = 1;
    /// How long a saga may take from its start. By default there is no such limit.
    ///
    /// A saga that has not reached its pivot by then compensates, also if it sleeps, if its command is queued or
    /// rejected, or if no engine was running. From the pivot on nothing can be undone. So a saga whose command is
    /// outstanding at that time is flagged as stuck, and continues. Only a [restored](crate::Saved::restored) saga has
    /// no deadline.
    const DEADLINE: Option<Duration> = None;
    /// Whether a saga keeps the deadline and the limits of delays and waits that it has begun with. Set it to false if a
    /// release's new limits are meant for live sagas too. Only sagas of the SDK store [their terms](crate::Terms).
    const KEEPS_TERMS: bool = true;
    /// Whether stored fields must not be lost. If a stored saga has [a field that `Data` ignores](crate::lost_fields),
    /// for example after a rename, the engine flags it as stuck and changes nothing else. The same holds for
    /// [a field of a decision or a result](Step::lost_fields). If this is false, the saga continues without that field.
    const KEEPS_FIELDS: bool = true;
    /// The fields that were removed from `Data` on purpose. A nested one is named as in `payee.iban`, and one of a
    /// result after its step, as in `review.limit`.
    const DROPPED_FIELDS: &'static [&'static str] = &[];
    /// The reasons of a [`Notice::Waiting`] that may last for days. An undo, the pivot or a later step that waits
    /// for one of them spends no budget, and its command is sent again at most
    /// [`cap_elsewhere`](crate::Timing::cap_elsewhere) apart. The participant must monitor such waits itself. A saga of
    /// the SDK does not need this.
    const LONG_WAITS: &'static [&'static str] = &[];

    /// The data that the steps need, such as ids and sums. It is chosen before the start, and saved with the saga.
    type Data: Clone + fmt::Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync;
    /// A command to a participant.
    type Command: Clone + fmt::Debug + PartialEq + Send;
    /// An action in the saga's own database, inside the transaction of a transition.
    type Local: Clone + fmt::Debug + PartialEq + Send;
    /// A participant's reply.
    type Reply: Reply;

    /// Returns the steps, in the order in which they run.
    fn steps() -> Vec<Step<Self>>;

    /// Keeps something from the reply of the forward step with this name, for the *forward* functions of later steps.
    /// An undo gets the data as it was at the start, or [at its step](Step::undo_with_learned_data), because a step
    /// that must be undone may never have answered.
    fn learn_from(_step: &str, _data: &mut Self::Data, _reply: &Self::Reply) {}

    /// Returns a local step to run in the transaction that finishes the saga as compensated. By default there is none.
    fn compensated(_data: &Self::Data, _failure: &Failure) -> Option<Self::Local> {
        None
    }

    /// Returns how long all steps before the pivot may take together before the saga compensates. Delays, waits and
    /// queues extend this budget or end it.
    /// Without one, it is eight minutes. For a limit that always holds, use [`DEADLINE`](Self::DEADLINE).
    fn budget_before_pivot() -> Option<Duration> {
        None
    }

    /// Returns the name under which a saga with this data is stored. Implement it, with [`steps_of`](Self::steps_of),
    /// if the data decides between several lists of steps, and register a [definition](crate::Definition::of_kind) for
    /// each. A saga of the SDK does not need this.
    fn kind_of(_data: &Self::Data) -> &'static str {
        Self::NAME
    }

    /// Returns the steps of one kind in one of its versions.
    fn steps_of(_kind: &str, _version: u32) -> Vec<Step<Self>> {
        Self::steps()
    }
}

/// A participant's answer, in the saga's own type.
pub trait Reply: Clone + fmt::Debug + Send {
    /// The rules that fit the participants that send this type of reply. Every definition takes them, in an engine and
    /// in a test.
    const RULES: Rules = Rules::PLAIN;

    /// Returns what the reply means to the saga. The reply to a finished undo is [`Verdict::Succeeded`].
    fn verdict(&self) -> Verdict;

    /// Returns the result of a step that has succeeded, for [conditions](Step::only_if_result).
    fn result(&self) -> Option<Value> {
        None
    }

    /// Returns, for a refusal before the pivot, whether an earlier attempt may have taken effect, for example a call
    /// that timed out. Then the refused step is undone too.
    fn may_have_taken_effect(&self) -> bool {
        false
    }
}

/// The meaning of a reply to the saga. It is itself a [`Reply`], for sagas that need no type of their own.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[must_use]
pub enum Verdict {
    /// The step took effect, or the undo is done.
    Succeeded,
    /// The step is known to have left no effect: the saga compensates.
    Refused(Failure),
    /// The reply is not an outcome: the command is still in progress.
    Info(Notice),
}

impl Verdict {
    /// Creates [`Refused`](Self::Refused), with a reason for programs and a message for humans.
    pub fn refused(reason: impl Into<String>, message: impl Into<String>) -> Self {
        Self::Refused(Failure::new(reason, message))
    }
}

impl Reply for Verdict {
    fn verdict(&self) -> Verdict {
        self.clone()
    }
}

/// A participant's report before it has an outcome. Reasons are `UPPER_SNAKE`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Notice {
    /// The work continues; this is why it takes long.
    Waiting(String),
    /// The work cannot finish until an operator acts.
    Stuck(String),
}

/// Where a step stands relative to the point of no return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// The step stands before the pivot, and can be undone.
    Compensatable,
    /// The step is the point of no return: once it has succeeded, the saga only goes forward.
    Pivot,
    /// The step stands after the pivot, and is retried until it is done.
    Retriable,
}

/// What a saga does if [its wait](Step::wait) ends without a decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Otherwise {
    /// The saga goes on to its next step.
    Continue,
    /// The saga compensates, with the reason `TIME_IS_UP`. That is possible only before the pivot.
    Undo,
}

/// One step: how to do it and, before the pivot, how to undo it.
pub struct Step<S: Saga> {
    pub(crate) name: &'static str,
    pub(crate) class: Class,
    pub(crate) forward: Action<S>,
    pub(crate) undo: Option<Undo<S>>,
    pub(crate) budget: Option<Duration>,
    pub(crate) attempts_max: Option<u32>,
    pub(crate) wait_max: Option<WaitLimit<S::Data>>,
    pub(crate) wait_needs_undo: bool,
    pub(crate) condition: Option<Condition<S::Data>>,
    pub(crate) participant: Option<&'static str>,
    pub(crate) ignored_fields: Option<fn(&Value) -> Vec<String>>,
    /// Only a delay that a decision can end has this.
    pub(crate) otherwise: Option<Otherwise>,
    pub(crate) undo_sees_learned: bool,
}

pub(crate) enum WaitLimit<D> {
    Fixed(Duration),
    FromData(fn(&D) -> Duration),
}

impl<D> WaitLimit<D> {
    pub(crate) fn copy(&self) -> Self {
        match *self {
            Self::Fixed(limit) => Self::Fixed(limit),
            Self::FromData(limit) => Self::FromData(limit),
        }
    }
}

/// A pure function, so a panic leaves nothing half changed.
type MakeCommand<D, C> = AssertUnwindSafe<Box<dyn Fn(&D) -> C + Send + Sync>>;

type Condition<D> = AssertUnwindSafe<Box<dyn Fn(&D, &Results) -> bool + Send + Sync>>;

pub(crate) enum Action<S: Saga> {
    Command(MakeCommand<S::Data, S::Command>),
    Local(fn(&S::Data) -> S::Local),
    Delay(Delay<S::Data>),
}

pub(crate) enum Delay<D> {
    For(Duration),
    ForData(fn(&D) -> Duration),
    Until(fn(&D) -> SystemTime),
}

pub(crate) enum Undo<S: Saga> {
    Nothing,
    By(Action<S>),
}

impl<S: Saga> Step<S> {
    /// Creates a step that sends a command before the pivot. Also call [`undo`](Self::undo) or
    /// [`nothing_to_undo`](Self::nothing_to_undo).
    pub fn compensatable(name: &'static str, forward: fn(&S::Data) -> S::Command) -> Self {
        Self::sending(name, Class::Compensatable, forward)
    }

    /// Creates a local step before the pivot.
    pub fn compensatable_local(name: &'static str, forward: fn(&S::Data) -> S::Local) -> Self {
        Self::new(name, Class::Compensatable, Action::Local(forward))
    }

    /// Creates the pivot, which is the step whose command cannot be undone.
    pub fn pivot(name: &'static str, forward: fn(&S::Data) -> S::Command) -> Self {
        Self::sending(name, Class::Pivot, forward)
    }

    /// Creates a step that sends a command after the pivot.
    pub fn retriable(name: &'static str, forward: fn(&S::Data) -> S::Command) -> Self {
        Self::sending(name, Class::Retriable, forward)
    }

    /// Creates a local step after the pivot.
    pub fn retriable_local(name: &'static str, forward: fn(&S::Data) -> S::Local) -> Self {
        Self::new(name, Class::Retriable, Action::Local(forward))
    }

    /// Creates a step of any class whose command is made by a closure. The closure must be pure.
    pub fn sending(
        name: &'static str,
        class: Class,
        forward: impl Fn(&S::Data) -> S::Command + Send + Sync + 'static,
    ) -> Self {
        Self::new(
            name,
            class,
            Action::Command(AssertUnwindSafe(Box::new(forward))),
        )
    }

    /// Creates a step at which the saga sleeps for this time. Before the pivot it can be cancelled meanwhile, and the
    /// steps after it are outside the [common budget](Saga::budget_before_pivot).
    pub fn delay(name: &'static str, duration: Duration) -> Self {
        Self::new(
            name,
            Class::Compensatable,
            Action::Delay(Delay::For(duration)),
        )
        .nothing_to_undo()
    }

    /// Creates a [`delay`](Self::delay) until a time in the saga's data, which may have passed.
    pub fn delay_until(name: &'static str, time: fn(&S::Data) -> SystemTime) -> Self {
        Self::new(
            name,
            Class::Compensatable,
            Action::Delay(Delay::Until(time)),
        )
        .nothing_to_undo()
    }

    /// Creates a [`delay`](Self::delay) that a decision ends early. The decision is an
    /// [outcome](crate::Input::Outcome) for the step's [command id](crate::command_id), although nothing was sent. A
    /// refusal makes the saga compensate, so it counts only before the pivot.
    pub fn wait(name: &'static str, limit: Duration, otherwise: Otherwise) -> Self {
        Self {
            otherwise: Some(otherwise),
            ..Self::delay(name, limit)
        }
    }

    /// Creates a [`wait`](Self::wait) whose limit is in the saga's data.
    pub fn wait_for(
        name: &'static str,
        limit: fn(&S::Data) -> Duration,
        otherwise: Otherwise,
    ) -> Self {
        Self {
            forward: Action::Delay(Delay::ForData(limit)),
            ..Self::wait(name, Duration::ZERO, otherwise)
        }
    }

    /// Creates a [`wait`](Self::wait) that ends at a time in the saga's data.
    pub fn wait_until(
        name: &'static str,
        time: fn(&S::Data) -> SystemTime,
        otherwise: Otherwise,
    ) -> Self {
        Self {
            otherwise: Some(otherwise),
            ..Self::delay_until(name, time)
        }
    }

    /// Lets the step run only if `condition` holds when the saga reaches it. Otherwise the timeline records that it is
    /// left out, and its undo is left out too, whatever the condition returns by then.
    #[must_use]
    pub fn only_if(self, condition: fn(&S::Data) -> bool) -> Self {
        Self {
            condition: Some(AssertUnwindSafe(Box::new(move |data, _| condition(data)))),
            ..self
        }
    }

    fn new(name: &'static str, class: Class, forward: Action<S>) -> Self {
        Self {
            name,
            class,
            forward,
            undo: None,
            budget: None,
            attempts_max: None,
            wait_max: None,
            wait_needs_undo: false,
            condition: None,
            participant: None,
            ignored_fields: None,
            otherwise: None,
            undo_sees_learned: false,
        }
    }

    /// Sets the command that undoes the step.
    #[must_use]
    pub fn undo(self, backward: fn(&S::Data) -> S::Command) -> Self {
        self.undo_by(backward)
    }

    /// Sets the command that undoes the step, as [`undo`](Self::undo) does, with a closure. The closure must be pure.
    #[must_use]
    pub fn undo_by(
        self,
        backward: impl Fn(&S::Data) -> S::Command + Send + Sync + 'static,
    ) -> Self {
        Self {
            undo: Some(Undo::By(Action::Command(AssertUnwindSafe(Box::new(
                backward,
            ))))),
            ..self
        }
    }

    /// Gives the undo's function the data that the step's own function got, with what the saga had
    /// [learned](Saga::learn_from) by then. The engine must keep [the former data](crate::Saved::former_data) for that.
    #[must_use]
    pub fn undo_with_learned_data(self) -> Self {
        Self {
            undo_sees_learned: true,
            ..self
        }
    }

    /// Returns which form of a saga's data the step's undo is made from: that of the start, or that of the step.
    pub fn data_for_undo<'a>(&self, at_start: &'a S::Data, at_step: &'a S::Data) -> &'a S::Data {
        if self.undo_sees_learned {
            at_step
        } else {
            at_start
        }
    }

    /// Sets the action that undoes a local step in the saga's own database.
    #[must_use]
    pub fn undo_local(self, backward: fn(&S::Data) -> S::Local) -> Self {
        Self {
            undo: Some(Undo::By(Action::Local(backward))),
            ..self
        }
    }

    /// Declares that the step leaves nothing behind that would have to be undone.
    #[must_use]
    pub fn nothing_to_undo(self) -> Self {
        Self {
            undo: Some(Undo::Nothing),
            ..self
        }
    }

    /// Declares [`nothing_to_undo`](Self::nothing_to_undo), and has the definition refused if the step
    /// [may wait](Self::may_wait). Only with an undo does a cancelled saga stay live until its participant has stopped
    /// waiting.
    #[must_use]
    pub fn nothing_to_undo_and_no_wait(self) -> Self {
        Self {
            wait_needs_undo: true,
            ..self.nothing_to_undo()
        }
    }

    /// Sets how long the step may be outstanding. Then the saga compensates if the step is before the pivot;
    /// otherwise it is flagged stuck, and the command is still resent. [`Timing`](crate::Timing) can override
    /// it.
    ///
    /// The [common budget](Saga::budget_before_pivot) and the limit of errors can end the step earlier. In the SDK they
    /// do so [only if you state them](Rules::SDK).
    #[must_use]
    pub fn budget(self, budget: Duration) -> Self {
        Self {
            budget: Some(budget),
            ..self
        }
    }

    /// Sets the number of errors after which the step is given up or flagged stuck, even if some of its budget is left.
    /// The limit replaces [`Timing::attempts_max`](crate::Timing::attempts_max) for the step and for its undo.
    #[must_use]
    pub fn attempts_max(self, attempts: u32) -> Self {
        Self {
            attempts_max: Some(attempts),
            ..self
        }
    }

    /// Lets a command wait for a person or a result. When its participant reports [`Notice::Waiting`], the saga
    /// sleeps until an outcome, a cancel, or `limit` after the step started. Then it asks once more for the outcome,
    /// and compensates if there is none. The limit replaces the step's budget, and is added to the
    /// [common one](Saga::budget_before_pivot).
    ///
    /// Under [`Rules::SDK`], the pivot and later steps may wait too. They cannot be undone, so at their limit the saga
    /// is flagged as stuck, and still takes the outcome. Their names may have up to 50 characters.
    #[must_use]
    pub fn may_wait(self, limit: Duration) -> Self {
        Self {
            wait_max: Some(WaitLimit::Fixed(limit)),
            ..self
        }
    }

    /// Lets the command wait as [`may_wait`](Self::may_wait) does, with a limit that each saga has in its data. So a
    /// changed setting does not affect those that sleep already.
    #[must_use]
    pub fn may_wait_for(self, limit: fn(&S::Data) -> Duration) -> Self {
        Self {
            wait_max: Some(WaitLimit::FromData(limit)),
            ..self
        }
    }

    pub(crate) fn wait_limit(&self, data: &S::Data) -> Option<Duration> {
        self.wait_max.as_ref().map(|limit| match limit {
            WaitLimit::Fixed(limit) => *limit,
            WaitLimit::FromData(limit) => limit(data),
        })
    }

    /// Returns the step's name, which rows and commands carry.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns where the step stands relative to the pivot.
    pub fn class(&self) -> Class {
        self.class
    }

    /// Returns whether the step runs in the saga's own database instead of sending a command.
    pub fn is_local(&self) -> bool {
        matches!(self.forward, Action::Local(_))
    }

    /// Returns the command that the step sends for this data, or `None` for a local step or a delay.
    pub fn command(&self, data: &S::Data) -> Option<S::Command> {
        match &self.forward {
            Action::Command(command) => Some(command.0(data)),
            Action::Local(_) | Action::Delay(_) => None,
        }
    }

    /// Returns the command that undoes the step, if a command does. Pass [its data](Self::data_for_undo).
    pub fn undo_command(&self, data: &S::Data) -> Option<S::Command> {
        match &self.undo {
            Some(Undo::By(Action::Command(command))) => Some(command.0(data)),
            _ => None,
        }
    }

    pub(crate) fn is_command(&self) -> bool {
        matches!(self.forward, Action::Command(_))
    }

    /// Returns whether the step is a [wait](Self::wait) for a decision.
    pub fn is_wait(&self) -> bool {
        self.otherwise.is_some()
    }

    /// Returns whether the step only lets time pass, which a [wait](Self::wait) does too.
    pub fn is_delay(&self) -> bool {
        matches!(self.forward, Action::Delay(_))
    }

    /// Returns whether the step has a [condition](Self::only_if).
    pub fn is_conditional(&self) -> bool {
        self.condition.is_some()
    }

    /// Returns whether the step runs for this data, if no step has a result.
    pub fn applies_to(&self, data: &S::Data) -> bool {
        self.applies_with(data, &Results::new())
    }

    pub(crate) fn applies_with(&self, data: &S::Data, results: &Results) -> bool {
        self.condition
            .as_ref()
            .is_none_or(|holds| holds.0(data, results))
    }

    /// Returns whether the saga may sleep until the step's outcome: see [`may_wait`](Self::may_wait).
    pub fn has_wait_limit(&self) -> bool {
        self.wait_max.is_some()
    }

    /// Returns whether a command or a local step undoes this step.
    pub fn has_undo(&self) -> bool {
        matches!(self.undo, Some(Undo::By(_)))
    }

    /// Returns the same step for another version of the saga, so that two versions can share their steps.
    pub fn for_version<V>(self) -> Step<V>
    where
        V: Saga<Data = S::Data, Command = S::Command, Local = S::Local>,
    {
        let convert = |action| match action {
            Action::<S>::Command(command) => Action::<V>::Command(command),
            Action::<S>::Local(local) => Action::<V>::Local(local),
            Action::<S>::Delay(delay) => Action::<V>::Delay(delay),
        };
        Step {
            name: self.name,
            class: self.class,
            forward: convert(self.forward),
            undo: self.undo.map(|undo| match undo {
                Undo::Nothing => Undo::Nothing,
                Undo::By(action) => Undo::By(convert(action)),
            }),
            budget: self.budget,
            attempts_max: self.attempts_max,
            wait_max: self.wait_max,
            wait_needs_undo: self.wait_needs_undo,
            condition: self.condition,
            participant: self.participant,
            ignored_fields: self.ignored_fields,
            otherwise: self.otherwise,
            undo_sees_learned: self.undo_sees_learned,
        }
    }
}

impl<S: Saga> fmt::Debug for Step<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Step")
            .field("name", &self.name)
            .field("class", &self.class)
            .finish_non_exhaustive()
    }
}
