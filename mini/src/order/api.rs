//! The calls that customers make.

use std::time::Duration;

use sqlx::PgPool;
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};
use uuid::Uuid;

use super::orders::{Order, check_text};
use super::plan::{End, State};
use super::{idempotency::Keyed, place, saga};
use crate::grpc::{Answer, parse_id, unavailable};
use crate::proto::orders_server::Orders;
use crate::proto::{OrderId, OrderProgress, OrderStatus, PlaceOrderRequest};
use crate::shutdown;

const WAIT_SECONDS_MAX: u32 = 60;
const PAUSE_WHILE_WAITING: Duration = Duration::from_millis(200);

pub struct Api {
    pub db: PgPool,
}

#[tonic::async_trait]
impl Orders for Api {
    async fn place_order(
        &self,
        call: Request<PlaceOrderRequest>,
    ) -> Answer<OrderProgress> {
        let request = call.into_inner();
        let PlaceOrderRequest { customer, product, quantity, card, cents, .. } =
            request;
        let order = Order { customer, product, quantity, card, cents };
        check_text("key", &request.key)
            .and(order.check())
            .map_err(|error| Status::invalid_argument(error.to_string()))?;

        let placed = place(&self.db, &request.key, &order).await;
        match placed
            .map_err(|error| error.downcast().unwrap_or_else(unavailable))?
        {
            Keyed::Response(id) => self.wait(id, request.wait_seconds).await,
            Keyed::KeyReused => {
                Err(Status::invalid_argument("the key belongs to another order"))
            }
        }
    }

    async fn get_order(&self, call: Request<OrderId>) -> Answer<OrderProgress> {
        let id = parse_id(&call.get_ref().id)?;
        Ok(Response::new(self.progress(id).await?))
    }
}

impl Api {
    /// The saga does not depend on this call, and continues if the caller leaves.
    async fn wait(&self, id: Uuid, seconds: u32) -> Answer<OrderProgress> {
        let limit = Duration::from_secs(seconds.min(WAIT_SECONDS_MAX).into());
        let start = Instant::now();
        loop {
            let progress = self.progress(id).await?;
            let is_over = start.elapsed() >= limit || shutdown::is_requested();
            if is_over || progress.status() != OrderStatus::Running {
                return Ok(Response::new(progress));
            }
            sleep(PAUSE_WHILE_WAITING).await;
        }
    }

    async fn progress(&self, id: Uuid) -> Result<OrderProgress, Status> {
        let saga = saga::progress(&self.db, id).await.map_err(unavailable)?;
        let saga =
            saga.ok_or_else(|| Status::not_found("there is no such order"))?;

        let (status, step) = match State::parse(&saga.state) {
            Some(State::Ended(End::Confirmed)) => (OrderStatus::Confirmed, None),
            Some(State::Ended(End::Cancelled)) => (OrderStatus::Cancelled, None),
            Some(_) if !saga.is_stuck => (OrderStatus::Running, Some(saga.state)),
            _ => (OrderStatus::Stuck, Some(saga.state)),
        };
        Ok(OrderProgress {
            id: id.into(),
            status: status.into(),
            step: step.unwrap_or_default(),
            reason: saga.reason.unwrap_or_default(),
        })
    }
}
