//! How a command reaches its participant: as a function call, or by gRPC.

use std::{
    collections::HashMap,
    sync::{OnceLock, Weak},
    time::{Duration, Instant},
};

use futures::future::BoxFuture;
use prost::Name as _;
use sqlx::PgPool;
use tercet_grpc_status::decode;
use tercet_participant::{self as guard, Direction};
use tercet_protocol::v1::{self as pb, participant_service_client::ParticipantServiceClient};
use tercet_saga_postgres::{
    Ack, OutcomeEvent, Outgoing, SendError,
    protocol::client::{self, DEADLINE, LIMIT, in_trace},
};
use tercet_service_kit::{client::Peer, server::MESSAGE_BYTES_MAX};
use tonic::{Status, metadata::MetadataValue};
use tracing::{Instrument as _, Span};

use crate::{
    command::Command,
    participant::{
        Commands,
        request::{
            BEGIN_WITHIN, Failed, HANDLER_FAILED, IS_COMPLETE, NoAck, QUEUED, Queued, REFUSAL,
            RESULT_UNKNOWN, Request, Response, set_orchestrator,
        },
    },
    restore,
};

pub(crate) const EXECUTE: &str = "tercet.saga.v1.ParticipantService/Execute";
/// How long a local handler may keep one of the engine's sends.
const ANSWER_WITHIN: Duration = Duration::from_millis(500);

/// What the orchestrator learns about its command.
pub(crate) enum Heard {
    Ack(Ack),
    Waiting(String),
    Queued(Queued),
    /// A refusal after an attempt that may have taken effect.
    ResultUnknown {
        reason: String,
        message: String,
    },
}

/// [`Routes`], or in the fault test a call that can be lost.
pub(crate) trait Transport: Send + Sync {
    fn execute<'a>(
        &'a self,
        sent: &'a Outgoing<Command>,
        request: Request,
    ) -> BoxFuture<'a, Result<Heard, SendError>>;

    /// Returns whether this participant is another service.
    fn is_separate(&self, _participant: &str) -> bool {
        false
    }
}

/// The participants in this process, by their names.
pub(crate) type Local = HashMap<&'static str, Commands>;

/// A command goes by gRPC if its participant has a URL, and is a function call otherwise.
pub(crate) struct Routes {
    /// The name of this service.
    pub(crate) name: &'static str,
    pub(crate) remote: HashMap<&'static str, Peer>,
    /// They need the engine, which has these routes. So they are set later, and the engine's task owns them.
    pub(crate) local: OnceLock<Weak<Local>>,
    /// The sagas' database, which is opened after the URLs are checked.
    pub(crate) pool: OnceLock<PgPool>,
}

impl Transport for Routes {
    fn is_separate(&self, participant: &str) -> bool {
        self.remote.contains_key(participant)
    }

    fn execute<'a>(
        &'a self,
        sent: &'a Outgoing<Command>,
        request: Request,
    ) -> BoxFuture<'a, Result<Heard, SendError>> {
        let participant = sent.command.participant;
        let peer = self.remote.get(participant);
        let span = tracing::info_span!(
            "command",
            otel.kind = if peer.is_some() { "client" } else { "internal" },
            tercet.saga.id = %sent.saga_id,
            tercet.saga.step = sent.step,
            tercet.command.id = sent.command_id,
        );
        let span = in_trace(span, sent.traceparent.as_deref());
        if let Some(peer) = peer {
            return Box::pin(call_remote(self, peer, span, sent, request));
        }
        Box::pin(async move {
            let local = self.local.get().and_then(Weak::upgrade);
            let local =
                local.ok_or_else(|| SendError::NoAck("the service has stopped".to_owned()))?;
            let commands = local.get(participant).ok_or_else(|| {
                let remedy = "add it with Service::participant or Service::local_participant";
                SendError::Rejected(format!("no URL for {participant}: {remedy}"))
            })?;
            call_local(commands, sent, request, ANSWER_WITHIN)
                .instrument(span)
                .await
        })
    }
}

pub(crate) async fn call_local(
    commands: &Commands,
    sent: &Outgoing<Command>,
    request: Request,
    within: Duration,
) -> Result<Heard, SendError> {
    let name = sent.command.name;
    let invalid = |why: String| SendError::Rejected(format!("INVALID_REQUEST: {name}: {why}"));
    let entry = commands
        .find(name)
        .map_err(|why| invalid(format!("name: {why}")))?;
    match (entry.named().direction, request.direction) {
        (Direction::Forward, Direction::Backward) => {
            Err(invalid("it is a step's handler, and no undo".to_owned()))
        }
        (Direction::Backward, Direction::Forward) => {
            Err(invalid("it is an undo, and no step's handler".to_owned()))
        }
        _ => entry
            .named()
            .handler
            .check(&request.payload)
            .map_err(|why| invalid(format!("payload: {why}"))),
    }?;
    match entry.submit(request, within).await {
        Ok(Response::Queued(queued)) => Ok(Heard::Queued(queued)),
        Ok(Response::Waiting(reason)) => Ok(Heard::Waiting(reason)),
        Ok(Response::Ack(guard::Ack::Accepted)) => Ok(Heard::Ack(Ack::Accepted)),
        Ok(Response::Ack(guard::Ack::InProgress)) => Ok(Heard::Ack(Ack::InProgress)),
        Ok(Response::Ack(guard::Ack::Decided(kept))) => {
            Ok(Heard::Ack(Ack::Decided(OutcomeEvent {
                event_id: kept.event_id,
                event_type: kept.event_type,
                saga_id: sent.saga_id,
                command_id: sent.command_id.clone(),
                payload: kept.payload.to_string().into_bytes(),
                headers: kept.headers,
            })))
        }
        Err(NoAck::Handler(Failed { error, refusal })) => match refusal {
            Some(reason) => Ok(Heard::ResultUnknown {
                reason,
                message: error,
            }),
            None => Err(handler_failed(&format!("{name} failed: {error}"))),
        },
        Err(NoAck::AlreadyUndone) => Err(SendError::AlreadyUndone),
        Err(NoAck::StaleEpoch { highest }) => Err(SendError::StaleEpoch { highest }),
        Err(NoAck::Service(error)) => Err(SendError::NoAck(error.to_string())),
    }
}

async fn call_remote(
    routes: &Routes,
    peer: &Peer,
    span: Span,
    sent: &Outgoing<Command>,
    request: Request,
) -> Result<Heard, SendError> {
    let message = pb::ExecuteRequest {
        context: Some(client::context(sent)),
        name: sent.command.name.to_owned(),
        subject_id: request.subject_id.to_string(),
        payload: request.payload,
    };
    let execute = |channel| async {
        let mut client =
            ParticipantServiceClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let mut call = peer.request(message.clone(), DEADLINE);
        set_orchestrator(call.metadata_mut(), routes.name);
        if let Some(time) = request.begin_by {
            // Rounded down, so that it has passed at the participant when it has here.
            let within = time.saturating_duration_since(Instant::now()).as_millis();
            let within = u64::try_from(within).unwrap_or(u64::MAX);
            call.metadata_mut().insert(BEGIN_WITHIN, within.into());
        }
        if sent.is_behind {
            call.metadata_mut()
                .insert(IS_COMPLETE, MetadataValue::from_static("?"));
        }
        client.execute(call).await
    };
    let response = match peer.call_idempotent(span, EXECUTE, LIMIT, execute).await {
        Ok(response) => response,
        Err(status) => return from_status(&status),
    };
    let (metadata, response, _) = response.into_parts();
    let ack = client::ack(response.ack)?;
    // Only a success lets a saga go beyond its command.
    let has_succeeded =
        matches!(&ack, Ack::Decided(outcome) if outcome.event_type == pb::StepDone::full_name());
    let pool = routes.pool.get();
    if let Some(pool) = pool.filter(|_| metadata.contains_key(IS_COMPLETE) && !has_succeeded) {
        let lifted = restore::catch_up(pool, sent.saga_id, &sent.command_id).await;
        lifted.map_err(|error| SendError::CannotConnect(error.to_string()))?;
    }
    Ok(match (ack, metadata.get(QUEUED)) {
        (_, Some(value)) => Heard::Queued(Queued::from_metadata(value.as_bytes())),
        (Ack::InProgress, _) if !response.waiting_reason.is_empty() => {
            Heard::Waiting(response.waiting_reason)
        }
        (ack, _) => Heard::Ack(ack),
    })
}

fn from_status(status: &Status) -> Result<Heard, SendError> {
    let mut decoded = decode(status);
    match (decoded.metadata.remove(REFUSAL), client::error(status)) {
        (Some(reason), _) if decoded.reason == RESULT_UNKNOWN.as_str() => {
            Ok(Heard::ResultUnknown {
                reason,
                message: status.message().to_owned(),
            })
        }
        (_, SendError::NoAck(_)) if decoded.reason == HANDLER_FAILED.as_str() => {
            Err(handler_failed(status.message()))
        }
        (_, error) => Err(error),
    }
}

/// The reason is in the text too, because operators look it up.
fn handler_failed(message: &str) -> SendError {
    SendError::HandlerFailed(format!("{}: {message}", HANDLER_FAILED.as_str()))
}
