//! The orchestrator's side of a command: its context, the call, and what the response means.
//!
//! A gRPC error never proves that the command was not accepted.

use std::time::Duration;

use tercet_grpc_status::{ProxyAnswer, decode};
use tercet_protocol::{
    ERROR_DOMAIN,
    command::{COMMAND_ID_HEADER, HIGHEST_EPOCH, SAGA_ID_HEADER, STALE_EPOCH, STEP_ALREADY_UNDONE},
    v1 as pb,
};
use tercet_saga::{Direction, RETRY_INFIX};
use tercet_service_kit::client::{Peer, is_credential_refused, was_not_processed};
use tercet_telemetry::propagation;
use tonic::{Code, Status, transport::Channel};
use tracing::Span;
use uuid::Uuid;

use crate::{Ack, OutcomeEvent, Outgoing, SendError};

/// The deadline to pass to [`Peer::request`]. A participant only saves a command and acks it, so this is enough.
pub const DEADLINE: Duration = Duration::from_secs(5);
/// The server enforces [`DEADLINE`]; this limit is for a server that no longer responds.
#[doc(hidden)]
pub const LIMIT: Duration = DEADLINE.saturating_add(Duration::from_secs(1));

/// Returns the field `context` of the command's request.
pub fn context<C>(outgoing: &Outgoing<C>) -> pb::CommandContext {
    let direction = match outgoing.direction {
        Direction::Forward => pb::Direction::Forward,
        Direction::Backward => pb::Direction::Backward,
    };
    pb::CommandContext {
        saga_id: outgoing.saga_id.to_string(),
        command_id: outgoing.command_id.clone(),
        step: guarded_step(outgoing),
        direction: direction.into(),
        epoch: outgoing.epoch,
    }
}

/// A command that replaces a refused one needs a guard of its own.
#[doc(hidden)]
pub fn guarded_step<C>(outgoing: &Outgoing<C>) -> String {
    let step = (outgoing.command_id.split(':')).find(|part| part.contains(RETRY_INFIX));
    step.unwrap_or(outgoing.step).to_owned()
}

/// Makes `span` a part of the saga's trace. The parent is stored with the saga, so it outlasts a restart.
pub fn in_trace(span: Span, traceparent: Option<&str>) -> Span {
    let headers = traceparent.map(propagation::stored_headers);
    propagation::set_parent(&span, &headers.unwrap_or_default());
    span
}

/// Makes the RPC `method` within `span`. `send` may be called again with the channel of another instance: the guard
/// decides a command once, whichever instances get it.
pub async fn call<T, F: Future<Output = Result<T, Status>>>(
    peer: &Peer,
    span: Span,
    method: &'static str,
    send: impl Fn(Channel) -> F,
) -> Result<T, SendError> {
    let response = peer.call_idempotent(span, method, LIMIT, send).await;
    response.map_err(|status| error(&status))
}

/// Converts the field `ack` of the response. An invalid ack counts as none: the command is sent again.
pub fn ack(ack: Option<pb::CommandAck>) -> Result<Ack, SendError> {
    let ack = ack.ok_or_else(|| SendError::NoAck("the response has no ack".to_owned()))?;
    match (ack.state(), ack.decided) {
        (pb::command_ack::State::Accepted, _) => Ok(Ack::Accepted),
        (pb::command_ack::State::InProgress, _) => Ok(Ack::InProgress),
        (pb::command_ack::State::Decided, Some(decided)) => {
            Ok(Ack::Decided(outcome(decided).map_err(SendError::NoAck)?))
        }
        (state, _) => Err(SendError::NoAck(format!(
            "the ack has state {} and no outcome",
            state.as_str_name()
        ))),
    }
}

/// The command id comes from the event, not from the command that was sent.
fn outcome(decided: pb::DecidedOutcome) -> Result<OutcomeEvent, String> {
    let header = |name: &str| {
        let value = decided.headers.get(name);
        value.ok_or_else(|| format!("the decided outcome has no {name}"))
    };
    let id = |name: &str, text: &str| {
        Uuid::try_parse(text).map_err(|_| format!("the decided outcome's {name} is not a UUID"))
    };
    Ok(OutcomeEvent {
        event_id: id("event_id", &decided.event_id)?,
        saga_id: id(SAGA_ID_HEADER, header(SAGA_ID_HEADER)?)?,
        command_id: header(COMMAND_ID_HEADER)?.clone(),
        event_type: decided.event_type,
        payload: decided.payload.into_bytes(),
        headers: decided.headers.into_iter().collect(),
    })
}

/// Returns what the status of a failed call means for its command.
#[doc(hidden)]
pub fn error(status: &Status) -> SendError {
    let decoded = decode(status);
    let text = match decoded.reason.as_str() {
        "" => format!("{:?}: {}", status.code(), status.message()),
        reason => format!("{reason}: {}", status.message()),
    };
    // A refused credential and a proxy's answer say nothing about this command: each is an outage, and the saga waits.
    if was_not_processed(status)
        || is_credential_refused(status)
        || ProxyAnswer::of(status).is_some()
    {
        return SendError::CannotConnect(text);
    }
    match (status.code(), decoded.reason.as_str()) {
        (Code::InvalidArgument | Code::Unimplemented, _) => SendError::Rejected(text),
        (Code::FailedPrecondition, reason) if decoded.domain == ERROR_DOMAIN => {
            let highest = decoded.metadata.get(HIGHEST_EPOCH);
            match (reason, highest.and_then(|epoch| epoch.parse().ok())) {
                (STEP_ALREADY_UNDONE, _) => SendError::AlreadyUndone,
                (STALE_EPOCH, Some(highest)) => SendError::StaleEpoch { highest },
                _ => SendError::NoAck(text),
            }
        }
        _ => SendError::NoAck(text),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use tercet_grpc_status::{ErrorDomain, Problem, Reason};
    use tercet_service_kit::server::KEYS_UNAVAILABLE;

    use super::*;

    fn refusal(reason: Reason) -> Problem {
        Problem::new(
            ErrorDomain::new(ERROR_DOMAIN),
            Code::FailedPrecondition,
            reason,
            "no",
        )
    }

    #[test]
    fn errors_of_unknown_effect_are_retried() {
        for code in [
            Code::Unavailable,
            Code::DeadlineExceeded,
            Code::Cancelled,
            Code::ResourceExhausted,
            Code::Internal,
            Code::Unknown,
            Code::FailedPrecondition,
            Code::Aborted,
        ] {
            let error = error(&Status::new(code, "no"));
            assert!(matches!(error, SendError::NoAck(_)), "{code:?}: {error:?}");
        }
    }

    #[test]
    fn refused_credential_is_an_outage() {
        let domain = ErrorDomain::new(ERROR_DOMAIN);
        for status in [
            Status::unauthenticated("no"),
            Status::permission_denied("no"),
            Problem::new(domain, Code::Unavailable, KEYS_UNAVAILABLE, "no").into_status(),
        ] {
            let error = error(&status);
            assert!(matches!(error, SendError::CannotConnect(_)), "{error:?}");
        }
    }

    #[test]
    fn permanent_errors_are_rejections() {
        for code in [Code::InvalidArgument, Code::Unimplemented] {
            let error = error(&Status::new(code, "no"));
            assert!(matches!(error, SendError::Rejected(_)), "{code:?}");
        }
    }

    #[test]
    fn stale_epoch_and_already_undone_are_recognised() {
        let stale = refusal(Reason::new("STALE_EPOCH")).with("highest_epoch", "7");
        assert_eq!(
            error(&stale.into_status()),
            SendError::StaleEpoch { highest: 7 }
        );
        let undone = refusal(Reason::new("STEP_ALREADY_UNDONE"));
        assert_eq!(error(&undone.into_status()), SendError::AlreadyUndone);
    }

    #[test]
    fn decided_ack_takes_the_command_id_from_its_event() {
        let headers = [
            ("ce_sagaid", "01937b1e-0000-7000-8000-000000000001"),
            ("ce_commandid", "own-command"),
        ];
        let headers: HashMap<_, _> = headers
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into();
        let decided = pb::DecidedOutcome {
            event_id: "01937b1e-0000-7000-8000-000000000002".to_owned(),
            event_type: "tercet.events.v1.StockReserved".to_owned(),
            payload: "{}".to_owned(),
            headers,
        };
        let mut response = pb::CommandAck {
            state: pb::command_ack::State::Decided.into(),
            decided: Some(decided),
        };
        let Ok(Ack::Decided(outcome)) = ack(Some(response.clone())) else {
            panic!("not decided");
        };
        assert_eq!(outcome.command_id, "own-command");

        response.decided = None;
        assert!(matches!(ack(Some(response)), Err(SendError::NoAck(_))));
        assert!(matches!(ack(None), Err(SendError::NoAck(_))));
    }
}
