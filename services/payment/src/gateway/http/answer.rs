//! Reads the body of an answer. One that cannot be read, or is about another object, decides nothing.

use serde::de::DeserializeOwned;

use crate::gateway::{
    client::Answer,
    errors,
    port::{Failure, FailureCause},
    wire,
};

pub(super) fn failure(answer: &Answer, error: Option<errors::Error>) -> Failure {
    errors::failure(
        answer.status,
        answer.retry_after,
        answer.is_stored_error,
        error,
    )
}

pub(super) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Failure> {
    serde_json::from_slice(body).map_err(|_| unreadable("the answer"))
}

pub(super) fn parse_error(
    answer: &Answer,
    expected: impl Fn(&wire::Intent) -> bool,
) -> Result<Option<errors::Error>, Failure> {
    let error = errors::parse_error(&answer.body);
    let intent = error
        .as_ref()
        .and_then(|error| error.payment_intent.as_ref());
    match intent {
        Some(intent) if !expected(intent) => Err(wrong_object()),
        _ => Ok(error),
    }
}

pub(super) fn unreadable(what: &str) -> Failure {
    Failure::Unknown {
        cause: FailureCause::Inconclusive,
        detail: format!("cannot read {what}"),
    }
}

/// The answer belongs to another call: a proxy may have confused its connections.
pub(super) fn wrong_object() -> Failure {
    Failure::Unknown {
        cause: FailureCause::Inconclusive,
        detail: "the answer is about another object".to_owned(),
    }
}
