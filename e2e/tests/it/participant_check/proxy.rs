//! A proxy that gives a real participant a fault, or makes it slow.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
};

use tercet_client::remote::Remote;
use tercet_contracts::{
    command::STALE_EPOCH,
    payment::v1::{
        self as payment,
        payment_service_server::{PaymentService, PaymentServiceServer},
    },
    saga::v1::{
        CommandAck, CommandContext, ExecuteRequest, ExecuteResponse,
        participant_service_server::{ParticipantService, ParticipantServiceServer},
    },
};
use tercet_grpc_status::decode;
use tokio::task::JoinSet;
use tonic::{
    Request, Response, Status,
    transport::{Server, server::TcpIncoming},
};
use uuid::Uuid;

use crate::fixture::SOON;

#[derive(Clone, Copy)]
pub(super) enum Behaviour {
    /// Within the protocol: the first ack of each undo is lost, and a command stays open for three repetitions.
    Slow,
    /// Commands whose IDs end like this are always accepted.
    NoGuard(&'static [&'static str]),
    NoEpochCheck,
    WrongOrderId,
    WrongPaymentId,
}

#[derive(Clone)]
struct Proxy {
    participant: Remote,
    behaviour: Behaviour,
    /// By command ID.
    acks: Arc<Mutex<HashMap<String, usize>>>,
}

/// Its URL. It serves until the tasks are dropped.
pub(super) fn start(participant_url: &str, behaviour: Behaviour) -> (String, JoinSet<()>) {
    let proxy = Proxy {
        participant: Remote::new("participant", participant_url, SOON).unwrap(),
        behaviour,
        acks: Arc::default(),
    };
    let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
    let url = format!("http://{}", incoming.local_addr().unwrap());
    let server = Server::builder()
        .add_service(tonic_health::server::health_reporter().1)
        .add_service(PaymentServiceServer::new(proxy.clone()))
        .add_service(ParticipantServiceServer::new(proxy))
        .serve_with_incoming(incoming.with_nodelay(Some(true)));
    let mut tasks = JoinSet::new();
    tasks.spawn(async { server.await.unwrap() });
    (url, tasks)
}

impl Proxy {
    /// Always maps an ID to the same other one, so that only the replies are wrong.
    fn change_id(&self, field: &str, id: &mut String) {
        if let (Behaviour::WrongOrderId, "order_id") | (Behaviour::WrongPaymentId, "payment_id") =
            (self.behaviour, field)
        {
            *id = Uuid::from_u128(Uuid::parse_str(id).unwrap().as_u128() ^ (1 << 40)).to_string();
        }
    }

    fn change_ack(
        &self,
        context: Option<CommandContext>,
        ack: Result<CommandAck, Status>,
    ) -> Result<CommandAck, Status> {
        let id = context.unwrap_or_default().command_id;
        match (self.behaviour, ack) {
            (Behaviour::Slow, Ok(ack)) => {
                let mut acks = self.acks.lock().unwrap();
                let count = acks.entry(id.clone()).or_default();
                *count += 1;
                match count {
                    1 if id.ends_with(":backward") => Err(Status::unavailable("the ack is lost")),
                    ..=4 if ack.decided.is_some() => Ok(CommandAck::in_progress()),
                    _ => Ok(ack),
                }
            }
            (Behaviour::NoGuard(endings), Ok(_))
                if endings.iter().any(|ending| id.ends_with(ending)) =>
            {
                Ok(CommandAck::accepted())
            }
            (Behaviour::NoEpochCheck, Err(status)) if decode(&status).reason == STALE_EPOCH => {
                Ok(CommandAck::in_progress())
            }
            (_, ack) => ack,
        }
    }
}

macro_rules! forward {
    ($service:ident by $client:ident { $($method:ident($request:ty $(, $id:ident)*) -> $response:ty;)+ }) => {
        #[tonic::async_trait]
        impl $service for Proxy {
            $(async fn $method(&self, request: Request<$request>) -> Result<Response<$response>, Status> {
                let mut request = self.participant.request(request.into_inner());
                $(self.change_id(stringify!($id), &mut request.get_mut().$id);)*
                let context = request.get_ref().context.clone();
                let answer = self.participant.$client().$method(request).await;
                let ack = answer.map(|response| response.into_inner().ack.unwrap());
                let mut response = Response::new(<$response>::default());
                response.get_mut().ack = Some(self.change_ack(context, ack)?);
                Ok(response)
            })+
        }
    };
}

forward!(PaymentService by payment_service {
    charge_payment(payment::ChargePaymentRequest, payment_id, order_id) -> payment::ChargePaymentResponse;
    hold_payment(payment::HoldPaymentRequest, payment_id, order_id) -> payment::HoldPaymentResponse;
    capture_payment(payment::CapturePaymentRequest, payment_id) -> payment::CapturePaymentResponse;
    refund_payment(payment::RefundPaymentRequest, payment_id, order_id) -> payment::RefundPaymentResponse;
    refund_return(payment::RefundReturnRequest, payment_id, order_id) -> payment::RefundReturnResponse;
});

forward!(ParticipantService by participant {
    execute(ExecuteRequest, subject_id) -> ExecuteResponse;
});
