//! The calls that customers make.

use sqlx::PgPool;
use tonic::{Request, Response, Status};

use super::orders::{Order, check_text};
use super::plan::{End, State};
use super::{idempotency::Keyed, place, saga};
use crate::grpc::{Answer, parse_id, unavailable};
use crate::proto::orders_server::Orders;
use crate::proto::{OrderId, OrderProgress, OrderStatus, PlaceOrderRequest};

pub struct Api {
    pub db: PgPool,
}

#[tonic::async_trait]
impl Orders for Api {
    async fn place_order(
        &self,
        call: Request<PlaceOrderRequest>,
    ) -> Answer<OrderId> {
        let PlaceOrderRequest { key, customer, product, quantity, card, cents } =
            call.into_inner();
        let order = Order { customer, product, quantity, card, cents };
        check_text("key", &key)
            .and(order.check())
            .map_err(|error| Status::invalid_argument(error.to_string()))?;

        match place(&self.db, &key, &order).await.map_err(unavailable)? {
            Keyed::Response(id) => Ok(Response::new(OrderId { id: id.into() })),
            Keyed::KeyReused => {
                Err(Status::invalid_argument("the key belongs to another order"))
            }
        }
    }

    async fn get_order(&self, call: Request<OrderId>) -> Answer<OrderProgress> {
        let id = parse_id(&call.get_ref().id)?;
        let saga = saga::progress(&self.db, id).await.map_err(unavailable)?;
        let saga =
            saga.ok_or_else(|| Status::not_found("there is no such order"))?;

        let (status, step) = match saga.state {
            State::At(step) if saga.is_stuck => (OrderStatus::Stuck, Some(step)),
            State::At(step) => (OrderStatus::Running, Some(step)),
            State::Ended(End::Confirmed) => (OrderStatus::Confirmed, None),
            State::Ended(End::Cancelled) => (OrderStatus::Cancelled, None),
        };
        let step = step.map(|step| step.to_string()).unwrap_or_default();
        Ok(Response::new(OrderProgress { status: status.into(), step }))
    }
}
