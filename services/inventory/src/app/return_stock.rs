//! Take sold stock back: the order was cancelled after it had been confirmed, or before its hold was captured.
//!
//! A cancellation is a saga of its own, and one order can have several. The guard only stops the repeats of one saga,
//! so the reservation's state has to keep the stock from coming back twice. One transaction runs these steps:
//!
//! 1. It locks the reservations. They are found by their order, because another saga may have made them.
//! 2. A COMMITTED reservation becomes RETURNED, and its units are on hand again. For one that is RETURNED already, the
//!    outcome says that nothing has changed. So it does for the undo of a commit that sold nothing.
//! 3. It stores the outcomes.
//!
//! A crash before the commit leaves the stock sold, and the saga sends the command again. After the commit, the guard
//! answers a repeat with the stored outcome.

use tercet_participant::{AdmittedCommand, Direction, Handler, Outcome, Transaction};

use super::Error;
use crate::{
    domain::{
        Movement, OrderId, ReservationId, ReturnAction, State,
        event::{EventKind, ReservationEvent},
    },
    outbox::events,
    store::reservations::{self, Change, Owner},
};

/// The command to take an order's sold stock back.
#[derive(Debug)]
pub(crate) struct ReturnStock {
    pub(crate) id: ReservationId,
    pub(crate) order_id: OrderId,
    /// The command is forward as the step of a cancellation, backward as the undo of a commit.
    pub(crate) direction: Direction,
}

/// There is one handler for each direction, because the guard stores a step and its undo separately.
pub(crate) struct Return(pub(super) Direction);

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
            .map(|call| (call.command.id, Owner::Order(call.command.order_id)));
        let wanted: Vec<_> = wanted.collect();
        let locked = reservations::lock(tx.conn(), &wanted).await?;
        let mut changes = Vec::new();
        let mut outcomes = Vec::new();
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
