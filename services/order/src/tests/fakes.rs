//! Fake participants: they record commands and ack them as configured. Also the successful outcome of each step.

use std::{
    collections::HashMap,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use prost::{Message, Name};
use serde::Serialize;
use tercet_contracts::{
    events::v1 as events,
    inventory::v1::{
        self as inventory,
        inventory_service_server::{InventoryService, InventoryServiceServer},
        restock_service_server::{RestockService, RestockServiceServer},
    },
    payment::v1::{
        self as payment,
        payment_service_server::{PaymentService, PaymentServiceServer},
    },
    saga::v1::{CommandAck, CommandContext, DecidedOutcome, command_ack::State},
};
use tercet_order_model::{
    Service,
    saga::{StepInfo, kind},
};
use tercet_testbed::eventually;
use tokio::net::TcpListener;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status, transport::Server};
use uuid::Uuid;

/// Long, because a consumer group may have to form first.
const WITHIN: Duration = Duration::from_secs(80);

/// The event with which a participant reports that a step has succeeded.
fn success_of(step: &str) -> Event {
    match step {
        "reserve-stock" => Event::of(&events::StockReserved::default()),
        "charge-payment" => Event::of(&events::PaymentCharged::default()),
        "commit-stock" => Event::of(&events::ReservationCommitted::default()),
        "refund-payment" => Event::of(&events::PaymentRefunded::default()),
        "return-stock" => Event::of(&events::StockReturned::default()),
        _ => panic!(
            "in {}, add the outcome of {step} to `success_of`, and its participant to `Fakes::start`",
            file!()
        ),
    }
}

/// An event as it is sent.
#[derive(Clone)]
pub(crate) struct Event {
    pub event_type: String,
    pub payload: String,
}

impl Event {
    pub(crate) fn of<E: Name + Serialize>(event: &E) -> Self {
        Self {
            event_type: E::full_name(),
            payload: serde_json::to_string(event).unwrap(),
        }
    }
}

/// A step that a participant does.
pub(crate) struct RemoteStep {
    pub name: &'static str,
    pub service: Service,
    /// For example `reserve-stock:forward`.
    pub command: String,
    pub success: Event,
}

impl RemoteStep {
    /// Those of one kind of saga, in the order in which they run.
    pub(crate) fn of_saga(kind: &str) -> Vec<Self> {
        StepInfo::all()
            .iter()
            .filter(|step| step.saga == kind && step.service.is_participant())
            .map(|step| Self {
                name: step.name,
                service: step.service,
                command: format!("{}:forward", step.name),
                success: success_of(step.name),
            })
            .collect()
    }

    /// Those that place an order.
    pub(crate) fn placing() -> Vec<Self> {
        Self::of_saga(kind::PLACE_ORDER)
    }

    /// Those that place an order, after the one with this name.
    pub(crate) fn after(name: &str) -> Vec<Self> {
        let mut steps = Self::placing();
        let at = steps.iter().position(|step| step.name == name).unwrap();
        steps.split_off(at + 1)
    }

    /// The one whose success confirms the order.
    pub(crate) fn last() -> Self {
        Self::placing().pop().unwrap()
    }
}

/// All participants, on one port.
#[derive(Clone, Default)]
pub(crate) struct Fakes {
    inner: Arc<Mutex<Inner>>,
}

#[derive(Default)]
struct Inner {
    received: Vec<Received>,
    acks: HashMap<String, FakeAck>,
}

#[derive(Clone, Debug)]
pub(crate) struct Received {
    pub context: CommandContext,
    pub has_deadline: bool,
    encoded: Vec<u8>,
}

impl Received {
    /// The whole command. `T` is the request of its RPC.
    pub(crate) fn request<T: Message + Default>(&self) -> T {
        T::decode(self.encoded.as_slice()).unwrap()
    }
}

/// How a command is acked. By default it is ACCEPTED, and no outcome follows.
#[derive(Clone)]
pub(crate) enum FakeAck {
    Decided(Event),
    Error(Status),
}

impl FakeAck {
    pub(crate) fn decided<E: Name + Serialize>(event: &E) -> Self {
        Self::Decided(Event::of(event))
    }
}

impl Fakes {
    pub(crate) async fn start() -> (Self, SocketAddr) {
        let fakes = Self::default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let server = Server::builder()
            .add_service(InventoryServiceServer::new(fakes.clone()))
            .add_service(RestockServiceServer::new(fakes.clone()))
            .add_service(PaymentServiceServer::new(fakes.clone()))
            .serve_with_incoming(TcpListenerStream::new(listener));
        tokio::spawn(server);
        (fakes, address)
    }

    /// Sets the ack of `command`, for example `reserve-stock:forward`, for all sagas.
    pub(crate) fn respond(&self, command: &str, ack: FakeAck) {
        let mut inner = self.inner.lock().unwrap();
        inner.acks.insert(command.to_owned(), ack);
    }

    /// Waits for a command of this saga, for example `reserve-stock:forward`.
    pub(crate) async fn wait_for(&self, saga_id: &str, command: &str) -> Received {
        let id = format!("{saga_id}:{command}");
        eventually(&format!("command {id}"), WITHIN, async || {
            let received = self.received();
            received.into_iter().find(|it| it.context.command_id == id)
        })
        .await
    }

    pub(crate) fn received(&self) -> Vec<Received> {
        self.inner.lock().unwrap().received.clone()
    }

    fn ack<T: Message>(
        &self,
        request: &Request<T>,
        context: Option<CommandContext>,
    ) -> Result<Option<CommandAck>, Status> {
        let context = context.expect("every command has a context");
        let key = context.command_id[37..].to_owned();
        let mut inner = self.inner.lock().unwrap();
        inner.received.push(Received {
            context: context.clone(),
            has_deadline: request.metadata().contains_key("grpc-timeout"),
            encoded: request.get_ref().encode_to_vec(),
        });
        match inner.acks.get(&key) {
            None => Ok(Some(CommandAck {
                state: State::Accepted.into(),
                decided: None,
            })),
            Some(FakeAck::Error(status)) => Err(status.clone()),
            Some(FakeAck::Decided(event)) => Ok(Some(CommandAck {
                state: State::Decided.into(),
                decided: Some(decided(&context, event)),
            })),
        }
    }
}

/// The same for every ack of a command, because a command has one outcome.
pub(crate) fn decided_id(command_id: &str) -> Uuid {
    Uuid::new_v5(&Uuid::NAMESPACE_OID, command_id.as_bytes())
}

fn decided(context: &CommandContext, event: &Event) -> DecidedOutcome {
    let headers = [
        ("ce_sagaid", &context.saga_id),
        ("ce_commandid", &context.command_id),
    ];
    DecidedOutcome {
        event_id: decided_id(&context.command_id).to_string(),
        event_type: event.event_type.clone(),
        payload: event.payload.clone(),
        headers: headers
            .map(|(name, value)| (name.to_owned(), value.clone()))
            .into(),
    }
}

macro_rules! command {
    ($self:ident, $request:ident, $($response:ident)::+) => {{
        let context = $request.get_ref().context.clone();
        let ack = $self.ack(&$request, context)?;
        #[allow(clippy::needless_update, reason = "only some responses have further fields")]
        Ok(Response::new($($response)::+ { ack, ..Default::default() }))
    }};
}

#[tonic::async_trait]
impl InventoryService for Fakes {
    async fn reserve_stock(
        &self,
        request: Request<inventory::ReserveStockRequest>,
    ) -> Result<Response<inventory::ReserveStockResponse>, Status> {
        command!(self, request, inventory::ReserveStockResponse)
    }

    async fn commit_reservation(
        &self,
        request: Request<inventory::CommitReservationRequest>,
    ) -> Result<Response<inventory::CommitReservationResponse>, Status> {
        command!(self, request, inventory::CommitReservationResponse)
    }

    async fn release_reservation(
        &self,
        request: Request<inventory::ReleaseReservationRequest>,
    ) -> Result<Response<inventory::ReleaseReservationResponse>, Status> {
        command!(self, request, inventory::ReleaseReservationResponse)
    }

    async fn return_stock(
        &self,
        request: Request<inventory::ReturnStockRequest>,
    ) -> Result<Response<inventory::ReturnStockResponse>, Status> {
        command!(self, request, inventory::ReturnStockResponse)
    }

    async fn get_reservation(
        &self,
        _: Request<inventory::GetReservationRequest>,
    ) -> Result<Response<inventory::GetReservationResponse>, Status> {
        Err(Status::unimplemented("not a command"))
    }

    async fn get_stock(
        &self,
        _: Request<inventory::GetStockRequest>,
    ) -> Result<Response<inventory::GetStockResponse>, Status> {
        Err(Status::unimplemented("not a command"))
    }

    async fn list_stock(
        &self,
        _: Request<inventory::ListStockRequest>,
    ) -> Result<Response<inventory::ListStockResponse>, Status> {
        Err(Status::unimplemented("not a command"))
    }

    async fn adjust_stock(
        &self,
        _: Request<inventory::AdjustStockRequest>,
    ) -> Result<Response<inventory::AdjustStockResponse>, Status> {
        Err(Status::unimplemented("not a command"))
    }

    async fn shard_stock(
        &self,
        _: Request<inventory::ShardStockRequest>,
    ) -> Result<Response<inventory::ShardStockResponse>, Status> {
        Err(Status::unimplemented("not a command"))
    }
}

#[tonic::async_trait]
impl PaymentService for Fakes {
    async fn charge_payment(
        &self,
        request: Request<payment::ChargePaymentRequest>,
    ) -> Result<Response<payment::ChargePaymentResponse>, Status> {
        command!(self, request, payment::ChargePaymentResponse)
    }

    async fn refund_payment(
        &self,
        request: Request<payment::RefundPaymentRequest>,
    ) -> Result<Response<payment::RefundPaymentResponse>, Status> {
        command!(self, request, payment::RefundPaymentResponse)
    }

    async fn hold_payment(
        &self,
        request: Request<payment::HoldPaymentRequest>,
    ) -> Result<Response<payment::HoldPaymentResponse>, Status> {
        command!(self, request, payment::HoldPaymentResponse)
    }

    async fn capture_payment(
        &self,
        request: Request<payment::CapturePaymentRequest>,
    ) -> Result<Response<payment::CapturePaymentResponse>, Status> {
        command!(self, request, payment::CapturePaymentResponse)
    }

    async fn refund_return(
        &self,
        request: Request<payment::RefundReturnRequest>,
    ) -> Result<Response<payment::RefundReturnResponse>, Status> {
        command!(self, request, payment::RefundReturnResponse)
    }
}

#[tonic::async_trait]
impl RestockService for Fakes {
    async fn restock_lines(
        &self,
        request: Request<inventory::RestockLinesRequest>,
    ) -> Result<Response<inventory::RestockLinesResponse>, Status> {
        command!(self, request, inventory::RestockLinesResponse)
    }
}
