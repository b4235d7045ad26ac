//! `SagaAdmin` with the released types of `SagaAdminService`, for programs that were written for them.

use prost::Message;
use tercet_protocol::{
    ERRORS,
    current::{self, v1::saga_admin_service_server::SagaAdminService as Current},
    v1::{self as pb, saga_admin_service_server::SagaAdminService},
};
use tercet_service_kit::server::internal;
use tonic::{Request, Response, Status};

use super::{Intervene, SagaAdmin};

fn convert<T: Message + Default>(message: &impl Message) -> Result<T, Status> {
    current::convert(message).map_err(|error| internal(ERRORS, &error).into())
}

macro_rules! pass_on {
    ($($rpc:ident($request:ident) -> $response:ident;)*) => {
        #[tonic::async_trait]
        impl<I: Intervene> SagaAdminService for SagaAdmin<I> {$(
            async fn $rpc(&self, request: Request<pb::$request>) -> Result<Response<pb::$response>, Status> {
                let (metadata, extensions, message) = request.into_parts();
                let request = Request::from_parts(metadata, extensions, convert(&message)?);
                let response = Current::$rpc(self, request).await?;
                Ok(Response::new(convert(response.get_ref())?))
            }
        )*}
    };
}

pass_on! {
    list_sagas(ListSagasRequest) -> ListSagasResponse;
    search_sagas(SearchSagasRequest) -> SearchSagasResponse;
    list_stuck_groups(ListStuckGroupsRequest) -> ListStuckGroupsResponse;
    get_saga(GetSagaRequest) -> GetSagaResponse;
    retry_saga(RetrySagaRequest) -> RetrySagaResponse;
    turn_back_saga(TurnBackSagaRequest) -> TurnBackSagaResponse;
    close_saga(CloseSagaRequest) -> CloseSagaResponse;
}
