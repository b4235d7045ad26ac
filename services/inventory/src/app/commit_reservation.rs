//! Sell the reserved stock. An expired reservation is committed too if its stock is still available,
//! because the customer has paid.

use sqlx::PgConnection;
use tercet_participant::{AdmittedCommand, CommandKey, Handler, Outcome, Transaction};

use super::{Ack, App, Error};
use crate::{
    domain::{
        CommitAction, EventKind, Movement, Reservation, ReservationEvent, ReservationId, State,
    },
    messaging::events,
    store::{
        StoreError,
        reservations::{self, Change, Owner},
        shards,
    },
};

impl App {
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %key.saga_id,
        tercet.command.id = key.command_id,
    ))]
    pub(crate) async fn commit_reservation(
        &self,
        key: CommandKey,
        id: ReservationId,
    ) -> Result<Ack, Error> {
        self.commits.submit(key, id).await?.try_into()
    }
}

pub(super) struct Commit;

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
            .map(|it| (*it.command, Owner::Saga(it.key.saga_id)));
        let wanted: Vec<_> = wanted.collect();
        let locked = reservations::lock(tx.conn(), &wanted).await?;
        let (mut changes, mut outcomes) = (Vec::new(), Vec::new());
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

/// This is rare, so it works on one reservation. This may lock stock rows out of order: in a batch, which has a short
/// lock timeout, a deadlock ends soon, and each command is executed alone.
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
