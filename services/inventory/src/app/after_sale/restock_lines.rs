//! Take a part of the sold stock back, for a return. Units that cannot be sold again get a journal row that adds nothing.

use tercet_participant::{AdmittedCommand, Handler, Outcome, Transaction};

use crate::{
    app::Error,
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

pub(crate) struct Restock;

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
