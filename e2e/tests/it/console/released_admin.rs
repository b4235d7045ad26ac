//! The saga admin API as commit 39093485 served it. A call passes through that release's messages to a real
//! orchestrator, so later fields are dropped and later RPCs are not implemented.

use tercet_contracts::saga::v1::{
    self as pb,
    saga_admin_service_client::SagaAdminServiceClient,
    saga_admin_service_server::{SagaAdminService, SagaAdminServiceServer},
};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;
use tonic::{
    Request, Response, Status,
    transport::{Channel, Server, server::TcpIncoming},
};

struct Proxy(SagaAdminServiceClient<Channel>);

macro_rules! forward {
    ($($method:ident($request:ident) -> $response:ident;)*) => {
        #[tonic::async_trait]
        impl SagaAdminService for Proxy {
            $(async fn $method(&self, request: Request<pb::$request>) -> Result<Response<pb::$response>, Status> {
                let answer = self.0.clone().$method(request.into_inner()).await?;
                Ok(Response::new(answer.into_inner()))
            })*
        }
    };
}

forward! {
    list_sagas(ListSagasRequest) -> ListSagasResponse;
    search_sagas(SearchSagasRequest) -> SearchSagasResponse;
    list_stuck_groups(ListStuckGroupsRequest) -> ListStuckGroupsResponse;
    get_saga(GetSagaRequest) -> GetSagaResponse;
    retry_saga(RetrySagaRequest) -> RetrySagaResponse;
    turn_back_saga(TurnBackSagaRequest) -> TurnBackSagaResponse;
    close_saga(CloseSagaRequest) -> CloseSagaResponse;
}

/// Returns its URL. It serves until the handle is dropped.
pub(super) async fn serve(orchestrator_url: String) -> (String, AbortOnDropHandle<()>) {
    let channel = Channel::from_shared(orchestrator_url).unwrap();
    let proxy = Proxy(SagaAdminServiceClient::new(channel.connect_lazy()));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let server = Server::builder()
        .add_service(SagaAdminServiceServer::new(proxy))
        .serve_with_incoming(TcpIncoming::from(listener));
    let task = tokio_util::task::TaskTracker::new().spawn(async { server.await.unwrap() });
    (url, AbortOnDropHandle::new(task))
}
