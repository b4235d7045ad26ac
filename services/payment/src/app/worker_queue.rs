//! The queue from the handlers to the worker of the same process. It only saves time: a payment that is
//! lost here is claimed when its lease expires.

use std::sync::Arc;

use tercet_participant::Transaction;
use tokio::{
    sync::{Notify, mpsc},
    time::Instant,
};

use crate::store::payments::Record;

/// Payments beyond this number are claimed from the table.
const LENGTH_MAX: usize = 1_024;

/// A payment that is leased to this process.
#[derive(Debug)]
pub(super) struct Leased {
    pub(super) record: Record,
    pub(super) since: Instant,
}

/// The handlers' end. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct QueueSender {
    payments: mpsc::Sender<Leased>,
    wake: Arc<Notify>,
}

/// The worker's end.
#[derive(Debug)]
pub(crate) struct QueueReceiver {
    pub(super) payments: mpsc::Receiver<Leased>,
    /// A payment in the table is due.
    pub(super) wake: Arc<Notify>,
}

pub(crate) fn worker_queue() -> (QueueSender, QueueReceiver) {
    let (sender, receiver) = mpsc::channel(LENGTH_MAX);
    let wake = Arc::new(Notify::new());
    let sender = QueueSender {
        payments: sender,
        wake: Arc::clone(&wake),
    };
    let receiver = QueueReceiver {
        payments: receiver,
        wake,
    };
    (sender, receiver)
}

impl QueueSender {
    /// Hands a payment that `tx` has leased to the worker.
    pub(super) fn send_after_commit(&self, tx: &mut Transaction, record: Record) {
        let payments = self.payments.clone();
        tx.after_commit(move || {
            let since = Instant::now();
            if payments.try_send(Leased { record, since }).is_err() {
                tracing::debug!("worker queue full, the payment is claimed when its lease expires");
            }
        });
    }

    /// Makes the worker claim the payments that are due.
    pub(super) fn wake(&self) {
        self.wake.notify_one();
    }

    /// Makes the worker claim the payments that `tx` has made due.
    pub(super) fn wake_after_commit(&self, tx: &mut Transaction) {
        let wake = Arc::clone(&self.wake);
        tx.after_commit(move || wake.notify_one());
    }
}
