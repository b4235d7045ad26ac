//! Use cases, one per file. Each runs its transaction in a task of its own, so that a client that
//! disconnects never interrupts it.

mod admission;
mod asker;
mod cancel_order;
mod challenge;
mod consumers;
mod error;
mod get_order;
mod idempotent;
mod list_orders;
mod list_products;
mod list_waiting;
mod new_sagas;
mod place_order;
mod return_lines;
mod seed_demo;
mod ship_order;
mod stage;
mod watch_order;

use std::{sync::Arc, time::Duration};

use sqlx::PgPool;
use tercet_batching::{Batcher, Limits};
use tercet_idempotency::SingleFlight;
use tercet_order_model::saga::budgets;
use tercet_outbox::Wake;
use tercet_saga_postgres::Engine;
use tercet_service_kit::{client::Peer, owned};
use tercet_statements::BatchPool;

pub(crate) use asker::Asker;
pub use cancel_order::CancelOrder;
pub(crate) use consumers::Consumers;
pub use error::{BulkJobError, DeadLetterError, Error, SagaError};
pub use idempotent::Response;
pub(crate) use list_orders::split_page;
pub use list_orders::{ListOrders, OrderPage};
pub use list_products::{ListProducts, ProductPage};
pub(crate) use list_waiting::ListWaiting;
pub use place_order::{PlaceOrder, Placed};
pub use seed_demo::seed_demo;
pub(crate) use ship_order::Shipping;
pub use stage::Snapshot;
pub use watch_order::{Watch, WatchOptions, Watchers};

use crate::layers::{
    saga::{FailedRefunds, Outcomes},
    store::BATCH_CONNECTIONS,
};
use admission::Repeats;
use consumers::OrderEvents;
use place_order::Placing;

pub use crate::layers::compat::app::*;
pub use crate::layers::operations::{
    dead_letters::app::{DeadLetterPage, ListDeadLetters, REDRIVE_AGE_MAX, RedriveDeadLetter},
    sagas::app::{Intervene, ListSagas, Operation, OrderEnd, SagaPage, SagaTimeline},
};

/// Runs the use cases. Cheap to clone.
#[derive(Clone, Debug)]
pub struct App {
    inner: Arc<Inner>,
    placing: Batcher<Placing>,
    repeats: Repeats,
    key_ttl: Duration,
    /// Without it, no challenge can be read.
    payment: Option<Peer>,
    challenge_seconds: u32,
    cancel_hours: Option<u32>,
    order_events: Option<OrderEvents>,
}

/// The dependencies of the use cases.
#[derive(Debug)]
pub struct Inner {
    /// Connected as the restricted role.
    pub pool: PgPool,
    pub engine: Engine,
    /// Wakes the outbox relay after a commit.
    pub wake: Wake,
    pub order_topic: String,
    /// How long stock is reserved for an order.
    pub hold_ttl_seconds: u32,
    pub watchers: Watchers,
    /// Concurrent `PlaceOrder` calls with the same key; `None` if another instance has the key.
    pub place_flights: SingleFlight<Option<Response>>,
    /// The same for `CancelOrder`.
    pub cancel_flights: SingleFlight<Option<Response>>,
}

impl App {
    pub fn new(inner: Inner) -> Self {
        Self::with_key_ttl(inner, Duration::from_hours(24))
    }

    /// Idempotency keys expire after `key_ttl`.
    pub fn with_key_ttl(inner: Inner, key_ttl: Duration) -> Self {
        let inner = Arc::new(inner);
        let placing = Placing {
            app: Arc::clone(&inner),
            batches: BatchPool::new(&inner.pool, BATCH_CONNECTIONS),
            key_ttl,
        };
        Self {
            repeats: Repeats::new(inner.pool.clone()),
            inner,
            placing: Batcher::new(placing, Limits::default()),
            key_ttl,
            payment: None,
            challenge_seconds: budgets::CHALLENGE.default_seconds,
            cancel_hours: None,
            order_events: None,
        }
    }

    pub(crate) fn with_challenges(self, payment: Option<Peer>, challenge_seconds: u32) -> Self {
        Self {
            payment,
            challenge_seconds,
            ..self
        }
    }

    pub(crate) fn with_cancel_hours(self, cancel_hours: Option<u32>) -> Self {
        Self {
            cancel_hours,
            ..self
        }
    }

    /// The handler of the participants' events.
    pub fn outcomes(&self) -> Outcomes {
        let failed_refunds = FailedRefunds {
            pool: self.pool.clone(),
            order_topic: self.order_topic.clone(),
            wake: self.wake.clone(),
        };
        Outcomes::new(self.engine.clone(), failed_refunds)
    }

    /// Finishes `work` even if the caller is dropped.
    pub(crate) async fn run_to_completion<T, F>(
        &self,
        work: impl FnOnce(Self) -> F,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        owned(work(self.clone())).await?
    }
}

impl std::ops::Deref for App {
    type Target = Inner;

    fn deref(&self) -> &Inner {
        &self.inner
    }
}
