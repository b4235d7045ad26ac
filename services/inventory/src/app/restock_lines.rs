//! Take a part of the sold stock back, for a return. Units that cannot be sold again get a journal row that adds nothing.

use tercet_participant::{AdmittedCommand, CommandKey, Handler, Outcome, Transaction};

use super::{Ack, App, Error};
use crate::{
    domain::{Basket, Line, OrderId, ReservationId, ReturnAction},
    messaging::events,
    store::reservations::{self, Owner},
};

/// The command.
pub(super) struct RestockLines {
    id: ReservationId,
    order_id: OrderId,
    lines: Vec<Line>,
    is_sellable: bool,
}

impl App {
    /// `basket` is `None` if only shipping costs go back.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %command.saga_id,
        tercet.command.id = command.command_id,
        tercet.order.id = %order_id,
    ))]
    pub async fn restock_lines(
        &self,
        command: CommandKey,
        (id, order_id): (ReservationId, OrderId),
        basket: Option<Basket>,
        is_sellable: bool,
    ) -> Result<Ack, Error> {
        let lines = basket.iter().flat_map(Basket::lines).collect();
        let request = RestockLines {
            id,
            order_id,
            lines,
            is_sellable,
        };
        self.restocks.submit(command, request).await?.try_into()
    }
}

pub(super) struct Restock;

impl Handler for Restock {
    type Command = RestockLines;
    type Error = Error;
    const CRASH_POINT: &str = "inventory.restock";

    async fn execute(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, RestockLines>,
    ) -> Result<Outcome, Error> {
        let RestockLines {
            id,
            order_id,
            is_sellable,
            ..
        } = *call.command;
        let mut locked = reservations::lock(tx.conn(), &[(id, Owner::Order(order_id))]).await?;
        let reservation = locked
            .pop()
            .flatten()
            .ok_or(Error::ReservationNotFound(id))?;
        let lines: &[Line] = match reservation.return_stock()? {
            ReturnAction::Return => &call.command.lines,
            ReturnAction::Nothing => &[],
        };
        if !reservations::restock(tx.conn(), id, call.key.saga_id, lines, is_sellable).await? {
            return Err(reservation
                .wrong_state("returned beyond what is sold")
                .into());
        }
        Ok(Outcome::Now(events::restocked(
            &reservation,
            lines,
            is_sellable,
        )?))
    }
}
