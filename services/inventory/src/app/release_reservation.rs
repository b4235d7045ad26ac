//! Release reserved stock: the undo of `ReserveStock`.
//!
//! A saga also undoes a step whose outcome it never saw, so the undo may arrive before its command, or without it. If
//! it then did nothing, the late command would reserve stock for a cancelled order. There are two cases:
//!
//! - The command was executed. Its reservation is locked, and its stock is released if it is still reserved.
//! - It was not. The guard stores a tombstone that rejects the command if it still arrives. A RELEASED reservation
//!   without lines is inserted too, so that the outcome has a reservation to belong to.
//!
//! Either case commits together with its outcome. A crash before the commit leaves nothing, and the saga sends the undo
//! again. After the commit, the guard answers a repeat with the stored outcome.

use tercet_participant::{AdmittedCommand, Direction, Handler, Outcome, Transaction};

use super::Error;
use crate::{
    domain::{
        Movement, OrderId, ReleaseAction, ReservationId, State,
        event::{EventKind, ReservationEvent},
    },
    outbox::events,
    store::reservations::{self, Change, Owner},
};

/// The command.
#[derive(Debug)]
pub(crate) struct ReleaseReservation {
    pub(crate) id: ReservationId,
    /// For the tombstone.
    pub(crate) order_id: OrderId,
}

pub(crate) struct Release;

impl Handler for Release {
    type Command = ReleaseReservation;
    type Error = Error;
    const CRASH_POINT: &str = "inventory.release";

    fn direction(&self) -> Direction {
        Direction::Backward
    }

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, ReleaseReservation>],
    ) -> Result<Vec<Outcome>, Error> {
        let reserved = calls.iter().filter(|call| !call.nothing_to_undo);
        let wanted = reserved.map(|call| (call.command.id, Owner::Saga(call.key.saga_id)));
        let wanted: Vec<_> = wanted.collect();
        let mut locked = reservations::lock(tx.conn(), &wanted).await?.into_iter();

        let mut changes = Vec::new();
        let mut tombstones = Vec::new();
        let mut outcomes = Vec::new();
        for call in calls {
            let ReleaseReservation { id, order_id } = *call.command;
            let event = if call.nothing_to_undo {
                tombstones.push((id, order_id, call.key.saga_id));
                ReservationEvent::first(id, order_id, EventKind::Released { changed: false })
            } else {
                let reservation = locked.next().flatten();
                let reservation = reservation.ok_or(Error::ReservationNotFound(id))?;
                let (state, movement) = match reservation.release()? {
                    ReleaseAction::Release => (State::Released, Some(Movement::Released)),
                    ReleaseAction::Nothing { new_state } => (new_state, None),
                };
                let changed = movement.is_some();
                changes.push(Change::new(&reservation, state, movement));
                ReservationEvent::next(&reservation, EventKind::Released { changed })
            };
            outcomes.push(Outcome::Now(events::event(&event)?));
        }
        reservations::insert_tombstones(tx.conn(), &tombstones).await?;
        reservations::change(tx.last_statement(), &changes);
        Ok(outcomes)
    }
}
