//! How a command reaches its participant.

use std::collections::HashMap;

use futures::future::BoxFuture;
use tercet_protocol::current::v1::{
    self as pb, participant_service_client::ParticipantServiceClient,
};
use tercet_saga_postgres::Outgoing;
use tercet_service_kit::{client::Peer, server::MESSAGE_BYTES_MAX};
use tonic::Status;

use crate::{
    command::Command,
    protocol::client::{DEADLINE, LIMIT, in_trace},
};

pub(crate) const EXECUTE: &str = "tercet.saga.v1.ParticipantService/Execute";

/// gRPC, or in the fault sweep a direct call.
pub(crate) trait Transport: Send + Sync {
    fn execute<'a>(
        &'a self,
        sent: &'a Outgoing<Command>,
        request: pb::ExecuteRequest,
    ) -> BoxFuture<'a, Result<pb::ExecuteResponse, Status>>;
}

/// The participants by their names.
pub(crate) struct Grpc(pub(crate) HashMap<&'static str, Peer>);

impl Transport for Grpc {
    fn execute<'a>(
        &'a self,
        sent: &'a Outgoing<Command>,
        request: pb::ExecuteRequest,
    ) -> BoxFuture<'a, Result<pb::ExecuteResponse, Status>> {
        Box::pin(async move {
            let participant = sent.command.participant;
            let unknown = || format!("no URL for {participant}: add it with Service::participant");
            let peer = self.0.get(participant);
            let peer = peer.ok_or_else(|| Status::unimplemented(unknown()))?;
            let span = tracing::info_span!(
                "command",
                otel.kind = "client",
                tercet.saga.id = %sent.saga_id,
                tercet.saga.step = sent.step,
                tercet.command.id = sent.command_id,
            );
            let execute = |channel| async {
                let client = ParticipantServiceClient::new(channel);
                let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
                client
                    .execute(peer.request(request.clone(), DEADLINE))
                    .await
            };
            let span = in_trace(span, sent.traceparent.as_deref());
            let response = peer.call_idempotent(span, EXECUTE, LIMIT, execute).await?;
            Ok(response.into_inner())
        })
    }
}
