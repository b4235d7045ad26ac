//! `OrderService`.

use std::pin::Pin;

use futures::{Stream, StreamExt as _};
use tercet_admin::OperatorAction;
use tercet_contracts::order::v1::{self as pb, order_service_server::OrderService};
use tonic::{Request, Response, Status, metadata::MetadataValue};

use super::{convert, ownership, status::or_archived};
use crate::app::App;

/// Response metadata: an earlier call with this idempotency key did the work.
const IDEMPOTENT_REPLAYED: &str = "idempotent-replayed";

#[derive(Clone, Debug)]
pub struct Orders {
    app: App,
}

impl Orders {
    pub fn new(app: App) -> Self {
        Self { app }
    }
}

#[tonic::async_trait]
impl OrderService for Orders {
    async fn place_order(
        &self,
        mut request: Request<pb::PlaceOrderRequest>,
    ) -> Result<Response<pb::PlaceOrderResponse>, Status> {
        ownership::restrict(&mut request.get_mut().customer_id)?;
        let request = convert::place_order(request);
        let placed = self.app.place_order(request).await?;
        let replayed = placed.is_replayed();
        let mut response = convert::placed(placed);
        response.order.iter_mut().for_each(ownership::redaction());
        Ok(with_replayed(response, replayed))
    }

    async fn get_order(
        &self,
        request: Request<pb::GetOrderRequest>,
    ) -> Result<Response<pb::GetOrderResponse>, Status> {
        let id = convert::order_id(&request.into_inner().order_id)?;
        ownership::check(&self.app, id).await?;
        let order = or_archived(&self.app, self.app.get_order(id).await).await?;
        let mut order = Some(convert::snapshot(order));
        order.iter_mut().for_each(ownership::redaction());
        Ok(Response::new(pb::GetOrderResponse { order }))
    }

    async fn list_orders(
        &self,
        request: Request<pb::ListOrdersRequest>,
    ) -> Result<Response<pb::ListOrdersResponse>, Status> {
        let mut request = request.into_inner();
        ownership::restrict(&mut request.customer_id)?;
        let list = convert::list_orders(&request)?;
        let page = self.app.list_orders(list).await?;
        let mut page = convert::order_page(page, &request.customer_id);
        page.orders.iter_mut().for_each(ownership::redaction());
        Ok(Response::new(page))
    }

    async fn cancel_order(
        &self,
        request: Request<pb::CancelOrderRequest>,
    ) -> Result<Response<pb::CancelOrderResponse>, Status> {
        let operator = OperatorAction::from_metadata(request.metadata())?;
        let request = convert::cancel_order(request)?;
        ownership::check(&self.app, request.order_id).await?;
        let cancelled = self.app.cancel_order_by(request, operator).await;
        let cancelled = or_archived(&self.app, cancelled).await?;
        let mut order = Some(convert::snapshot(cancelled.snapshot));
        order.iter_mut().for_each(ownership::redaction());
        let response = pb::CancelOrderResponse { order };
        Ok(with_replayed(response, cancelled.replayed))
    }

    type WatchOrderStream =
        Pin<Box<dyn Stream<Item = Result<pb::WatchOrderResponse, Status>> + Send>>;

    async fn watch_order(
        &self,
        request: Request<pb::WatchOrderRequest>,
    ) -> Result<Response<Self::WatchOrderStream>, Status> {
        let id = convert::order_id(&request.into_inner().order_id)?;
        ownership::check(&self.app, id).await?;
        let watch = or_archived(&self.app, self.app.watch_order(id).await).await?;
        let redact = ownership::redaction();
        let states = watch.into_stream().map(move |state| {
            let mut order = Some(convert::snapshot(state?));
            order.iter_mut().for_each(&redact);
            Ok(pb::WatchOrderResponse { order })
        });
        Ok(Response::new(Box::pin(states)))
    }

    async fn list_products(
        &self,
        request: Request<pb::ListProductsRequest>,
    ) -> Result<Response<pb::ListProductsResponse>, Status> {
        let list = convert::list_products(&request.into_inner())?;
        let page = self.app.list_products(list).await?;
        Ok(Response::new(convert::product_page(page)))
    }
}

fn with_replayed<T>(response: T, replayed: bool) -> Response<T> {
    let mut response = Response::new(response);
    if replayed {
        let metadata = response.metadata_mut();
        metadata.insert(IDEMPOTENT_REPLAYED, MetadataValue::from_static("true"));
    }
    response
}
