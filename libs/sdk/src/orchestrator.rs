//! What the engine needs from an orchestrator whose sagas send [`Command`]s and run [`Sql`].

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use prost::Name as _;
use serde_json::json;
use sqlx::{PgConnection, types::Json};
use tercet_inbox::{Envelope, HandleError, Handled};
use tercet_outbox::{NewEvent, Wake};
use tercet_protocol::v1::{self as pb, participant_service_client::ParticipantServiceClient};
use tercet_saga::Saga;
use tercet_saga_postgres::{
    Ack, BoxError, Engine, OnCommit, OutcomeEvent, Outgoing, Participants, ReadError, SagaRef,
    SendError, Stuck,
};
use tercet_service_kit::{client::Peer, server::MESSAGE_BYTES_MAX};
use tercet_telemetry::spans;
use tracing::Span;
use uuid::Uuid;

use crate::{
    command::{Command, Reply, Sql},
    protocol::{
        client::{self, DEADLINE, in_trace},
        consumer::{Replies, consume},
    },
};

pub(crate) const EXECUTE: &str = "tercet.saga.v1.ParticipantService/Execute";

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Orchestrator {
    pub(crate) peers: Arc<HashMap<&'static str, Peer>>,
    /// Its own topic, for stuck sagas.
    pub(crate) topic: String,
    pub(crate) wake: Wake,
}

impl<S: Saga<Command = Command, Local = Sql, Reply = Reply>> Participants<S> for Orchestrator {
    async fn send(&self, sent: Outgoing<Command>) -> Result<Ack, SendError> {
        let participant = sent.command.participant;
        let unknown = || format!("no URL for {participant}: add it with Service::participant");
        let peer = self.peers.get(participant);
        let peer = peer.ok_or_else(|| SendError::Rejected(unknown()))?;
        let request = pb::ExecuteRequest {
            context: Some(client::context(&sent)),
            name: sent.command.name.to_owned(),
            subject_id: sent.subject_id.to_string(),
            payload: sent.command.payload.to_string(),
        };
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
        let response = client::call(peer, span, EXECUTE, execute).await?;
        let response = response.into_inner();
        match client::ack(response.ack)? {
            // It stands for the event, which may be lost.
            Ack::InProgress if !response.waiting_reason.is_empty() => {
                let (event_type, body) = Reply::Waiting(response.waiting_reason).to_event();
                Ok(Ack::Decided(OutcomeEvent {
                    event_id: Uuid::now_v7(),
                    event_type,
                    saga_id: sent.saga_id,
                    command_id: sent.command_id,
                    payload: body.to_string().into_bytes(),
                    headers: BTreeMap::new(),
                }))
            }
            ack => Ok(ack),
        }
    }

    fn read(&self, outcome: &OutcomeEvent) -> Result<Reply, ReadError> {
        Reply::from_event(&outcome.event_type, &outcome.payload).map_err(|error| ReadError {
            what: format!("invalid {}", outcome.event_type),
            source: Some(error),
        })
    }

    async fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        data: &S::Data,
        Sql(sql): Sql,
    ) -> Result<(), BoxError> {
        let statement = sqlx::query(sql).bind(saga.subject_id).bind(Json(data));
        statement.execute(conn).await?;
        Ok(())
    }

    async fn stuck(&self, conn: &mut PgConnection, stuck: &Stuck) -> Result<OnCommit, BoxError> {
        let (saga_id, event_id) = (stuck.saga.saga_id, Uuid::now_v7());
        // The timeline has this time already.
        let times = sqlx::query_scalar(
            "SELECT count(*) FROM saga_log WHERE saga_id = $1 AND entry = 'STUCK'",
        );
        let event_type = pb::SagaStuck::full_name();
        let event = NewEvent {
            event_id,
            aggregate_type: "saga".to_owned(),
            aggregate_id: saga_id.to_string(),
            aggregate_version: times.bind(saga_id).fetch_one(&mut *conn).await?,
            topic: self.topic.clone(),
            headers: spans::created(&self.topic, &event_id, &event_type),
            event_type,
            payload: json!({
                "sagaId": saga_id,
                "kind": stuck.kind,
                "subjectId": stuck.saga.subject_id,
                "step": stuck.step,
                "reason": stuck.reason,
            }),
        };
        tercet_outbox::enqueue(conn, event).await?;
        let wake = self.wake.clone();
        Ok(OnCommit::new(move || wake.notify()))
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        let span =
            tracing::info_span!("saga", otel.name = occasion, tercet.saga.id = %saga.saga_id);
        in_trace(span, saga.traceparent.as_deref())
    }

    fn committed(&self) {
        self.wake.notify();
    }
}

/// Reads the participants' topics.
pub(crate) struct Outcomes(pub(crate) Engine);

impl tercet_inbox::Handler for Outcomes {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        consume(&self.0, self, envelope).await
    }
}

impl Replies for Outcomes {
    fn is_known(&self, event_type: &str) -> bool {
        event_type == pb::StepWaiting::full_name()
    }

    /// A participant may serve other orchestrators too.
    async fn needs_no_saga(&self, _key: Option<&str>) -> sqlx::Result<bool> {
        Ok(true)
    }
}
