//! The RPC: protobuf to [`Request`], and the answer back.

use std::time::{Duration, Instant};

use sqlx::PgPool;
use tercet_grpc_status::{Code, FieldViolations, Problem};
use tercet_participant::{Ack, Direction};
use tercet_protocol::{
    ERRORS,
    command::{stale_epoch, step_already_undone},
    v1::{self as pb, participant_service_server::ParticipantService},
};
use tercet_service_kit::server::unavailable;
use tonic::{
    Extensions, Status,
    metadata::{MetadataMap, MetadataValue},
};
use uuid::Uuid;

use super::{
    commands::Commands,
    request::{
        BEGIN_WITHIN, Failed, Follows, HANDLER_FAILED, IS_COMPLETE, NoAck, QUEUED, REFUSAL,
        RESULT_UNKNOWN, Request, Response, orchestrator,
    },
};
use crate::{restore, retention};
use tercet_participant::protocol::{self as server, command_ack, command_key, complete};

/// Before the caller's deadline, which would count towards its circuit breaker.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// Serves `ParticipantService`.
pub(crate) struct Server {
    pub(crate) commands: Commands,
    pub(crate) pool: PgPool,
    pub(crate) retention: Option<Duration>,
}

#[tonic::async_trait]
impl ParticipantService for Server {
    async fn execute(
        &self,
        call: tonic::Request<pb::ExecuteRequest>,
    ) -> Result<tonic::Response<pb::ExecuteResponse>, Status> {
        let (message, mut violations) = (call.get_ref(), FieldViolations::default());
        let Some(entry) = violations.take("name", self.commands.find(&message.name)) else {
            return Err(server::bad_request(violations));
        };
        let named = entry.named();
        let direction = match named.direction {
            Direction::Forward => pb::Direction::Forward,
            Direction::Backward => pb::Direction::Backward,
        };
        let key = command_key(&call, message.context.as_ref(), direction, &mut violations);
        let subject_id = Uuid::try_parse(&message.subject_id).map_err(|_| "must be a UUID");
        let subject_id = violations.take("subject_id", subject_id);
        violations.take("payload", named.handler.check(&message.payload));
        let (key, subject_id) = complete(key.zip(subject_id), violations)?;
        retention::check(&self.pool, self.retention, key.saga_id).await?;

        let (mut metadata, mut both_were_restored) = (MetadataMap::new(), false);
        if call.metadata().contains_key(IS_COMPLETE) {
            let is_complete = restore::is_complete(&self.pool, key.saga_id).await;
            both_were_restored = !is_complete.map_err(|error| unavailable(ERRORS, &error))?;
            if !both_were_restored {
                metadata.insert(IS_COMPLETE, MetadataValue::from_static("true"));
            }
        }
        let within = call.metadata().get(BEGIN_WITHIN);
        let within = within.and_then(|millis| millis.to_str().ok()?.parse().ok());
        let orchestrator = Some(orchestrator(call.metadata()).to_owned());
        let payload = call.into_inner().payload;
        let request = Request {
            key,
            direction: named.direction,
            subject_id,
            payload,
            follows: Follows::Unknown,
            orchestrator,
            is_first: false,
            is_behind: both_were_restored,
            begin_by: within
                .and_then(|millis| Instant::now().checked_add(Duration::from_millis(millis))),
        };
        let (ack, waiting_reason) = match entry.submit(request, ANSWER_WITHIN).await {
            Ok(Response::Ack(ack)) => (ack, String::new()),
            Ok(Response::Waiting(reason)) => (Ack::InProgress, reason),
            Ok(Response::Queued(queued)) => {
                metadata.insert(QUEUED, MetadataValue::from_static(queued.to_metadata()));
                (Ack::InProgress, String::new())
            }
            Err(error) => return Err(status(named.name, error)),
        };
        let message = pb::ExecuteResponse {
            ack: Some(command_ack(ack)),
            waiting_reason,
        };
        Ok(tonic::Response::from_parts(
            metadata,
            message,
            Extensions::new(),
        ))
    }
}

fn status(name: &str, error: NoAck) -> Status {
    let problem = match error {
        // Not INTERNAL or UNAVAILABLE: this service works, and its other commands must not be affected.
        NoAck::Handler(Failed {
            error,
            refusal: None,
        }) => Problem::new(
            ERRORS,
            Code::Aborted,
            HANDLER_FAILED,
            format!("{name} failed: {error}"),
        ),
        NoAck::Handler(Failed {
            error,
            refusal: Some(reason),
        }) => Problem::new(ERRORS, Code::FailedPrecondition, RESULT_UNKNOWN, error)
            .with(REFUSAL, reason),
        NoAck::AlreadyUndone => step_already_undone(),
        NoAck::StaleEpoch { highest } => stale_epoch(highest),
        NoAck::Service(error) => match error.get_ref().downcast_ref() {
            Some(of_guard) => return server::status(of_guard),
            None => unavailable(ERRORS, error.get_ref()),
        },
    };
    problem.into()
}
