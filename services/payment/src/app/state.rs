//! What the use cases share.

use std::{sync::Arc, time::Duration};

use sqlx::{PgConnection, PgPool, Postgres, Transaction};
use tercet_batching::{Batcher, Limits};
use tercet_outbox::{Appended, Wake};
use tercet_service_kit::database::begin_for;
use tercet_telemetry::propagation::current_headers;
use tokio::sync::Notify;

use super::{error::Error, worker_queue::QueueSender};
use crate::{
    domain::{CommandRef, Decision, Origin, Payment, PaymentId},
    store::{
        outbox::{self, Commands, Decided},
        payments::{self, Change, Lease, Record, Work},
    },
};

/// The use cases are its methods. Cheap to clone.
#[derive(Debug, Clone)]
pub struct App {
    pub(super) inner: Arc<Inner>,
    pub(super) charges: Batcher<Charges>,
    pub(super) results: Batcher<Results>,
    pub(super) undos: Batcher<Refunds>,
    pub(super) cancels: Batcher<Refunds>,
}

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) pool: PgPool,
    /// Wakes the outbox relay after a commit.
    pub(super) wake: Wake,
    pub(super) topic: String,
    pub(super) lease: Lease,
    pub(super) queue: QueueSender,
    /// An event of the processor waits for its check.
    pub(super) event_stored: Notify,
}

/// Accepts charges of different sagas.
#[derive(Debug)]
pub(super) struct Charges(pub(super) Arc<Inner>);

/// Saves the results of different payments. The output is the payment if the worker must continue with it,
/// under the same lease.
#[derive(Debug)]
pub(super) struct Results(pub(super) Arc<Inner>);

/// Accepts refunds of different payments, all with this origin.
#[derive(Debug)]
pub(super) struct Refunds {
    pub(super) inner: Arc<Inner>,
    pub(super) origin: Origin,
}

/// For a batch of several: one locked row must not delay the others for long.
const LOCK_TIMEOUT: Duration = Duration::from_millis(50);

impl Inner {
    /// Begins the transaction of a batch.
    pub(super) async fn begin(&self, items: usize) -> sqlx::Result<Transaction<'static, Postgres>> {
        begin_for(&self.pool, items, LOCK_TIMEOUT).await
    }
}

impl App {
    /// This process leases payments under `lease`, and hands them to the worker through `queue`.
    pub fn new(pool: PgPool, wake: Wake, topic: String, lease: Lease, queue: QueueSender) -> Self {
        let inner = Arc::new(Inner {
            pool,
            wake,
            topic,
            lease,
            queue,
            event_stored: Notify::new(),
        });
        let refunds = |origin| {
            let inner = Arc::clone(&inner);
            Batcher::new(Refunds { inner, origin }, Limits::default())
        };
        Self {
            undos: refunds(Origin::Undo),
            cancels: refunds(Origin::Cancel),
            charges: Batcher::new(Charges(Arc::clone(&inner)), Limits::default()),
            results: Batcher::new(Results(Arc::clone(&inner)), Limits::default()),
            inner,
        }
    }

    /// Saves a change that leaves work at the processor, and leases the payment to this process.
    pub(super) async fn save_and_lease(
        &self,
        conn: &mut PgConnection,
        before: &Record,
        after: &Payment,
        undo: Option<&CommandRef>,
    ) -> Result<Record, Error> {
        let change = Change {
            from: before.payment.status,
            after,
            undo,
            work: Work::Continue,
            trace_context: Some(&current_headers()),
        };
        Ok(payments::update(conn, change, &self.inner.lease).await?)
    }

    /// Saves changes of a locked payment that no command waits for. One statement each: the ledger has a
    /// transaction for every statement.
    pub(super) async fn save_amounts(
        &self,
        conn: &mut PgConnection,
        before: &Payment,
        decisions: &[Decision],
    ) -> Result<Vec<Appended>, Error> {
        let (mut from, mut events) = (before.status, Vec::new());
        for decision in decisions {
            payments::update_amounts(conn, from, &decision.payment).await?;
            from = decision.payment.status;
            events.extend_from_slice(&decision.events);
        }
        let decided = Decided {
            events: &events,
            commands: Commands::default(),
            span: &tracing::Span::current(),
        };
        Ok(outbox::write_events(conn, &self.inner.topic, &[decided]).await?)
    }
}

pub(super) async fn lock_payment(conn: &mut PgConnection, id: PaymentId) -> Result<Record, Error> {
    let record = payments::lock_all(conn, &[id], &[]).await?.remove(&id);
    record.ok_or(Error::PaymentNotFound(id))
}
