//! Use cases, one per file. Each runs its transaction in a task of its own, so that a client that
//! disconnects never interrupts it.

mod admission;
mod asker;
mod cancel_order;
mod context;
mod get_order;
mod idempotent;
mod place_order;
mod place_request;
mod wait_for_order;
mod wake_sagas;
pub(crate) mod watch_order;

// An order's path ends here. The other subjects have folders.
mod holds {
    pub(super) mod challenge;
}
mod after_sale {
    pub(super) mod list_waiting;
    pub(super) mod refresh_payment;
    pub(super) mod replacements;
    pub(super) mod return_lines;
    pub(super) mod ship_order;
}
pub(crate) mod back_office {
    pub(crate) mod bulk_jobs;
    pub(crate) mod catalogue;
    pub(super) mod consumers;
    pub(crate) mod dead_letters;
    pub(crate) mod history;
    pub(super) mod list_orders;
    pub(super) mod list_products;
    pub(super) mod optional_read;
    pub(crate) mod reports;
    pub(crate) mod sagas;
    pub(super) mod seed_demo;
    pub(super) mod stock;
    pub(crate) mod webhooks;
}

use std::{ops::Deref, sync::Arc};

use tercet_batching::{Batcher, Limits};
use tercet_idempotency::SingleFlight;
use tercet_service_kit::owned;
use tokio::sync::Semaphore;

pub(crate) use after_sale::list_waiting::ListWaiting;
pub(crate) use after_sale::ship_order::Shipping;
pub(crate) use asker::Asker;
pub(crate) use back_office::consumers::Consumers;
pub(crate) use back_office::list_orders::{ListOrders, OrderPage, split_page};
pub(crate) use back_office::list_products::{ListProducts, ProductPage};
pub(crate) use back_office::seed_demo::seed_demo;
pub(crate) use back_office::stock::Available;
pub(crate) use cancel_order::CancelOrder;
pub(crate) use context::Context;
pub(crate) use idempotent::Response;
pub(crate) use wait_for_order::Until;
pub(crate) use watch_order::{WatchOptions, Watchers};

use crate::error::Error;
use admission::Repeats;
use place_order::Placer;

/// Runs the use cases. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct App {
    context: Arc<Context>,
    placer: Batcher<Placer>,
    repeats: Repeats,
    /// Concurrent calls with the same idempotency key. The result is `None` if another instance has the key.
    flights: Arc<SingleFlight<Option<Response>>>,
    /// A permit for each call that may wait for its order.
    waiting: Arc<Semaphore>,
}

impl App {
    pub(crate) fn new(context: Context) -> Self {
        let context = Arc::new(context);
        Self {
            placer: Batcher::new(Placer::new(Arc::clone(&context)), Limits::default()),
            repeats: Repeats::new(context.pool.clone()),
            flights: Arc::new(SingleFlight::new()),
            waiting: Arc::new(Semaphore::new(wait_for_order::WAITING_MAX)),
            context,
        }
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

impl Deref for App {
    type Target = Context;

    fn deref(&self) -> &Context {
        &self.context
    }
}
