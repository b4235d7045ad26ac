//! The gRPC services, made from the released [`App`].

pub use tercet_contracts::ERRORS;
use tercet_contracts::{
    bulk::v1::{self as bulk, bulk_job_service_server::BulkJobService},
    saga::v1::{self as saga, saga_admin_service_server::SagaAdminService},
};
use tonic::{Request, Response, Status};

use super::app::App;
use crate::layers::grpc::back_office::bulk_jobs;
pub use crate::layers::grpc::{Orders, back_office::dead_letters::InboxAdmin};

impl Orders {
    pub fn new(app: App) -> Self {
        Self { app: app.live }
    }
}

impl InboxAdmin {
    pub fn new(app: App) -> Self {
        Self { app: app.live }
    }
}

#[derive(Clone, Debug)]
pub struct BulkJobs(pub App);

/// Now `tercet_saga_postgres::protocol::admin::SagaAdmin`.
#[derive(Clone, Debug)]
pub struct SagaAdmin(tercet_saga_postgres::protocol::admin::SagaAdmin<App>);

impl SagaAdmin {
    pub fn new(app: App) -> Self {
        Self(tercet_saga_postgres::protocol::admin::SagaAdmin::new(
            app.pool.clone(),
            app,
        ))
    }
}

macro_rules! pass_on {
    ($service:ident for $server:ident in $pb:ident to $target:expr; $($rpc:ident($request:ident) -> $response:ident;)*) => {
        #[tonic::async_trait]
        impl $service for $server {$(
            async fn $rpc(&self, request: Request<$pb::$request>) -> Result<Response<$pb::$response>, Status> {
                let target = $target;
                $service::$rpc(&target(self), request).await
            }
        )*}
    };
}

pass_on! {
    SagaAdminService for SagaAdmin in saga to |admin: &SagaAdmin| admin.0.clone();
    list_sagas(ListSagasRequest) -> ListSagasResponse;
    search_sagas(SearchSagasRequest) -> SearchSagasResponse;
    list_stuck_groups(ListStuckGroupsRequest) -> ListStuckGroupsResponse;
    get_saga(GetSagaRequest) -> GetSagaResponse;
    retry_saga(RetrySagaRequest) -> RetrySagaResponse;
    turn_back_saga(TurnBackSagaRequest) -> TurnBackSagaResponse;
    close_saga(CloseSagaRequest) -> CloseSagaResponse;
}

pass_on! {
    BulkJobService for BulkJobs in bulk to |jobs: &BulkJobs| bulk_jobs::BulkJobs(jobs.0.live.clone());
    prepare_bulk_job(PrepareBulkJobRequest) -> PrepareBulkJobResponse;
    start_bulk_job(StartBulkJobRequest) -> StartBulkJobResponse;
    cancel_bulk_job(CancelBulkJobRequest) -> CancelBulkJobResponse;
    get_bulk_job(GetBulkJobRequest) -> GetBulkJobResponse;
    list_bulk_jobs(ListBulkJobsRequest) -> ListBulkJobsResponse;
}

/// `Orders` with the released types of `OrderService`.
mod released_orders {
    use futures::StreamExt as _;
    use prost::Message;
    use tercet_contracts::{
        current::{self, order::v1::order_service_server::OrderService as Current},
        order::v1::{self as pb, order_service_server::OrderService},
    };
    use tonic::{Request, Response, Status, codegen::BoxStream};

    use super::Orders;

    fn convert<T: Message + Default>(message: &impl Message) -> Result<T, Status> {
        current::convert(message).map_err(|error| Status::internal(error.to_string()))
    }

    fn upgrade<T: Message + Default>(request: Request<impl Message>) -> Result<Request<T>, Status> {
        let message = convert(request.get_ref())?;
        Ok(request.map(|_| message))
    }

    macro_rules! pass_on {
        ($($rpc:ident($request:ident) -> $response:ident;)*) => {
            #[tonic::async_trait]
            impl OrderService for Orders {
                type WatchOrderStream = BoxStream<pb::WatchOrderResponse>;

                async fn watch_order(
                    &self,
                    request: Request<pb::WatchOrderRequest>,
                ) -> Result<Response<Self::WatchOrderStream>, Status> {
                    let response = Current::watch_order(self, upgrade(request)?).await?;
                    Ok(response.map(|states| states.map(|it| convert(&it?)).boxed()))
                }

                $(async fn $rpc(&self, request: Request<pb::$request>) -> Result<Response<pb::$response>, Status> {
                    let response = Current::$rpc(self, upgrade(request)?).await?;
                    let message = convert(response.get_ref())?;
                    Ok(response.map(|_| message))
                })*
            }
        };
    }

    pass_on! {
        place_order(PlaceOrderRequest) -> PlaceOrderResponse;
        get_order(GetOrderRequest) -> GetOrderResponse;
        list_orders(ListOrdersRequest) -> ListOrdersResponse;
        cancel_order(CancelOrderRequest) -> CancelOrderResponse;
        list_products(ListProductsRequest) -> ListProductsResponse;
    }
}
