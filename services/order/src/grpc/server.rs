//! Each RPC of `OrderService` converts its request, calls a use case, and converts the result.

use futures::StreamExt as _;
use tercet_contracts::order::v1::{self as pb, order_service_server::OrderService};
use tercet_idempotency::Key;
use tonic::{Request, Response, Status, codegen::BoxStream, metadata::MetadataValue};

use super::{after_sale, convert, ownership, quoted_key, status::or_archived, view};
use crate::{
    app::{App, Asker, Shipping, Until},
    domain::{Draft, Order, OrderId},
    error::Error,
};

/// This key in the metadata of a response says that an earlier call with the same idempotency key did the work.
const IDEMPOTENT_REPLAYED: &str = "idempotent-replayed";

#[derive(Clone, Debug)]
pub(crate) struct Orders {
    pub(crate) app: App,
}

impl Orders {
    /// Returns the order if the caller may see it.
    async fn find(&self, id: &str) -> Result<Order, Status> {
        let id = convert::order_id(id)?;
        ownership::check(&self.app, id).await?;
        or_archived(&self.app, self.app.get_order(id).await).await
    }

    async fn current(&self, id: OrderId) -> Result<Option<pb::Order>, Status> {
        let order = or_archived(&self.app, self.app.get_order(id).await).await?;
        Ok(Some(redacted(view::order(order))))
    }

    async fn quote(&self, draft: Draft) -> Result<pb::PlaceOrderResponse, Status> {
        let order = self.app.quote(draft).await?;
        let missing = self.app.missing_lines(&order).await;
        Ok(pb::PlaceOrderResponse {
            order: Some(redacted(view::quote(&order))),
            in_stock: missing.as_ref().map(Vec::is_empty),
            missing_lines: view::missing_lines(missing.unwrap_or_default()),
        })
    }

    async fn has_return(&self, order_id: &str, key: Key) -> Result<bool, Error> {
        let Ok(id) = OrderId::parse(order_id) else {
            return Ok(false);
        };
        let returns = match self.app.get_order(id).await {
            Err(Error::OrderNotFound(_)) => return Ok(false),
            order => order?.after_sale.returns,
        };
        Ok(returns.iter().any(|known| known.key == key.as_str()))
    }

    async fn ship<T>(
        &self,
        call: &Request<T>,
        id: OrderId,
        request: Shipping,
    ) -> Result<Response<Option<pb::Order>>, Status> {
        let asker = ownership::asker(call.metadata())?;
        let has_changed =
            or_archived(&self.app, self.app.ship_order(id, request, asker).await).await?;
        Ok(with_replayed(self.current(id).await?, !has_changed))
    }
}

#[tonic::async_trait]
impl OrderService for Orders {
    async fn place_order(
        &self,
        mut request: Request<pb::PlaceOrderRequest>,
    ) -> Result<Response<pb::PlaceOrderResponse>, Status> {
        ownership::check_unrestricted(&self.app)?;
        ownership::restrict(&mut request.get_mut().customer_id)?;
        ownership::check_adjustments(request.get_ref())?;
        let deadline = convert::wait(&request, request.get_ref().wait_seconds)?;
        let is_stored = |key| self.app.has_key("PlaceOrder", key);
        quoted_key::unquote(request.metadata_mut(), is_stored).await?;
        // Only a replacement changes another order, so only there does it matter who asks.
        let asker = match request.get_ref().replaces_order_id.as_str() {
            "" => Asker::Program,
            _ => ownership::asker(request.metadata())?,
        };
        let placed = match convert::place_order(request) {
            (draft, None) => return self.quote(draft).await.map(Response::new),
            (draft, Some(key)) => self.app.place_order(draft, key, asker).await?,
        };
        let id = placed.order.id;
        let later = self.app.wait_for_order(id, Until::Challenge, deadline);
        let order = Some(redacted(view::order(later.await.unwrap_or(placed.order))));
        let response = pb::PlaceOrderResponse {
            order,
            ..Default::default()
        };
        Ok(with_replayed(response, placed.is_replayed))
    }

    async fn get_order(
        &self,
        request: Request<pb::GetOrderRequest>,
    ) -> Result<Response<pb::GetOrderResponse>, Status> {
        let id = convert::order_id(&request.get_ref().order_id)?;
        if !ownership::is_warehouse() {
            ownership::check(&self.app, id).await?;
        }
        let deadline = convert::wait(&request, request.get_ref().wait_seconds)?;
        let later = self.app.wait_for_order(id, Until::Challenge, deadline);
        let order = match later.await {
            Some(order) => Some(redacted(view::order(order))),
            None => self.current(id).await?,
        };
        Ok(Response::new(pb::GetOrderResponse { order }))
    }

    async fn list_orders(
        &self,
        request: Request<pb::ListOrdersRequest>,
    ) -> Result<Response<pb::ListOrdersResponse>, Status> {
        let mut request = request.into_inner();
        ownership::restrict(&mut request.customer_id)?;
        let list = convert::list_orders(&request)?;
        let filter = convert::orders_filter(&request);
        let page = self.app.list_orders(list).await?;
        let (mut orders, next_page_token) = view::page(page, &filter);
        orders.iter_mut().for_each(ownership::redaction());
        Ok(Response::new(pb::ListOrdersResponse {
            orders,
            next_page_token,
        }))
    }

    async fn cancel_order(
        &self,
        mut request: Request<pb::CancelOrderRequest>,
    ) -> Result<Response<pb::CancelOrderResponse>, Status> {
        let is_stored = |key| self.app.has_key("CancelOrder", key);
        quoted_key::unquote(request.metadata_mut(), is_stored).await?;
        let asker = ownership::asker(request.metadata())?;
        let lost_saga = convert::lost_saga(request.metadata());
        let request = convert::cancel_order(request)?;
        ownership::check(&self.app, request.order_id).await?;
        let cancelled = self.app.cancel_order(request, asker, lost_saga).await;
        let cancelled = or_archived(&self.app, cancelled).await?;
        let order = Some(redacted(view::order(cancelled.order)));
        let response = pb::CancelOrderResponse { order };
        Ok(with_replayed(response, cancelled.is_replayed))
    }

    async fn watch_order(
        &self,
        request: Request<pb::WatchOrderRequest>,
    ) -> Result<Response<BoxStream<pb::WatchOrderResponse>>, Status> {
        let id = convert::order_id(&request.get_ref().order_id)?;
        ownership::check(&self.app, id).await?;
        let watch = or_archived(&self.app, self.app.watch_order(id).await).await?;
        let redact = ownership::redaction();
        let states = watch.into_stream().map(move |state| {
            let mut order = Some(view::order(state?));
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
        let skus = page.products.iter().map(|product| product.sku.to_string());
        let available = self.app.available(skus.collect()).await;
        Ok(Response::new(view::product_page(page, available.as_ref())))
    }

    async fn get_challenge(
        &self,
        request: Request<pb::GetChallengeRequest>,
    ) -> Result<Response<pb::GetChallengeResponse>, Status> {
        let order = self.find(&request.get_ref().order_id).await?;
        ownership::check_challenge_reader(&order)?;
        let open = self.app.get_challenge(&order).await?;
        Ok(Response::new(pb::GetChallengeResponse {
            client_secret: open.client_secret,
            redirect_url: open.redirect_url,
            expire_time: open.expire_time,
        }))
    }

    async fn check_challenge(
        &self,
        request: Request<pb::CheckChallengeRequest>,
    ) -> Result<Response<pb::CheckChallengeResponse>, Status> {
        let order = self.find(&request.get_ref().order_id).await?;
        let deadline = convert::wait(&request, request.get_ref().wait_seconds)?;
        self.app.check_challenge(&order).await?;
        let later = self.app.wait_for_order(order.id, Until::Finished, deadline);
        let order = Some(redacted(view::order(later.await.unwrap_or(order))));
        Ok(Response::new(pb::CheckChallengeResponse { order }))
    }

    async fn list_waiting_orders(
        &self,
        request: Request<pb::ListWaitingOrdersRequest>,
    ) -> Result<Response<pb::ListWaitingOrdersResponse>, Status> {
        let request = request.into_inner();
        let filter = format!(
            "ListWaitingOrders/{}/{}",
            request.claimed, request.include_old
        );
        let list = after_sale::list_waiting(&request, &filter)?;
        let page = self.app.list_waiting(list).await?;
        let (mut orders, next_page_token) = view::page(page, &filter);
        orders.iter_mut().for_each(ownership::redaction());
        Ok(Response::new(pb::ListWaitingOrdersResponse {
            orders,
            next_page_token,
        }))
    }

    async fn claim_order(
        &self,
        request: Request<pb::ClaimOrderRequest>,
    ) -> Result<Response<pb::ClaimOrderResponse>, Status> {
        let id = convert::order_id(&request.get_ref().order_id)?;
        let claim = Shipping::Claim {
            packer: after_sale::packer(request.metadata(), &request.get_ref().packer)?,
            accepts_withdrawn: request.get_ref().accept_withdrawn,
        };
        let response = self.ship(&request, id, claim).await?;
        Ok(response.map(|order| pb::ClaimOrderResponse { order }))
    }

    async fn release_claim(
        &self,
        request: Request<pb::ReleaseClaimRequest>,
    ) -> Result<Response<pb::ReleaseClaimResponse>, Status> {
        let id = convert::order_id(&request.get_ref().order_id)?;
        let packer = after_sale::packer(request.metadata(), &request.get_ref().packer)?;
        let response = self
            .ship(&request, id, Shipping::Release { packer })
            .await?;
        Ok(response.map(|order| pb::ReleaseClaimResponse { order }))
    }

    async fn report_shipment(
        &self,
        request: Request<pb::ReportShipmentRequest>,
    ) -> Result<Response<pb::ReportShipmentResponse>, Status> {
        let (id, report) = after_sale::report(&request)?;
        let response = self.ship(&request, id, Shipping::Report(report)).await?;
        Ok(response.map(|order| pb::ReportShipmentResponse { order }))
    }

    async fn link_return(
        &self,
        request: Request<pb::LinkReturnRequest>,
    ) -> Result<Response<pb::LinkReturnResponse>, Status> {
        let (id, link) = after_sale::link(request.get_ref())?;
        let response = self.ship(&request, id, Shipping::Link(link)).await?;
        Ok(response.map(|order| pb::LinkReturnResponse { order }))
    }

    async fn return_lines(
        &self,
        mut request: Request<pb::ReturnLinesRequest>,
    ) -> Result<Response<pb::ReturnLinesResponse>, Status> {
        let asker = ownership::asker(request.metadata())?;
        ownership::check_unrestricted(&self.app)?;
        ownership::check_return(request.get_ref())?;
        let order_id = request.get_ref().order_id.clone();
        let is_stored = |key| self.has_return(&order_id, key);
        quoted_key::unquote(request.metadata_mut(), is_stored).await?;
        let (id, request) = after_sale::return_lines(&request)?;
        ownership::check(&self.app, id).await?;
        let taken = self.app.return_lines(id, request, asker).await;
        let (taken, replayed) = or_archived(&self.app, taken).await?;
        let response = pb::ReturnLinesResponse {
            order: self.current(id).await?,
            order_return: Some(after_sale::order_return(&taken)),
        };
        Ok(with_replayed(response, replayed))
    }
}

fn redacted(mut order: pb::Order) -> pb::Order {
    ownership::redaction()(&mut order);
    order
}

fn with_replayed<T>(response: T, replayed: bool) -> Response<T> {
    let mut response = Response::new(response);
    if replayed {
        let metadata = response.metadata_mut();
        metadata.insert(IDEMPOTENT_REPLAYED, MetadataValue::from_static("true"));
    }
    response
}
