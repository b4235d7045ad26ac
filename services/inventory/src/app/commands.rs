//! The commands of sagas. Each is executed by the file with its name.

use std::time::Duration;

use tercet_command_guard::CommandKey;

use crate::domain::{Basket, OrderId, ReservationId};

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

#[derive(Debug)]
pub(super) struct CommitReservation {
    pub command: CommandKey,
    pub id: ReservationId,
}

#[derive(Debug)]
pub(super) struct ReleaseReservation {
    pub command: CommandKey,
    pub id: ReservationId,
    pub order_id: OrderId,
}

#[derive(Debug)]
pub(super) struct ReturnStock {
    pub command: CommandKey,
    pub id: ReservationId,
    pub order_id: OrderId,
}
