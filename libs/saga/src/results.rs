//! The results of a saga's steps, with their types.

use std::{collections::BTreeMap, fmt, marker::PhantomData, panic::AssertUnwindSafe};

use serde::de::DeserializeOwned;
use serde_ignored::Path;
use serde_json::Value;

use crate::step::{Reply as _, Saga, Step};

/// The [result](crate::Reply::result) of each step that has one, by the step's name.
pub type Results = BTreeMap<String, Value>;

/// Names a step whose result has the type `R`.
pub struct StepRef<R> {
    /// The step's name.
    pub name: &'static str,
    /// The participant that has its handler. A [wait](Step::wait) has none.
    pub participant: Option<&'static str>,
    result: PhantomData<fn() -> R>,
}

impl<R> StepRef<R> {
    /// Names a step.
    pub const fn new(name: &'static str, participant: Option<&'static str>) -> Self {
        Self {
            name,
            participant,
            result: PhantomData,
        }
    }
}

impl<R> fmt::Debug for StepRef<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl<S: Saga> Step<S> {
    /// Records the step's participant and the type of its result, so that an engine can protect a stored result.
    #[must_use]
    pub fn declared_as<R: DeserializeOwned>(self, step: &StepRef<R>) -> Self {
        Self {
            participant: step.participant,
            ignored_fields: (size_of::<R>() > 0).then_some(ignored_fields::<R>),
            ..self
        }
    }

    /// Returns the result of the step after this success. A decision always has one, so that it differs from the limit.
    pub(crate) fn result_in(&self, reply: &S::Reply) -> Option<Value> {
        reply.result().or(self.is_wait().then_some(Value::Null))
    }

    /// Returns the participant that the step was [declared](Self::declared_as) with.
    pub fn participant(&self) -> Option<&'static str> {
        self.participant
    }

    /// Returns the fields of the step's stored result that have a value, that its type ignores, and that are not among
    /// [`Saga::DROPPED_FIELDS`]. Each is named as in `review.limit`, after its step.
    pub fn lost_fields(&self, result: &Value) -> Vec<String> {
        let ignored = self.ignored_fields.map(|find| find(result));
        let named = ignored
            .into_iter()
            .flatten()
            .map(|field| format!("{}{field}", self.name));
        named
            .filter(|name| !S::DROPPED_FIELDS.contains(&&**name))
            .collect()
    }

    /// Lets the step run only if `condition` holds, as [`only_if`](Self::only_if) does. It also gets the result of an
    /// earlier step, or `None` if that has none, such as a wait that has ended without a decision.
    ///
    /// # Panics
    /// The transition panics if the stored result is no `R`, so the saga stays where it is.
    #[must_use]
    pub fn only_if_result<R: DeserializeOwned + 'static>(
        self,
        of: impl Into<StepRef<R>>,
        condition: fn(&S::Data, Option<R>) -> bool,
    ) -> Self {
        let name = of.into().name;
        let holds = move |data: &S::Data, results: &Results| match results
            .get(name)
            .map(R::deserialize)
            .transpose()
        {
            Ok(result) => condition(data, result),
            #[expect(clippy::panic, reason = "either answer could be wrong")]
            Err(why) => panic!("cannot read the result of {name}: {why}"),
        };
        Self {
            condition: Some(AssertUnwindSafe(Box::new(holds))),
            ..self
        }
    }
}

fn ignored_fields<R: DeserializeOwned>(stored: &Value) -> Vec<String> {
    let mut fields = Vec::new();
    // A result that cannot be read at all fails where it is used.
    let _: Result<R, _> = serde_ignored::deserialize(stored, |path| {
        let (name, value) = locate(&path, stored);
        if value != Some(&Value::Null) {
            fields.push(name);
        }
    });
    fields
}

/// Returns a field's name, without the positions in lists, and its value.
fn locate<'a>(path: &Path<'_>, stored: &'a Value) -> (String, Option<&'a Value>) {
    match path {
        Path::Root => (String::new(), Some(stored)),
        Path::Seq { parent, index } => {
            let (name, list) = locate(parent, stored);
            (name, list.and_then(|list| list.get(index)))
        }
        Path::Map { parent, key } => {
            let (name, fields) = locate(parent, stored);
            (
                format!("{name}.{key}"),
                fields.and_then(|fields| fields.get(key)),
            )
        }
        Path::Some { parent }
        | Path::NewtypeStruct { parent }
        | Path::NewtypeVariant { parent } => locate(parent, stored),
    }
}
