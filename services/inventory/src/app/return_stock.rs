//! Take sold stock back: the order was cancelled after it had been confirmed, or before its hold was captured.

use tercet_participant::{AdmittedCommand, CommandKey, Direction, Handler, Outcome, Transaction};

use super::{Ack, App, Error};
use crate::{
    domain::{EventKind, Movement, OrderId, ReservationEvent, ReservationId, ReturnAction, State},
    messaging::events,
    store::reservations::{self, Change, Owner},
};

/// The command.
pub(super) struct ReturnStock {
    id: ReservationId,
    order_id: OrderId,
}

impl App {
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %command.saga_id,
        tercet.command.id = command.command_id,
        tercet.order.id = %order_id,
    ))]
    pub async fn return_stock(
        &self,
        command: CommandKey,
        id: ReservationId,
        order_id: OrderId,
    ) -> Result<Ack, Error> {
        let request = ReturnStock { id, order_id };
        let is_undo = command.command_id.ends_with(":backward");
        let returns = if is_undo {
            &self.undone_commits
        } else {
            &self.returns
        };
        returns.submit(command, request).await?.try_into()
    }
}

pub(super) struct Return(pub(super) Direction);

impl Handler for Return {
    type Command = ReturnStock;
    type Error = Error;
    const CRASH_POINT: &str = "inventory.return";

    fn direction(&self) -> Direction {
        self.0
    }

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, ReturnStock>],
    ) -> Result<Vec<Outcome>, Error> {
        let wanted = calls
            .iter()
            .map(|it| (it.command.id, Owner::Order(it.command.order_id)));
        let wanted: Vec<_> = wanted.collect();
        let locked = reservations::lock(tx.conn(), &wanted).await?;
        let (mut changes, mut outcomes) = (Vec::new(), Vec::new());
        for (call, reservation) in calls.iter().zip(locked) {
            let reservation = reservation.ok_or(Error::ReservationNotFound(call.command.id))?;
            let action = match self.0 {
                Direction::Forward => reservation.return_stock()?,
                Direction::Backward => reservation.undo_commit(),
            };
            let (state, movement) = match action {
                ReturnAction::Return => (State::Returned, Some(Movement::Returned)),
                ReturnAction::Nothing => (reservation.state, None),
            };
            let changed = movement.is_some();
            changes.push(Change::new(&reservation, state, movement));
            let event = ReservationEvent::next(&reservation, EventKind::Returned { changed });
            outcomes.push(Outcome::Now(events::event(&event)?));
        }
        reservations::change(tx.last_statement(), &changes);
        Ok(outcomes)
    }
}
