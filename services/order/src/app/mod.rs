//! Use cases, one per file. Each runs its transaction in a task of its own, so that a client that
//! disconnects never interrupts it.

mod admission;
mod asker;
mod cancel_order;
mod challenge;
mod consumers;
mod context;
mod get_order;
mod idempotent;
mod list_orders;
mod list_products;
mod list_waiting;
mod optional_read;
mod place_order;
mod place_request;
mod refresh_payment;
mod replacements;
mod return_lines;
mod seed_demo;
mod ship_order;
mod stock;
mod wait_for_order;
mod wake_sagas;
pub(crate) mod watch_order;

use std::{ops::Deref, sync::Arc};

use tercet_batching::{Batcher, Limits};
use tercet_idempotency::SingleFlight;
use tercet_service_kit::owned;
use tokio::sync::Semaphore;

pub(crate) use asker::Asker;
pub use cancel_order::CancelOrder;
pub(crate) use consumers::Consumers;
pub(crate) use context::Context;
pub(crate) use idempotent::Response;
pub(crate) use list_orders::{ListOrders, OrderPage, split_page};
pub use list_products::{ListProducts, ProductPage};
pub(crate) use list_waiting::ListWaiting;
pub(crate) use seed_demo::seed_demo;
pub(crate) use ship_order::Shipping;
pub(crate) use stock::Available;
pub(crate) use wait_for_order::Until;
pub use watch_order::{WatchOptions, Watchers};

use crate::layers::error::Error;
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
