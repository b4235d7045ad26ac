//! The RPC: request → command, ack or error → response.

use std::collections::HashMap;

use sqlx::PgPool;
use tercet_error_chain::redact;
use tercet_grpc_status::{Code, FieldViolations, Problem, Reason};
use tercet_participant::{Ack, CommandKey, Direction, Endpoint, OpenCommand, Participant};
use tercet_protocol::{
    ERRORS,
    current::v1::{self as pb, participant_service_server::ParticipantService},
};
use tercet_service_kit::{
    database::is_transient,
    server::{internal, unavailable},
};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};
use tracing::Instrument as _;
use uuid::Uuid;

use super::{
    attempts::Attempts,
    execute::{Arguments, Named},
    store::{self, Failed},
};
use crate::{
    error::Error,
    protocol::server::{self, command_ack, command_key, complete},
};

/// The handler has refused after an attempt that may have taken effect.
pub(crate) const RESULT_UNKNOWN: Reason = Reason::new("RESULT_UNKNOWN");
/// In the metadata of [`RESULT_UNKNOWN`]: the reason of the refusal.
pub(crate) const REFUSAL: &str = "refusal";
const HANDLER_FAILED: Reason = Reason::new("HANDLER_FAILED");

/// Serves `ParticipantService`.
pub(crate) struct Commands {
    pool: PgPool,
    by_name: HashMap<&'static str, (Named, Endpoint<Named>)>,
    pub(crate) attempts: Attempts,
}

#[tonic::async_trait]
impl ParticipantService for Commands {
    async fn execute(
        &self,
        request: Request<pb::ExecuteRequest>,
    ) -> Result<Response<pb::ExecuteResponse>, Status> {
        let (message, mut violations) = (request.get_ref(), FieldViolations::default());
        let found = self.by_name.get(message.name.as_str());
        let Some((named, endpoint)) = found else {
            let mut names: Vec<_> = self.by_name.keys().copied().collect();
            names.sort_unstable();
            violations.add("name", format!("must be one of: {}", names.join(", ")));
            return Err(server::bad_request(violations));
        };
        let direction = match named.direction {
            Direction::Forward => pb::Direction::Forward,
            Direction::Backward => pb::Direction::Backward,
        };
        let key = command_key(
            &request,
            message.context.as_ref(),
            direction,
            &mut violations,
        );
        let subject_id = Uuid::try_parse(&message.subject_id).map_err(|_| "must be a UUID");
        let subject_id = violations.take("subject_id", subject_id);
        violations.take("payload", named.handler.check(&message.payload));
        let (key, subject_id) = complete(key.zip(subject_id), violations)?;

        let span = tracing::info_span!(
            "handler",
            name = named.name,
            tercet.saga.id = %key.saga_id,
            tercet.saga.step = key.step,
        );
        let arguments = Arguments {
            subject_id,
            payload: request.into_inner().payload,
        };
        let response = self.submit(named, endpoint, key, arguments);
        response.instrument(span).await.map(Response::new)
    }
}

impl Commands {
    /// After `stop`, no outside call begins.
    pub(crate) fn new(
        handlers: &[Named],
        pool: &PgPool,
        participant: &Participant,
        stop: CancellationToken,
    ) -> crate::Result<Self> {
        let mut by_name = HashMap::new();
        for named in handlers {
            let endpoint = participant.endpoint(named.clone());
            if by_name
                .insert(named.name, (named.clone(), endpoint))
                .is_some()
            {
                return Err(format!("two handlers have the name {}", named.name).into());
            }
        }
        Ok(Self {
            pool: pool.clone(),
            by_name,
            attempts: Attempts::new(participant.clone(), stop),
        })
    }

    async fn submit(
        &self,
        named: &Named,
        endpoint: &Endpoint<Named>,
        key: CommandKey,
        arguments: Arguments,
    ) -> Result<pb::ExecuteResponse, Status> {
        let command = OpenCommand::new(key.saga_id, &key.step, &key.command_id, named.direction);
        let ack = endpoint.submit(key, arguments.clone()).await;
        let ack = ack.map_err(|error| status(named, &error))?;
        let (mut waiting_reason, mut failed) = (None, None);
        if ack == Ack::InProgress {
            let progress =
                async { store::read_progress(&mut *self.pool.acquire().await?, &command).await };
            (waiting_reason, failed) = progress
                .await
                .map_err(|error| status(named, &error.into()))?;
        }
        let is_open = !matches!(ack, Ack::Decided(_)) && waiting_reason.is_none();
        // An attempt ends after its ack, so its error is the answer to the repetition that starts the next one. The
        // saga then counts each failed attempt once, and backs off.
        if is_open
            && self.attempts.start(named, command, arguments)
            && let Some(failed) = failed
        {
            return Err(failed.into_status(named));
        }
        Ok(pb::ExecuteResponse {
            ack: Some(command_ack(ack)),
            waiting_reason: waiting_reason.unwrap_or_default(),
        })
    }
}

impl Failed {
    fn into_status(self, named: &Named) -> Status {
        let Some(reason) = self.refusal else {
            // Not INTERNAL or UNAVAILABLE: this service works, and its other commands must not be affected.
            let message = format!("{} failed: {}", named.name, self.error);
            return Problem::new(ERRORS, Code::Aborted, HANDLER_FAILED, message).into();
        };
        let problem = Problem::new(ERRORS, Code::FailedPrecondition, RESULT_UNKNOWN, self.error);
        problem.with(REFUSAL, reason).into()
    }
}

fn status(named: &Named, error: &Error) -> Status {
    let cause = error.get_ref();
    match (cause.downcast_ref(), cause.downcast_ref()) {
        (Some(guarded), _) => server::status(guarded),
        (_, Some(database)) if is_transient(database) => unavailable(ERRORS, cause).into(),
        _ => {
            // The caller is the orchestrator, which shows the text to operators.
            let logged = internal(ERRORS, cause);
            let message = format!("{} failed: {}", named.name, redact(&error.to_string()));
            Problem::new(ERRORS, Code::Internal, logged.reason(), message).into()
        }
    }
}
