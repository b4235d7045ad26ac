//! The use cases with their released signatures. Each converts its arguments and calls the live one.

use std::time::Duration;

use sqlx::PgPool;
use tercet_admin::OperatorAction;
use tercet_outbox::Wake;
use tercet_participant::{CommandKey, Direction};

use crate::{
    app::{self, Ack, Error, ReleaseReservation, RestockLines, ReturnStock},
    domain::{
        Adjustment, Basket, OrderId, Reservation, ReservationId, ShardCount, Sku, StockLevel,
    },
};

/// The command of [`App::reserve_stock`], with its key.
#[derive(Debug, Clone)]
pub struct ReserveStock {
    pub command: CommandKey,
    /// Chosen by the saga.
    pub reservation_id: ReservationId,
    pub order_id: OrderId,
    pub basket: Basket,
    /// How long the stock stays reserved; capped by the service.
    pub ttl: Duration,
}

/// The use cases are its methods. Cheap to clone.
#[derive(Debug, Clone)]
pub struct App(app::App);

impl App {
    /// `wake` notifies the outbox relay; `reservation_ttl_max` caps the TTL that a saga asks for.
    pub fn new(pool: PgPool, wake: Wake, topic: String, reservation_ttl_max: Duration) -> Self {
        Self(app::App::new(pool, wake, topic, reservation_ttl_max))
    }

    pub async fn reserve_stock(&self, request: ReserveStock) -> Result<Ack, Error> {
        let command = app::ReserveStock {
            id: request.reservation_id,
            order_id: request.order_id,
            basket: request.basket,
            ttl: request.ttl,
        };
        self.0.reserve_stock(request.command, command).await
    }

    pub async fn commit_reservation(
        &self,
        key: CommandKey,
        id: ReservationId,
    ) -> Result<Ack, Error> {
        self.0.commit_reservation(key, id).await
    }

    pub async fn release_reservation(
        &self,
        key: CommandKey,
        id: ReservationId,
        order_id: OrderId,
    ) -> Result<Ack, Error> {
        let command = ReleaseReservation { id, order_id };
        self.0.release_reservation(key, command).await
    }

    /// The end of the command's id says whether it is the undo of a commit.
    pub async fn return_stock(
        &self,
        key: CommandKey,
        id: ReservationId,
        order_id: OrderId,
    ) -> Result<Ack, Error> {
        let direction = if key.command_id.ends_with(":backward") {
            Direction::Backward
        } else {
            Direction::Forward
        };
        let command = ReturnStock {
            id,
            order_id,
            direction,
        };
        self.0.return_stock(key, command).await
    }

    /// `basket` is `None` if only shipping costs go back.
    pub async fn restock_lines(
        &self,
        key: CommandKey,
        (id, order_id): (ReservationId, OrderId),
        basket: Option<Basket>,
        is_sellable: bool,
    ) -> Result<Ack, Error> {
        let lines = basket.iter().flat_map(Basket::lines).collect();
        let command = RestockLines {
            id,
            order_id,
            lines,
            is_sellable,
        };
        self.0.restock_lines(key, command).await
    }

    /// Writes nothing to the audit log.
    pub async fn adjust_stock(&self, adjustment: Adjustment) -> Result<StockLevel, Error> {
        self.0.adjust_stock(adjustment, None).await
    }

    pub async fn shard_stock(&self, sku: Sku, count: ShardCount) -> Result<StockLevel, Error> {
        let by = OperatorAction::default();
        self.0.shard_stock(sku, count, by).await
    }

    /// Expires one batch and returns its size.
    pub async fn expire_reservations(&self) -> Result<usize, Error> {
        self.0.expire_reservations().await
    }

    pub async fn get_reservation(&self, id: ReservationId) -> Result<Reservation, Error> {
        self.0.get_reservation(id).await
    }

    pub async fn get_stock(&self, sku: Sku) -> Result<StockLevel, Error> {
        self.0.get_stock(sku).await
    }

    /// At most `limit` SKUs after `after`, and whether there are more.
    pub async fn list_stock(
        &self,
        after: Option<Sku>,
        limit: u32,
    ) -> Result<(Vec<StockLevel>, bool), Error> {
        self.0.list_stock(after, limit).await
    }

    pub async fn seed_demo(&self) -> Result<(), Error> {
        self.0.seed_demo().await
    }
}
