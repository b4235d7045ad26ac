//! Take a part of the sold stock back, for a return. Units that cannot be sold again get a journal row that adds nothing.

use tercet_participant::{AdmittedCommand, CommandKey, Handler, Outcome, Transaction};

use crate::{
    app::{Ack, App, Error},
    domain::{
        Line, OrderId, ReservationId, ReturnAction,
        event::{EventKind, ReservationEvent},
    },
    outbox::events,
    store::reservations::{self, Owner},
};

/// The command.
#[derive(Debug)]
pub(crate) struct RestockLines {
    pub(crate) id: ReservationId,
    pub(crate) order_id: OrderId,
    /// Each SKU once. Empty if only shipping costs go back.
    pub(crate) lines: Vec<Line>,
    pub(crate) is_sellable: bool,
}

impl App {
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %key.saga_id,
        tercet.command.id = key.command_id,
        tercet.order.id = %command.order_id,
    ))]
    pub(crate) async fn restock_lines(
        &self,
        key: CommandKey,
        command: RestockLines,
    ) -> Result<Ack, Error> {
        self.restocks.submit(key, command).await?.try_into()
    }
}

pub(in crate::app) struct Restock;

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
            let refusal = reservation.wrong_state("returned beyond what is sold");
            return Err(refusal.into());
        }
        let lines = lines.to_vec();
        let kind = EventKind::LinesRestocked { lines, is_sellable };
        let event = ReservationEvent::next(&reservation, kind);
        Ok(Outcome::Now(events::event(&event)?))
    }
}
