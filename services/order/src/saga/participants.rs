//! The services that sagas act on: the participants by gRPC, and this service's own orders.

use std::{collections::BTreeMap, time::Duration};

use sqlx::PgConnection;
use tercet_order_model::{Service, saga::StepInfo};
use tercet_outbox::Wake;
use tercet_saga_postgres::{
    Ack, BoxError, LocalStep, OnCommit, OutcomeEvent, Outgoing, Participants, ReadError, SagaRef,
    SendError, Stuck,
};
use tercet_sdk::protocol::client::{self, in_trace};
use tercet_service_kit::client::Peer;
use tracing::{Instrument as _, Span};

use super::{
    cancel_order::{self, CancelOrder, ConfirmedOrder},
    commands::{self, Rpc},
    local_steps,
    place_order::{self, OrderInProgress, PlaceOrder},
    place_with_hold::{self, Checkout, PlaceWithHold},
    replies, reply_check,
    return_lines::{self, ReturnLines, Returning},
};

/// A reservation's time starts with its transaction, and the event's time is taken later in it.
const HOLD_TOLERANCE: Duration = Duration::from_secs(5);

/// See the module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Services {
    peers: BTreeMap<Service, Peer>,
    hold_ttl: Duration,
    order_topic: String,
    wake: Wake,
}

impl Services {
    /// `peers` has each participant, and connects on first use. `wake` wakes the outbox relay after local steps.
    pub fn with_peers(
        peers: BTreeMap<Service, Peer>,
        hold_ttl: Duration,
        order_topic: String,
        wake: Wake,
    ) -> Self {
        Self {
            peers,
            hold_ttl,
            order_topic,
            wake,
        }
    }

    async fn publish_stuck(
        &self,
        conn: &mut PgConnection,
        stuck: &Stuck,
    ) -> Result<OnCommit, BoxError> {
        local_steps::publish_stuck(conn, stuck, &self.order_topic).await?;
        let wake = self.wake.clone();
        Ok(OnCommit::new(move || wake.notify()))
    }

    /// The participant that the saga's definition names for this step.
    fn peer(&self, step: &str) -> Result<&Peer, SendError> {
        StepInfo::find(step)
            .and_then(|step| self.peers.get(&step.service))
            .ok_or_else(|| SendError::Rejected(format!("step {step} has no participant")))
    }
}

async fn call(peer: &Peer, rpc: Rpc<'_>, span: Span) -> Result<Ack, SendError> {
    client::ack(client::call(peer, span, rpc.name, rpc.send).await?)
}

impl Participants<CancelOrder> for Services {
    async fn send(&self, outgoing: Outgoing<cancel_order::Command>) -> Result<Ack, SendError> {
        let peer = self.peer(outgoing.step)?;
        let rpc = commands::cancel_order_rpc(peer, &outgoing);
        call(peer, rpc, command_span(&outgoing)).await
    }

    async fn stuck(&self, conn: &mut PgConnection, stuck: &Stuck) -> Result<OnCommit, BoxError> {
        self.publish_stuck(conn, stuck).await
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        saga_span(saga, occasion)
    }

    fn read(&self, outcome: &OutcomeEvent) -> Result<cancel_order::Reply, ReadError> {
        replies::read(outcome)
    }

    fn read_for(
        &self,
        outcome: &OutcomeEvent,
        order: &ConfirmedOrder,
    ) -> Result<cancel_order::Reply, ReadError> {
        let reply = Participants::<CancelOrder>::read(self, outcome)?;
        reply_check::check(
            outcome,
            (order.order_id, order.payment_id, order.reservation_id),
        )?;
        Ok(reply)
    }

    async fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        order: &ConfirmedOrder,
        local: cancel_order::Local,
    ) -> Result<(), BoxError> {
        let (id, topic) = (order.order_id, &self.order_topic);
        let span = tracing::info_span!("cancel_confirmed", tercet.order.id = %id);
        let step = local_steps::cancel_order(conn, (id, saga.saga_id.into()), local, topic);
        step.instrument(span).await
    }

    fn committed(&self) {
        self.wake.notify();
    }
}

impl Participants<PlaceOrder> for Services {
    async fn send(&self, outgoing: Outgoing<place_order::Command>) -> Result<Ack, SendError> {
        let peer = self.peer(outgoing.step)?;
        let rpc = commands::place_order_rpc(peer, &outgoing);
        call(peer, rpc, command_span(&outgoing)).await
    }

    async fn stuck(&self, conn: &mut PgConnection, stuck: &Stuck) -> Result<OnCommit, BoxError> {
        self.publish_stuck(conn, stuck).await
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        saga_span(saga, occasion)
    }

    fn read(&self, outcome: &OutcomeEvent) -> Result<place_order::Reply, ReadError> {
        check_reservation_ttl(outcome, self.hold_ttl);

        replies::read(outcome)
    }

    fn read_for(
        &self,
        outcome: &OutcomeEvent,
        order: &OrderInProgress,
    ) -> Result<place_order::Reply, ReadError> {
        let reply = Participants::<PlaceOrder>::read(self, outcome)?;
        reply_check::check(
            outcome,
            (order.order_id, order.payment_id, order.reservation_id),
        )?;
        Ok(reply)
    }

    async fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        data: &OrderInProgress,
        local: place_order::Local,
    ) -> Result<(), BoxError> {
        let step = LocalStep::<'_, PlaceOrder> {
            saga,
            data,
            local,
            span: &Span::current(),
        };
        self.run_local_all(conn, vec![step]).await.map(drop)
    }

    async fn run_local_all(
        &self,
        conn: &mut PgConnection,
        steps: Vec<LocalStep<'_, PlaceOrder>>,
    ) -> Result<OnCommit, BoxError> {
        let events =
            local_steps::place_order(conn, steps, |it| (it.order_id, ""), &self.order_topic)
                .await?;
        let wake = self.wake.clone();
        Ok(OnCommit::new(move || wake.committed(events)))
    }
}

// It also serves the other sagas that have its data.
impl Participants<PlaceWithHold> for Services {
    async fn send(&self, outgoing: Outgoing<place_with_hold::Command>) -> Result<Ack, SendError> {
        let peer = self.peer(outgoing.step)?;
        let rpc = commands::checkout_rpc(peer, &outgoing)?;
        call(peer, rpc, command_span(&outgoing)).await
    }

    async fn stuck(&self, conn: &mut PgConnection, stuck: &Stuck) -> Result<OnCommit, BoxError> {
        self.publish_stuck(conn, stuck).await
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        saga_span(saga, occasion)
    }

    fn read(&self, outcome: &OutcomeEvent) -> Result<place_with_hold::Reply, ReadError> {
        replies::read_checkout(outcome)
    }

    fn read_for(
        &self,
        outcome: &OutcomeEvent,
        Checkout { order, .. }: &Checkout,
    ) -> Result<place_with_hold::Reply, ReadError> {
        check_reservation_ttl(outcome, Duration::from_secs(order.hold_ttl_seconds.into()));
        let reply = replies::read_checkout(outcome)?;
        let ids = (order.order_id, order.payment_id, order.reservation_id);
        reply_check::check(outcome, ids).map(|()| reply)
    }

    async fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        data: &Checkout,
        local: place_order::Local,
    ) -> Result<(), BoxError> {
        let step = LocalStep::<'_, PlaceWithHold> {
            saga,
            data,
            local,
            span: &Span::current(),
        };
        self.run_local_all(conn, vec![step]).await.map(drop)
    }

    async fn run_local_all(
        &self,
        conn: &mut PgConnection,
        steps: Vec<LocalStep<'_, PlaceWithHold>>,
    ) -> Result<OnCommit, BoxError> {
        let (topic, wake) = (&self.order_topic, self.wake.clone());
        let events =
            local_steps::place_order(conn, steps, |it| (it.order.order_id, &it.reference), topic)
                .await?;
        Ok(OnCommit::new(move || wake.committed(events)))
    }
}

impl Participants<ReturnLines> for Services {
    async fn send(&self, outgoing: Outgoing<return_lines::Command>) -> Result<Ack, SendError> {
        let peer = self.peer(outgoing.step)?;
        let rpc = commands::return_rpc(peer, &outgoing)?;
        call(peer, rpc, command_span(&outgoing)).await
    }

    async fn stuck(&self, conn: &mut PgConnection, stuck: &Stuck) -> Result<OnCommit, BoxError> {
        self.publish_stuck(conn, stuck).await
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        saga_span(saga, occasion)
    }

    fn read(&self, outcome: &OutcomeEvent) -> Result<return_lines::Reply, ReadError> {
        replies::read_return(outcome)
    }

    fn read_for(
        &self,
        outcome: &OutcomeEvent,
        Returning { order, .. }: &Returning,
    ) -> Result<return_lines::Reply, ReadError> {
        let reply = replies::read_return(outcome)?;
        let ids = (order.order_id, order.payment_id, order.reservation_id);
        reply_check::check(outcome, ids).map(|()| reply)
    }

    async fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        data: &Returning,
        local: return_lines::Local,
    ) -> Result<(), BoxError> {
        let ids = (data.order.order_id, saga.saga_id.into());
        local_steps::end_return(conn, ids, local, &self.order_topic).await
    }

    fn committed(&self) {
        self.wake.notify();
    }
}

fn check_reservation_ttl(outcome: &OutcomeEvent, requested: Duration) {
    if let Some(granted) = replies::granted_hold(outcome)
        && granted + HOLD_TOLERANCE < requested
    {
        tracing::error!(
            tercet.saga.id = %outcome.saga_id,
            ?granted,
            ?requested,
            "stock is held for less time than asked; raise INVENTORY_HOLD_MAX_SECONDS"
        );
    }
}

fn command_span<C>(outgoing: &Outgoing<C>) -> Span {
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

fn saga_span(saga: &SagaRef, occasion: &'static str) -> Span {
    let span = tracing::info_span!(
        "saga",
        otel.name = occasion,
        tercet.order.id = %saga.subject_id,
        tercet.saga.id = %saga.saga_id,
    );
    in_trace(span, saga.traceparent.as_deref())
}
