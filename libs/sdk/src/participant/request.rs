//! A command and its answer, by whichever transport they travel.

use std::{sync::Arc, time::Instant};

use serde::{Deserialize, Serialize};
use tercet_error_chain::redact;
use tercet_grpc_status::Reason;
use tercet_participant::{Ack, CommandKey, Direction, OpenCommand};
use tercet_saga::{CALL_PUT_OFF, CALL_QUEUED, CALL_STORED};
use tonic::metadata::MetadataMap;
use uuid::Uuid;

use crate::error::Error;

pub(crate) const HANDLER_FAILED: Reason = Reason::new("HANDLER_FAILED");
/// The handler has refused after an attempt that may have taken effect.
pub(crate) const RESULT_UNKNOWN: Reason = Reason::new("RESULT_UNKNOWN");
/// In the metadata of [`RESULT_UNKNOWN`]: the reason of the refusal.
pub(crate) const REFUSAL: &str = "refusal";

/// The metadata of a response that is [`Response::Queued`]. As a reason, it would put an older orchestrator to sleep.
pub(crate) const QUEUED: &str = "tercet-queued";
/// In a request, the metadata that asks whether the participant has all its rows of the saga. In the response, it has.
pub(crate) const IS_COMPLETE: &str = "tercet-is-complete";
/// The metadata of a request that has [`Request::begin_by`], in milliseconds from now.
pub(crate) const BEGIN_WITHIN: &str = "tercet-begin-within-ms";
/// The metadata with the name of the service that runs the sagas.
const ORCHESTRATOR: &str = "tercet-orchestrator";

/// Names this service in a call to a participant.
pub(crate) fn set_orchestrator(metadata: &mut MetadataMap, name: &str) {
    if let Ok(name) = name.parse() {
        metadata.insert(ORCHESTRATOR, name);
    }
}

/// Returns the caller's name, which is empty if it has given none.
pub(crate) fn orchestrator(metadata: &MetadataMap) -> &str {
    let name = metadata.get(ORCHESTRATOR);
    name.and_then(|name| name.to_str().ok()).unwrap_or_default()
}

#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) key: CommandKey,
    pub(crate) direction: Direction,
    pub(crate) subject_id: Uuid,
    /// As JSON.
    pub(crate) payload: String,
    pub(crate) follows: Follows,
    /// The name of its sender, if that is another service.
    pub(crate) orchestrator: Option<String>,
    /// It is known to be the first send of a forward command.
    pub(crate) is_first: bool,
    /// Both its saga and its guard may have lost commits in a restore.
    pub(crate) is_behind: bool,
    /// No first outside call begins after this time.
    pub(crate) begin_by: Option<Instant>,
}

/// What its saga does if the command succeeds.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Follows {
    NoLocalStep,
    PerhapsLocalStep,
    /// Another process has sent the command.
    Unknown,
}

impl Request {
    pub(crate) fn is_late(&self) -> bool {
        self.begin_by.is_some_and(|time| time <= Instant::now())
    }

    pub(super) fn command(&self) -> OpenCommand {
        let key = &self.key;
        OpenCommand::new(key.saga_id, &key.step, &key.command_id, self.direction)
    }
}

pub(crate) enum Response {
    Ack(Ack),
    /// In progress, and its handler has replied that it waits for this reason.
    Waiting(String),
    /// In progress, and waiting for a limit of its [`Outside`](crate::Outside).
    Queued(Queued),
}

/// What a saga must know of its call in the queue.
#[derive(Clone, Copy)]
pub(crate) enum Queued {
    /// The saga must keep asking.
    Briefly,
    /// The saga may sleep.
    Stored,
    /// It may sleep, and needs an operator.
    PutOff,
}

impl Queued {
    /// Returns the value of the metadata [`QUEUED`].
    pub(super) fn to_metadata(self) -> &'static str {
        match self {
            Self::Briefly => "true",
            Self::Stored => "stored",
            Self::PutOff => "put-off",
        }
    }

    pub(crate) fn from_metadata(value: &[u8]) -> Self {
        let mut known = [Self::Stored, Self::PutOff].into_iter();
        let found = known.find(|queued| queued.to_metadata().as_bytes() == value);
        found.unwrap_or(Self::Briefly)
    }

    /// Returns the reason of the notice that the saga gets.
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Self::Briefly => CALL_QUEUED,
            Self::Stored => CALL_STORED,
            Self::PutOff => CALL_PUT_OFF,
        }
    }
}

/// Why a command has no ack.
#[derive(Clone, Debug)]
pub(crate) enum NoAck {
    Handler(Failed),
    AlreadyUndone,
    StaleEpoch {
        highest: i64,
    },
    /// It says nothing about the command.
    Service(Arc<Error>),
}

/// Why a handler has left no outcome.
#[derive(Clone, Debug)]
pub(crate) struct Failed {
    /// Redacted, because operators see it.
    pub(crate) error: String,
    /// The reason, if it is a refusal that is [not final](super::rules::is_refusal_final).
    pub(crate) refusal: Option<String>,
}

impl From<Error> for NoAck {
    fn from(error: Error) -> Self {
        use tercet_participant::Error as Guard;

        let cause = error.get_ref();
        match cause.downcast_ref() {
            Some(Guard::AlreadyUndone) => Self::AlreadyUndone,
            Some(&Guard::StaleEpoch { highest }) => Self::StaleEpoch { highest },
            None if !cause.downcast_ref().is_some_and(is_outage) => {
                let error = redact(&error.to_string());
                tracing::warn!(error, "handler failed, will retry");
                Self::Handler(Failed {
                    error,
                    refusal: None,
                })
            }
            _ => Self::Service(Arc::new(error)),
        }
    }
}

/// Otherwise the commit has failed for what the handler wrote, for example at a deferred constraint. A refused
/// login must be an outage: a restored saga takes a handler's failure as proof that the guard has no outcome.
fn is_outage(error: &sqlx::Error) -> bool {
    // Invalid data, a constraint, or a trigger's RAISE.
    let code = error
        .as_database_error()
        .and_then(sqlx::error::DatabaseError::code);
    code.is_none_or(|code| !matches!(code.get(..2), Some("22" | "23" | "P0")))
}

#[cfg(test)]
mod tests {
    use sqlx::{ConnectOptions as _, postgres::PgConnectOptions};

    use super::*;

    #[tokio::test]
    async fn missing_database_is_no_answer_of_a_handler() {
        let server: PgConnectOptions = tercet_testbed::postgres::server_url().parse().unwrap();
        let error = server
            .database("being_restored")
            .connect()
            .await
            .unwrap_err();
        assert!(matches!(Error::from(error).into(), NoAck::Service(_)));
    }
}
