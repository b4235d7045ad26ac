//! The state that the use cases share.

use sqlx::{PgConnection, PgPool};
use tercet_participant::{Participant, Transaction};
use tokio::sync::Notify;

use super::{error::Error, worker_queue::QueueSender};
use crate::{
    domain::PaymentId,
    store::payments::{self, Lease, Record},
};

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) pool: PgPool,
    pub(super) participant: Participant,
    pub(super) lease: Lease,
    pub(super) queue: QueueSender,
    /// An event of the processor waits for its check.
    pub(super) event_stored: Notify,
}

impl Inner {
    /// Makes an open payment due, and wakes the worker.
    pub(super) async fn retry_now(&self, tx: &mut Transaction, id: PaymentId) -> Result<(), Error> {
        payments::retry_now(tx.conn(), id).await?;
        self.queue.wake_after_commit(tx);
        Ok(())
    }
}

pub(super) async fn lock_payment(conn: &mut PgConnection, id: PaymentId) -> Result<Record, Error> {
    let record = payments::lock_all(conn, &[id], &[]).await?.remove(&id);
    record.ok_or(Error::PaymentNotFound(id))
}
