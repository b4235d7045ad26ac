//! The sweeper releases the stock of reservations that have timed out. Only the sweeper expires a
//! reservation: until it has run, a late commit still finds the stock reserved.

use std::time::Duration;

use tercet_participant::Transaction;
use tercet_service_kit::{
    owned,
    work::{Queue, Rounds},
};
use tokio_util::sync::CancellationToken;

use super::{App, Error};
use crate::{
    domain::{
        Movement, State,
        event::{EventKind, ReservationEvent},
    },
    outbox::events,
    store::reservations::{self, Change},
};

/// Reservations per transaction.
const BATCH_MAX: i64 = 50;

impl App {
    /// Expires one batch and returns its size.
    pub(crate) async fn expire_reservations(&self) -> Result<usize, Error> {
        if self.is_marked().await? {
            return Ok(0);
        }
        let app = self.clone();
        owned(async move {
            if !reservations::is_any_expired(&app.pool).await? {
                return Ok(0);
            }
            let mut tx = app.participant.begin(1).await?;
            let expired = expire_batch(&mut tx).await;
            tx.commit("inventory.expire", expired).await
        })
        .await?
    }
}

async fn expire_batch(tx: &mut Transaction) -> Result<usize, Error> {
    let expired = reservations::claim_expired(tx.conn(), BATCH_MAX).await?;
    let change = |reservation| Change::new(reservation, State::Expired, Some(Movement::Expired));
    let changes: Vec<Change> = expired.iter().map(change).collect();
    reservations::change(tx.last_statement(), &changes);
    for reservation in &expired {
        let event = ReservationEvent::next(reservation, EventKind::Expired);
        tx.publish(events::event(&event)?);
    }
    Ok(expired.len())
}

/// Expires reservations every `interval` until `shutdown`; after a full batch without a pause.
pub(crate) async fn run_sweeper(app: App, interval: Duration, shutdown: CancellationToken) {
    let full = usize::try_from(BATCH_MAX).unwrap_or(usize::MAX);
    let sweep = async {
        let mut rounds = Rounds::new("sweeper", interval);
        while shutdown.run_until_cancelled(rounds.due()).await.is_some() {
            if rounds.run(app.expire_reservations()).await >= Some(full) {
                rounds.next_in(Duration::ZERO);
            }
        }
    };
    let expired = Queue::new("reservations", reservations::oldest_expired(interval));
    tokio::join!(
        sweep,
        shutdown.run_until_cancelled(expired.watch(&app.pool))
    );
}
