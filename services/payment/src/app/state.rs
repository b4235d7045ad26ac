//! The state that the use cases share.

use sqlx::{PgConnection, PgPool};
use tercet_participant::{Participant, Transaction};
use tercet_telemetry::propagation::current_headers;
use tokio::sync::Notify;

use super::{error::Error, worker_queue::QueueSender};
use crate::{
    domain::{CommandRef, PaymentId, payment::Payment},
    store::payments::{self, Change, Lease, Record, Work},
};

#[derive(Debug)]
pub(crate) struct Inner {
    pub(crate) pool: PgPool,
    pub(super) participant: Participant,
    pub(super) lease: Lease,
    pub(super) queue: QueueSender,
    /// An event of the processor waits for its check.
    pub(crate) event_stored: Notify,
}

impl Inner {
    /// Saves a change that leaves work at the processor. The worker of this process continues after the commit.
    pub(super) async fn save_and_lease(
        &self,
        tx: &mut Transaction,
        before: &Record,
        after: &Payment,
    ) -> Result<Payment, Error> {
        let change = Change {
            from: before.payment.status,
            after,
            undo: before.undo.as_ref(),
            work: Work::Continue,
            trace_context: Some(&current_headers()),
            charge_id: None,
            hold: None,
        };
        let leased = payments::update(tx.conn(), change, &self.lease).await?;
        let saved = leased.payment.clone();
        self.queue.send_after_commit(tx, leased);
        Ok(saved)
    }

    /// For a repeated command: makes the payment due if it should not wait for its backoff, and wakes the worker.
    pub(super) async fn resume(
        &self,
        tx: &mut Transaction,
        id: PaymentId,
        command: &CommandRef,
    ) -> Result<(), Error> {
        payments::resume(tx.conn(), id, command).await?;
        self.queue.wake_after_commit(tx);
        Ok(())
    }
}

pub(super) async fn lock_payment(conn: &mut PgConnection, id: PaymentId) -> Result<Record, Error> {
    let record = payments::lock_all(conn, &[id], &[]).await?.remove(&id);
    record.ok_or(Error::PaymentNotFound(id))
}
