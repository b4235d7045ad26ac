//! Former names, for programs that were written for an earlier release.
//!
//! Each module has the former names of the module that re-exports it.

use std::{process::ExitCode, time::Duration};

use tercet_order_model::Service;
use tercet_outbox::Wake;
use tercet_service_kit::client::Peer;

use crate::{Settings, app::Watchers, saga::Services};

impl Services {
    /// [`with_peers`](Self::with_peers) for these two participants.
    #[deprecated(since = "0.1.1", note = "use `with_peers`")]
    pub fn new(
        inventory: Peer,
        payment: Peer,
        hold_ttl: Duration,
        order_topic: String,
        wake: Wake,
    ) -> Self {
        let peers = [(Service::Inventory, inventory), (Service::Payment, payment)];
        Self::with_peers(peers.into(), hold_ttl, order_topic, wake)
    }
}

impl Settings {
    /// Asks the running service whether it is ready.
    #[deprecated(
        since = "0.1.1",
        note = "use `tercet_service_kit::admin_http::healthcheck`"
    )]
    pub async fn healthcheck(&self) -> ExitCode {
        tercet_service_kit::admin_http::healthcheck(self.admin_addr).await
    }
}

impl Watchers {
    /// Renamed to [`open_streams`](Self::open_streams).
    #[deprecated(since = "0.1.1", note = "renamed to `open_streams`")]
    pub fn open(&self) -> usize {
        self.open_streams()
    }
}

pub(crate) mod app {
    pub use crate::app::Operation as What;

    /// Renamed to [`Response`](crate::app::Response).
    #[deprecated(since = "0.1.1", note = "renamed to `Response`")]
    pub type Answer = crate::app::Response;

    /// The local steps of the saga that places an order.
    pub mod end_order {
        use sqlx::PgConnection;
        use tercet_outbox::enqueue;

        use crate::{
            app::Error,
            domain::{CancelReason, OrderId, OrderState},
            messaging::events,
            store::orders,
        };

        /// Confirms a pending order and enqueues its event.
        #[deprecated(since = "0.1.1", note = "use `store::orders::confirm`")]
        pub async fn confirm(
            conn: &mut PgConnection,
            id: OrderId,
            topic: &str,
        ) -> Result<(), Error> {
            for order in orders::confirm(conn, &[id]).await? {
                enqueue(conn, events::confirmed(&order, topic)?).await?;
            }
            Ok(())
        }

        /// Cancels a pending order and enqueues its event.
        #[deprecated(since = "0.1.1", note = "use `store::orders::cancel`")]
        pub async fn cancel(
            conn: &mut PgConnection,
            id: OrderId,
            reason: &CancelReason,
            topic: &str,
        ) -> Result<(), Error> {
            let order = orders::cancel(conn, id, OrderState::Pending, reason).await?;
            enqueue(conn, events::cancelled(&order, reason, topic)?).await?;
            Ok(())
        }
    }

    /// The local steps of the saga that cancels a confirmed order.
    pub mod cancel_confirmed {
        use sqlx::PgConnection;

        use crate::{
            app::Error,
            domain::{OrderId, SagaId},
            saga::{cancel_order::Local, local_steps},
            store::StoreError,
        };

        /// Changes the order and enqueues its event.
        #[deprecated(since = "0.1.1", note = "`saga::Services` runs the local steps")]
        pub async fn run(
            conn: &mut PgConnection,
            ids: (OrderId, SagaId),
            local: Local,
            topic: &str,
        ) -> Result<(), Error> {
            let result = local_steps::cancel_order(conn, ids, local, topic).await;
            result.map_err(|error| match error.downcast::<StoreError>() {
                Ok(error) => (*error).into(),
                Err(error) => error
                    .downcast::<tercet_outbox::Error>()
                    .map_or_else(Error::Internal, |error| (*error).into()),
            })
        }
    }
}

pub(crate) mod domain {
    pub use tercet_typed_id::InvalidId;

    /// Moved to `store::Progress`.
    #[deprecated(since = "0.1.1", note = "moved to `store::Progress`")]
    pub type Progress = crate::store::Progress;

    /// Moved to `app::Snapshot`.
    #[deprecated(since = "0.1.1", note = "moved to `app::Snapshot`")]
    pub type Snapshot = crate::app::Snapshot;
}

pub(crate) mod grpc {
    pub use tercet_contracts::ERRORS;
    use tercet_contracts::saga::v1::{self as pb, saga_admin_service_server::SagaAdminService};
    use tonic::{Request, Response, Status};

    use crate::app::App;

    /// Now `tercet_sdk::admin::SagaAdmin`.
    #[derive(Clone, Debug)]
    pub struct SagaAdmin(tercet_sdk::admin::SagaAdmin<App>);

    impl SagaAdmin {
        pub fn new(app: App) -> Self {
            Self(tercet_sdk::admin::SagaAdmin::new(app.pool.clone(), app))
        }
    }

    macro_rules! pass_on {
        ($($rpc:ident($request:ident) -> $response:ident;)*) => {
            #[tonic::async_trait]
            impl SagaAdminService for SagaAdmin {$(
                async fn $rpc(&self, request: Request<pb::$request>) -> Result<Response<pb::$response>, Status> {
                    self.0.$rpc(request).await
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

    use crate::grpc::Orders;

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

pub(crate) mod messaging {
    #![allow(deprecated, reason = "the former type keeps working")]

    use tercet_order_model::Service;

    /// The names of the Kafka topics.
    #[deprecated(since = "0.1.1", note = "use `tercet_order_model::Service::topic`")]
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Topics {
        pub order: String,
        pub payment: String,
        pub inventory: String,
    }

    impl Topics {
        /// `{prefix}.order.events.v1` and so on.
        pub fn new(prefix: &str) -> Self {
            Self {
                order: Service::Order.topic(prefix),
                payment: Service::Payment.topic(prefix),
                inventory: Service::Inventory.topic(prefix),
            }
        }

        /// The topics of payment-service and inventory-service.
        pub fn outcomes(&self) -> Vec<String> {
            vec![self.payment.clone(), self.inventory.clone()]
        }
    }

    /// Moved to `saga::Outcomes`.
    #[deprecated(since = "0.1.1", note = "moved to `saga::Outcomes`")]
    pub type Outcomes = crate::saga::Outcomes;
}

pub(crate) mod replies {
    use std::time::Duration;

    use tercet_saga_postgres::OutcomeEvent;

    use crate::saga::replies::granted_hold;

    /// Renamed to [`granted_hold`].
    #[deprecated(since = "0.1.1", note = "renamed to `granted_hold`")]
    pub fn hold_granted(outcome: &OutcomeEvent) -> Option<Duration> {
        granted_hold(outcome)
    }
}

pub(crate) mod orders {
    use sqlx::PgConnection;

    use crate::{
        domain::{OrderId, OrderState, SagaId},
        store::{
            StoreError,
            orders::{find_saga, revert_cancel},
        },
    };

    /// Renamed to [`find_saga`].
    #[deprecated(since = "0.1.1", note = "renamed to `find_saga`")]
    pub async fn saga_of(
        conn: &mut PgConnection,
        id: OrderId,
    ) -> Result<Option<(SagaId, OrderState)>, StoreError> {
        find_saga(conn, id).await
    }

    /// Renamed to [`revert_cancel`].
    #[deprecated(since = "0.1.1", note = "renamed to `revert_cancel`")]
    pub async fn give_up_cancel(conn: &mut PgConnection, id: OrderId) -> Result<(), StoreError> {
        revert_cancel(conn, id).await
    }
}

pub(crate) mod products {
    use sqlx::PgConnection;

    use crate::{
        domain::Product,
        store::{StoreError, products::insert_missing},
    };

    /// Renamed to [`insert_missing`].
    #[deprecated(since = "0.1.1", note = "renamed to `insert_missing`")]
    pub async fn add(conn: &mut PgConnection, products: &[Product]) -> Result<u64, StoreError> {
        insert_missing(conn, products).await
    }
}
