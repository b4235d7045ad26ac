//! The RPC: request → command, ack or error → response.

use std::collections::HashMap;

use sqlx::PgPool;
use tercet_grpc_status::FieldViolations;
use tercet_participant::{Ack, Direction, Endpoint};
use tercet_protocol::{
    ERRORS,
    v1::{self as pb, participant_service_server::ParticipantService},
};
use tercet_service_kit::{
    database::is_transient,
    server::{internal, unavailable},
};
use tonic::{Request, Response, Status};
use uuid::Uuid;

use super::execute::Named;
use crate::{
    error::Error,
    protocol::server::{self, command_ack, command_key, complete},
};

/// Serves `ParticipantService`.
pub(crate) struct Commands {
    pub(crate) pool: PgPool,
    pub(crate) by_name: HashMap<&'static str, (Named, Endpoint<Named>)>,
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

        let (saga_id, step) = (key.saga_id, key.step.clone());
        let submitted = endpoint.submit(key, (subject_id, request.into_inner().payload));
        let ack = submitted.await.map_err(|error| status(&error))?;
        let mut waiting_reason = None;
        if ack == Ack::InProgress {
            let reason = "SELECT reason FROM waiting_commands WHERE saga_id = $1 AND step = $2";
            let reason = sqlx::query_scalar(reason).bind(saga_id).bind(step);
            let reason = reason.fetch_optional(&self.pool).await;
            waiting_reason = reason.map_err(|error| status(&error.into()))?;
        }
        Ok(Response::new(pb::ExecuteResponse {
            ack: Some(command_ack(ack)),
            waiting_reason: waiting_reason.unwrap_or_default(),
        }))
    }
}

fn status(error: &Error) -> Status {
    let error = error.get_ref();
    match (error.downcast_ref(), error.downcast_ref()) {
        (Some(guarded), _) => server::status(guarded),
        (_, Some(database)) if is_transient(database) => unavailable(ERRORS, error).into(),
        _ => internal(ERRORS, error).into(),
    }
}
