//! The participant's side of the saga protocol converts a command's gRPC request, its ack and its errors.
//!
//! This is the RPC of a command, for a handler that has no error type of its own:
//!
//! ```rust
//! use tercet_participant::protocol::v1::{CommandAck, CommandContext, Direction};
//! use tercet_participant::protocol::{FieldViolations, command_ack, command_key, complete, status};
//! use tercet_participant::{Endpoint, Error, Handler};
//! use tonic::{Request, Status};
//!
//! /// prost generates this from your `.proto` file.
//! struct ShipRequest {
//!     context: Option<CommandContext>,
//!     parcel_id: String,
//! }
//!
//! async fn ship(
//!     endpoint: &Endpoint<impl Handler<Command = u64, Error = Error>>,
//!     call: Request<ShipRequest>,
//! ) -> Result<CommandAck, Status> {
//!     let request = call.get_ref();
//!     let mut violations = FieldViolations::default();
//!     let key = command_key(&call, request.context.as_ref(), Direction::Forward, &mut violations);
//!     let id = violations.take("parcel_id", request.parcel_id.parse::<u64>());
//!     let (key, id) = complete(key.zip(id), violations)?;
//!
//!     let ack = endpoint.submit(key, id).await.map_err(|error| status(&error))?;
//!     Ok(command_ack(ack))
//! }
//! ```
//!
//! [`to_json`] gives the type and the payload for [`Event::new`](crate::Event::new).

use prost::Name;
use serde::Serialize;
use tercet_protocol::{
    ERRORS,
    command::{Context, stale_epoch, step_already_undone},
    v1::{CommandAck, CommandContext, DecidedOutcome, Direction},
};
use tercet_service_kit::server::{deadline, internal, unavailable};
use tonic::{Request, Status};

use crate::{Ack, CommandKey, Error};

pub use tercet_grpc_status::FieldViolations;
pub use tercet_protocol::{
    request::{bad_request, complete},
    v1,
};

/// Returns the key of a command with this `context`. The request must have a deadline, and the context must have this
/// `direction`. Adds all invalid fields to `violations`.
pub fn command_key<T>(
    request: &Request<T>,
    context: Option<&CommandContext>,
    direction: Direction,
    violations: &mut FieldViolations,
) -> Option<CommandKey> {
    deadline::require(request, violations);
    let Context {
        saga_id,
        step,
        command_id,
        epoch,
    } = CommandContext::checked(context, direction, violations)?;
    Some(CommandKey {
        saga_id,
        step,
        command_id,
        epoch,
    })
}

/// Converts an ack to the Protobuf message for the command's response.
pub fn command_ack(ack: Ack) -> CommandAck {
    match ack {
        Ack::Accepted => CommandAck::accepted(),
        Ack::InProgress => CommandAck::in_progress(),
        Ack::Decided(outcome) => CommandAck::decided(DecidedOutcome {
            event_id: outcome.event_id.to_string(),
            event_type: outcome.event_type,
            payload: outcome.payload.to_string(),
            headers: outcome.headers.into_iter().collect(),
        }),
    }
}

/// Returns the gRPC status of a command that has no ack. Internal texts are logged, not returned.
pub fn status(error: &Error) -> Status {
    let problem = match error {
        Error::AlreadyUndone => step_already_undone(),
        Error::StaleEpoch { highest } => stale_epoch(*highest),
        _ if error.is_transient() => unavailable(ERRORS, error),
        Error::Aborted
        | Error::Database(_)
        | Error::Guard(_)
        | Error::Outbox(_)
        | Error::Event(_) => internal(ERRORS, error),
    };
    problem.into_status()
}

/// Returns the type and the payload of an event: the message's full name, and its ProtoJSON.
pub fn to_json<M: Name + Serialize>(
    message: &M,
) -> serde_json::Result<(String, serde_json::Value)> {
    Ok((M::full_name(), serde_json::to_value(message)?))
}

#[cfg(test)]
mod tests {
    use tercet_protocol::command as contract;
    use tonic::Code;

    use super::*;
    use crate as library;

    /// The contracts are an optional dependency, so both name the headers.
    #[test]
    fn library_and_contracts_name_the_same_outcome_headers() {
        for (written, read) in [
            (library::SAGA_ID_HEADER, contract::SAGA_ID_HEADER),
            (library::COMMAND_ID_HEADER, contract::COMMAND_ID_HEADER),
            (library::OUTCOME_HEADER, contract::OUTCOME_HEADER),
            (library::FINAL, contract::FINAL),
            (library::INFO, contract::INFO),
            (
                library::CORRELATION_ID_HEADER,
                contract::CORRELATION_ID_HEADER,
            ),
        ] {
            assert_eq!(written, read);
        }
    }

    #[test]
    fn only_transient_errors_are_unavailable() {
        let not_json = serde_json::from_str::<u8>("").unwrap_err();
        for (error, code) in [
            (Error::AlreadyUndone, Code::FailedPrecondition),
            (Error::StaleEpoch { highest: 2 }, Code::FailedPrecondition),
            (Error::Aborted, Code::Unavailable),
            (Error::Event(not_json), Code::Internal),
        ] {
            assert_eq!(status(&error).code(), code, "{error}");
        }
    }
}
