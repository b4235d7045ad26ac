//! What a saga's steps ask for, and what participants reply.

use std::{collections::BTreeMap, fmt, panic::AssertUnwindSafe, sync::Arc};

use prost::Name as _;
use serde_json::{Value, json};
use tercet_protocol::v1::{StepDone, StepRefused, StepWaiting};
use tercet_saga::{Failure, Notice, Rules, Verdict};
use tercet_saga_postgres::{BoxError, OutcomeEvent};
use uuid::Uuid;

use crate::error::ErrorKind;

/// In a `StepRefused` whose step needs its undo all the same, and in the detail of its failure.
pub(crate) const IS_RESULT_UNKNOWN: &str = "isResultUnknown";

/// A call of one handler of one participant. Use it as a saga's `type Command`.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Command {
    /// The participant's name, as given to [`Service::participant`](crate::Service::participant) or
    /// [`Service::local_participant`](crate::Service::local_participant). It may also name the saga's own service.
    pub participant: &'static str,
    /// The handler's name, as given to [`Action::new`](crate::Action::new).
    pub name: &'static str,
    /// The handler's argument.
    pub payload: Value,
    from_results: Option<FromResults>,
}

/// The results that a saga's steps have returned so far. They include those of steps that were undone since.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Results(pub(crate) BTreeMap<String, Value>);

type MakePayload = dyn Fn(&Results) -> crate::Result<Value> + Send + Sync;

/// Makes the payload when the command is sent. It is a pure function.
#[derive(Clone)]
struct FromResults(Arc<AssertUnwindSafe<Box<MakePayload>>>);

impl PartialEq for FromResults {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl fmt::Debug for FromResults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

impl Command {
    /// Creates a call of the handler `name` of `participant`. `payload` is the handler's argument: a text, a number, or
    /// anything made with [`json!`].
    pub fn new(participant: &'static str, name: &'static str, payload: impl Into<Value>) -> Self {
        Self {
            participant,
            name,
            payload: payload.into(),
            from_results: None,
        }
    }

    pub(crate) fn from_results(
        participant: &'static str,
        name: &'static str,
        payload: impl Fn(&Results) -> crate::Result<Value> + Send + Sync + 'static,
    ) -> Self {
        let from_results = Some(FromResults(Arc::new(AssertUnwindSafe(Box::new(payload)))));
        Self {
            from_results,
            ..Self::new(participant, name, ())
        }
    }

    pub(crate) fn needs_results(&self) -> bool {
        self.from_results.is_some()
    }

    /// The payload as it is sent. `results` has those of the saga's steps.
    pub(crate) fn payload_with(&self, results: &Results) -> Result<Value, String> {
        let Some(FromResults(payload)) = &self.from_results else {
            return Ok(self.payload.clone());
        };
        let payload = std::panic::catch_unwind(|| payload.0(results))
            .unwrap_or_else(|_| Err("it panicked".into()));
        payload.map_err(|why| format!("cannot make the argument of {}: {why}", self.name))
    }
}

/// A reply that reaches its saga without having been published.
pub(crate) fn outcome_event(
    saga_id: Uuid,
    command_id: &str,
    event_type: String,
    body: &Value,
) -> OutcomeEvent {
    OutcomeEvent {
        event_id: Uuid::now_v7(),
        event_type,
        saga_id,
        command_id: command_id.to_owned(),
        payload: body.to_string().into_bytes(),
        headers: BTreeMap::new(),
    }
}

/// The untyped reply of a handler. Use it as a saga's `type Reply`. A refusal is a reply, not an error.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Reply {
    /// The step took effect. The value is its result, for [later steps](crate::Action::with_results) and for its
    /// [undo](crate::Call::result_for).
    Done(Value),
    /// The step left no effect, and the saga compensates.
    Refused(Failure),
    /// The step waits for a decision, for this reason. Its command stays open until you decide it with
    /// [`Running::decide_step`](crate::Running::decide_step).
    Waiting(String),
}

impl Reply {
    /// Creates a [`Done`](Self::Done) reply without a result.
    pub fn done() -> Self {
        Self::Done(Value::Null)
    }

    /// Creates a [`Done`](Self::Done) reply with a result. Operators can see the result, so it should hold no secret.
    ///
    /// # Errors
    /// Fails if the result cannot be written as JSON.
    pub fn done_with(result: impl serde::Serialize) -> crate::Result<Self> {
        Ok(Self::Done(serde_json::to_value(result)?))
    }

    /// Creates a refusal. `reason` is a code for programs, in `UPPER_SNAKE`, and `message` is a text for people.
    pub fn refused(reason: impl Into<String>, message: impl Into<String>) -> Self {
        Self::Refused(Failure::new(reason, message))
    }

    /// Creates the reply of a step that waits for a decision. `reason` is a code in `UPPER_SNAKE`. The saga sleeps if
    /// the step [may wait](crate::Step::may_wait).
    pub fn waiting(reason: impl Into<String>) -> Self {
        Self::Waiting(reason.into())
    }

    pub(crate) fn result_if<R: serde::de::DeserializeOwned>(&self, is_its_step: bool) -> Option<R> {
        match self {
            Self::Done(result) if is_its_step => R::deserialize(result).ok(),
            _ => None,
        }
    }

    /// An error in place of a reply that could never be saved.
    pub(crate) fn storable(self) -> crate::Result<Self> {
        if has_nul(&self.to_event().1) {
            return Err(ErrorKind::Invalid
                .error("its reply contains the character NUL, which PostgreSQL cannot store"));
        }
        Ok(self)
    }

    pub(crate) fn into_decision(self) -> crate::Result<Self> {
        match self {
            Self::Waiting(_) => Err(ErrorKind::Invalid.error("a decision must be done or refused")),
            _ => self.storable(),
        }
    }

    /// The type and the body of its event.
    pub(crate) fn to_event(&self) -> (String, Value) {
        match self {
            Self::Done(Value::Null) => (StepDone::full_name(), json!({})),
            Self::Done(result) => (StepDone::full_name(), json!({ "result": result })),
            Self::Refused(Failure {
                reason, message, ..
            }) => {
                let mut body = json!({ "reason": reason, "message": message });
                if let Some(fields) = body
                    .as_object_mut()
                    .filter(|_| tercet_saga::Reply::may_have_taken_effect(self))
                {
                    fields.insert(IS_RESULT_UNKNOWN.to_owned(), true.into());
                }
                (StepRefused::full_name(), body)
            }
            Self::Waiting(reason) => (StepWaiting::full_name(), json!({ "reason": reason })),
        }
    }

    pub(crate) fn from_event(event_type: &str, payload: &[u8]) -> Result<Self, BoxError> {
        let mut body: serde_json::Map<String, Value> = serde_json::from_slice(payload)?;
        // PostgreSQL stores no NUL, so the saga could never be saved.
        if body.values().any(has_nul) {
            return Err("it contains the character NUL".into());
        }
        let text = |field| body.get(field).and_then(Value::as_str);
        let reason = || {
            text("reason")
                .filter(|it| !it.is_empty())
                .ok_or("it has no reason")
        };
        match event_type
            .strip_prefix(StepDone::PACKAGE)
            .and_then(|it| it.strip_prefix('.'))
        {
            Some(StepDone::NAME) => Ok(Self::Done(body.remove("result").unwrap_or_default())),
            Some(StepRefused::NAME) => {
                let mut failure = Failure::new(reason()?, text("message").unwrap_or_default());
                if body.get(IS_RESULT_UNKNOWN) == Some(&Value::Bool(true)) {
                    failure.detail = json!({ IS_RESULT_UNKNOWN: true });
                }
                Ok(Self::Refused(failure))
            }
            Some(StepWaiting::NAME) => Ok(Self::waiting(reason()?)),
            _ => Err("it is no StepDone, StepRefused or StepWaiting".into()),
        }
    }
}

fn has_nul(value: &Value) -> bool {
    match value {
        Value::String(text) => text.contains('\0'),
        Value::Array(items) => items.iter().any(has_nul),
        Value::Object(fields) => {
            (fields.iter()).any(|(name, it)| name.contains('\0') || has_nul(it))
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

impl tercet_saga::Reply for Reply {
    const RULES: Rules = Rules::SDK;

    fn verdict(&self) -> Verdict {
        match self {
            Self::Done(_) => Verdict::Succeeded,
            Self::Refused(failure) => Verdict::Refused(failure.clone()),
            Self::Waiting(reason) => Verdict::Info(Notice::Waiting(reason.clone())),
        }
    }

    fn result(&self) -> Option<Value> {
        match self {
            Self::Done(result) if !result.is_null() => Some(result.clone()),
            Self::Done(_) | Self::Refused(_) | Self::Waiting(_) => None,
        }
    }

    fn may_have_taken_effect(&self) -> bool {
        matches!(self, Self::Refused(failure) if failure.detail.get(IS_RESULT_UNKNOWN).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reply_is_read_as_it_was_written() {
        for reply in [
            Reply::done(),
            Reply::Done(json!({ "seat": "4A" })),
            Reply::refused("SOLD_OUT", "none is left"),
            Reply::waiting("APPROVAL"),
        ] {
            let (event_type, body) = reply.to_event();
            let read = Reply::from_event(&event_type, body.to_string().as_bytes());
            assert_eq!(read.unwrap(), reply);
        }
    }

    #[test]
    fn other_events_are_no_replies() {
        for (event_type, body) in [
            ("tercet.saga.v1.StepDone", "[]"),
            ("tercet.saga.v1.StepDone", r#"{"result":["\u0000"]}"#),
            ("tercet.saga.v1.StepRefused", "{}"),
            ("tercet.saga.v1.StepWaiting", r#"{"reason":7}"#),
            ("shop.StepDone", "{}"),
        ] {
            let read = Reply::from_event(event_type, body.as_bytes());
            assert!(read.is_err(), "{event_type} {body}: {read:?}");
        }
    }
}
