//! Sell the reserved stock. For an order that is charged directly this is the pivot: after it, the saga only goes on.
//!
//! The sweeper may expire a reservation at the same moment, and its stock must not be both sold and released. So one
//! transaction runs these steps:
//!
//! 1. It locks the reservations. The sweeper skips a locked one, and one that it got first is read as EXPIRED.
//! 2. [`Reservation::commit`] decides from the state. An expired reservation is committed too if its stock is still
//!    available, because the customer has paid.
//! 3. It changes the reservations, the stock and the journal, and stores the outcomes.
//!
//! A crash before the commit leaves the reservation as it was, and the saga sends the command again. After the commit,
//! the guard answers a repeat with the stored outcome, so nothing is sold twice.

use sqlx::PgConnection;
use tercet_participant::{AdmittedCommand, Handler, Outcome, Transaction};

use super::Error;
use crate::{
    domain::{
        CommitAction, Movement, Reservation, ReservationId, State,
        event::{EventKind, ReservationEvent},
    },
    outbox::events,
    store::{
        StoreError,
        reservations::{self, Change, Owner},
        shards,
    },
};

pub(crate) struct Commit;

impl Handler for Commit {
    type Command = ReservationId;
    type Error = Error;
    const CRASH_POINT: &str = "inventory.commit";

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, ReservationId>],
    ) -> Result<Vec<Outcome>, Error> {
        // Lock order: guards, reservations, stock.
        let wanted = calls
            .iter()
            .map(|call| (*call.command, Owner::Saga(call.key.saga_id)));
        let wanted: Vec<_> = wanted.collect();
        let locked = reservations::lock(tx.conn(), &wanted).await?;
        let mut changes = Vec::new();
        let mut outcomes = Vec::new();
        for (call, reservation) in calls.iter().zip(locked) {
            let reservation = reservation.ok_or(Error::ReservationNotFound(*call.command))?;
            let kind = match reservation.commit()? {
                CommitAction::TakeReserved => {
                    let movement = Some(Movement::Committed);
                    changes.push(Change::new(&reservation, State::Committed, movement));
                    let after_expiry = false;
                    EventKind::Committed { after_expiry }
                }
                CommitAction::TakeAvailable => commit_expired(tx.conn(), &reservation).await?,
                CommitAction::Refuse => {
                    changes.push(Change::new(&reservation, reservation.state, None));
                    EventKind::NotReserved
                }
            };
            let event = ReservationEvent::next(&reservation, kind);
            outcomes.push(Outcome::Now(events::event(&event)?));
        }
        reservations::change(tx.last_statement(), &changes);
        Ok(outcomes)
    }
}

/// Sells from the available stock. This is rare, so it works on one reservation at a time, which can lock the stock
/// rows of a batch out of order. A batch has a short lock timeout, so a deadlock ends soon, and each of its commands is
/// then executed alone.
async fn commit_expired(
    conn: &mut PgConnection,
    reservation: &Reservation,
) -> Result<EventKind, StoreError> {
    let lines = reservation.lines.iter();
    let skus: Vec<&str> = lines.map(|line| line.sku.as_str()).collect();
    shards::gather(conn, &skus).await?;
    let missing_lines = reservations::commit_expired(conn, reservation.id).await?;
    shards::distribute(conn, &skus).await?;
    Ok(if missing_lines.is_empty() {
        let after_expiry = true;
        EventKind::Committed { after_expiry }
    } else {
        EventKind::CommitRefused { missing_lines }
    })
}
