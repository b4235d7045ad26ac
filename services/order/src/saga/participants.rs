//! Connects the engine to what the sagas act on: the participants by gRPC, and this service's own orders.
//!
//! The engine calls [`send`](Participants::send) after the commit that has saved the command. A call that fails, or
//! whose process crashes, may still have been executed. So the engine sends the command again under the same id, and
//! the participant's guard makes it take effect once.

use std::{collections::BTreeMap, time::Duration};

use serde_json::json;
use sqlx::PgConnection;
use tercet_contracts::command::{INFO, outcome_headers};
use tercet_order_model::{Service, saga::StepInfo};
use tercet_outbox::Wake;
use tercet_saga::Saga;
use tercet_saga_postgres::protocol::client::{self, DEADLINE, in_trace};
use tercet_saga_postgres::{
    Ack, BoxError, LocalStep, OnCommit, OutcomeEvent, Outgoing, Participants, ReadError, SagaRef,
    SendError, Stuck,
};
use tercet_service_kit::{client::Peer, server::MESSAGE_BYTES_MAX};
use tracing::Span;
use uuid::Uuid;

use super::{
    commands::Command,
    data::{Local, SagaData},
    disputes::payment_reports::{PaymentReports, Report},
    local_steps,
    reply::Reply,
    reply_check,
    table::Progress,
};

/// A reservation's time starts with its transaction, and the event's time is taken later in it.
const TTL_TOLERANCE: Duration = Duration::from_secs(5);

/// The sagas reach the participants and this service's own orders through this. It is cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Services {
    /// Each participant has a client, which connects on first use.
    pub(crate) peers: BTreeMap<Service, Peer>,
    /// This saves a payment's sums from an outcome that comes in an ack. Without it, they come only by Kafka.
    pub(crate) reports: Option<PaymentReports>,
    pub(crate) order_topic: String,
    /// Wakes the outbox relay after local steps.
    pub(crate) wake: Wake,
}

impl<S> Participants<S> for Services
where
    S: Saga<Data: SagaData, Command = Command, Local = Local, Reply = Reply>,
{
    async fn send(&self, outgoing: Outgoing<Command>) -> Result<Ack, SendError> {
        let peer = self.peer(outgoing.step)?;
        let context = client::context(&outgoing);
        let rpc = outgoing.command.rpc(context, MESSAGE_BYTES_MAX);
        // `Peer::request` adds the trace context of the current span, so it must run inside the future.
        let call = |channel| async { (rpc.send)(channel, peer.request((), DEADLINE)).await };
        let (ack, progress) = client::call(peer, command_span(&outgoing), rpc.name, call).await?;
        let ack = client::ack(ack)?;
        if let (Ack::InProgress, Some(progress)) = (&ack, progress) {
            return Ok(Ack::Decided(as_event(&outgoing, progress)));
        }
        self.report(&ack).await?;
        Ok(ack)
    }

    fn read(&self, outcome: &OutcomeEvent, data: &S::Data) -> Result<Reply, ReadError> {
        let reply = reply_check::read(outcome)?;
        reply_check::check_ids(outcome, data.purchase())?;
        if let Some(requested) = data.reservation_ttl() {
            check_reservation_ttl(outcome, requested);
        }
        Ok(reply)
    }

    async fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        data: &S::Data,
        local: Local,
    ) -> Result<(), BoxError> {
        let span = &Span::current();
        let step = LocalStep::<'_, S> {
            saga,
            data,
            local,
            span,
        };
        self.run_local_all(conn, vec![step]).await.map(drop)
    }

    async fn run_local_all(
        &self,
        conn: &mut PgConnection,
        steps: Vec<LocalStep<'_, S>>,
    ) -> Result<OnCommit, BoxError> {
        let events = local_steps::run_all(conn, steps, &self.order_topic).await?;
        let wake = self.wake.clone();
        Ok(OnCommit::new(move || wake.committed(events)))
    }

    async fn stuck(&self, conn: &mut PgConnection, stuck: &Stuck) -> Result<OnCommit, BoxError> {
        local_steps::publish_stuck(conn, stuck, &self.order_topic).await?;
        let wake = self.wake.clone();
        Ok(OnCommit::new(move || wake.notify()))
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        let span = tracing::info_span!(
            "saga",
            otel.name = occasion,
            tercet.order.id = %saga.subject_id,
            tercet.saga.id = %saga.saga_id,
        );
        in_trace(span, saga.traceparent.as_deref())
    }
}

impl Services {
    async fn report(&self, ack: &Ack) -> Result<(), SendError> {
        if let (Some(reports), Ack::Decided(outcome)) = (&self.reports, ack)
            && let Ok(Some(report)) = Report::read(&outcome.event_type, &outcome.payload, None)
        {
            let saved = reports.save(report, outcome.event_id).await;
            saved.map_err(|error| SendError::NoAck(error.to_string()))?;
        }
        Ok(())
    }

    fn peer(&self, step: &str) -> Result<&Peer, SendError> {
        StepInfo::find(step)
            .and_then(|step| self.peers.get(&step.service))
            .ok_or_else(|| SendError::Rejected(format!("step {step} has no participant")))
    }
}

/// Makes an event of the progress that an ack reports. The event has an id of its own, because Kafka later delivers the
/// command's reports from the oldest on. If the latest were then a duplicate, the saga would keep an earlier reason.
fn as_event(outgoing: &Outgoing<Command>, progress: Progress) -> OutcomeEvent {
    OutcomeEvent {
        event_id: Uuid::now_v7(),
        payload: json!({ "reason": progress.reason })
            .to_string()
            .into_bytes(),
        event_type: progress.event_type,
        saga_id: outgoing.saga_id,
        command_id: outgoing.command_id.clone(),
        headers: outcome_headers(outgoing.saga_id, &outgoing.command_id, INFO),
    }
}

fn check_reservation_ttl(outcome: &OutcomeEvent, requested: Duration) {
    if let Some(granted) = reply_check::granted_ttl(outcome)
        && granted + TTL_TOLERANCE < requested
    {
        tracing::error!(
            tercet.saga.id = %outcome.saga_id,
            ?granted,
            ?requested,
            "stock is reserved for less time than asked; raise INVENTORY_RESERVATION_MAX_SECONDS"
        );
    }
}

fn command_span(outgoing: &Outgoing<Command>) -> Span {
    let span = tracing::info_span!(
        "command",
        otel.kind = "client",
        tercet.order.id = %outgoing.subject_id,
        tercet.saga.id = %outgoing.saga_id,
        tercet.saga.step = outgoing.step,
        tercet.saga.epoch = outgoing.epoch,
        tercet.command.id = outgoing.command_id,
    );
    in_trace(span, outgoing.traceparent.as_deref())
}
