//! The use cases.

use std::{ops::Deref, sync::Arc, time::Duration};

use futures::{Stream, StreamExt as _};
use serde::{Deserialize, Serialize};
use sqlx::PgPool;
use tercet_idempotency::{Key, SingleFlight, StoredResponse};
use tercet_inbox::dead_letters::{DeadLetter, Entry};
use tercet_order_model::saga::{budgets, steps::CHALLENGE_OPEN};
use tercet_outbox::Wake;
use tercet_saga_postgres::protocol::admin::{self, Wish};
use tercet_saga_postgres::{Engine, Outline, admin::SagaView};
use tercet_service_kit::page_token::TimePosition;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use uuid::Uuid;

pub use super::{
    error::Error,
    list_sagas::{ListSagas, SagaPage, SagaTimeline},
};
use super::{
    order::{CustomerId, Draft, NewOrder, Order, OrderId, new_order, released},
    store::{Progress, TrackedOrder},
};
use crate::layers::{
    app as live, domain,
    saga::{Lifetimes, Outcomes, PaymentReports},
    store::orders::Filter,
};
pub use crate::layers::{
    app::{
        CancelOrder, ListProducts, ProductPage, WatchOptions, Watchers,
        back_office::{
            dead_letters::{DeadLetterPage, ListDeadLetters, REDRIVE_AGE_MAX, RedriveDeadLetter},
            sagas::{Intervene, Operation, Operation as What, OrderEnd},
        },
    },
    error::{BulkJobError, DeadLetterError, SagaError},
};

/// Renamed to [`Response`].
#[deprecated(since = "0.1.1", note = "renamed to `Response`")]
pub type Answer = Response;

/// Runs the use cases. Cheap to clone.
#[derive(Clone, Debug)]
pub struct App {
    inner: Arc<Inner>,
    pub(super) live: live::App,
}

/// The dependencies of the use cases.
#[derive(Debug)]
pub struct Inner {
    pub pool: PgPool,
    pub engine: Engine,
    pub wake: Wake,
    pub order_topic: String,
    /// How long stock is reserved for an order.
    pub hold_ttl_seconds: u32,
    pub watchers: Watchers,
    /// Not used, like the next: the app has its own.
    pub place_flights: SingleFlight<Option<Response>>,
    pub cancel_flights: SingleFlight<Option<Response>>,
}

#[derive(Clone, Debug)]
pub enum PlaceOrder {
    /// Validate and price only.
    Check(Draft),
    /// Place it, once for this key.
    Once(Draft, Key),
}

#[derive(Clone, Debug)]
pub enum Placed {
    /// Valid; nothing was saved.
    Checked(NewOrder),
    /// Saved, by this call or an earlier one.
    Saved(Box<Response>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    pub snapshot: Snapshot,
    /// An earlier call with this key did the work.
    pub replayed: bool,
}

/// An order with a sentence that says what is happening to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    pub order: Order,
    pub stage: String,
}

#[derive(Clone, Debug)]
pub struct ListOrders {
    /// `None` lists the orders of all customers.
    pub customer_id: Option<CustomerId>,
    pub after: Option<TimePosition>,
    pub page_size: u32,
}

#[derive(Clone, Debug)]
pub struct OrderPage {
    pub orders: Vec<Snapshot>,
    /// Where the next page starts; `None` on the last page.
    pub next: Option<TimePosition>,
}

/// One stream of an order's states.
#[derive(Debug)]
pub struct Watch(live::watch_order::Watch);

impl App {
    pub fn new(inner: Inner) -> Self {
        let live = live::App::new(live::Context {
            pool: inner.pool.clone(),
            engine: inner.engine.clone(),
            wake: inner.wake.clone(),
            order_topic: inner.order_topic.clone(),
            consumers: live::Consumers::new(outcomes(&inner)),
            watchers: inner.watchers.clone(),
            payment: None,
            inventory: None,
            lifetimes: Lifetimes {
                reservation_seconds: inner.hold_ttl_seconds,
                challenge_seconds: budgets::CHALLENGE.default_seconds,
            },
            cancel_hours: tercet_order_model::CANCEL_HOURS_DEFAULT,
            restricts_customers: true,
        });
        let inner = Arc::new(inner);
        Self { inner, live }
    }

    /// The handler of the participants' events.
    pub fn outcomes(&self) -> Outcomes {
        outcomes(self)
    }

    pub async fn place_order(&self, request: PlaceOrder) -> Result<Placed, Error> {
        Ok(match request {
            PlaceOrder::Check(draft) => {
                Placed::Checked(new_order(self.live.quote(draft.into_live()).await?))
            }
            PlaceOrder::Once(draft, key) => {
                let placed = self
                    .live
                    .place_order(draft.into_live(), key, crate::layers::app::Asker::Program)
                    .await?;
                Placed::Saved(Box::new(response(placed)))
            }
        })
    }

    pub async fn cancel_order(&self, request: CancelOrder) -> Result<Response, Error> {
        let cancelled = self.live.cancel_order(request, live::Asker::Program, None);
        Ok(response(cancelled.await?))
    }

    pub async fn get_order(&self, id: OrderId) -> Result<Snapshot, Error> {
        Ok(snapshot(self.live.get_order(id).await?))
    }

    pub async fn list_orders(&self, request: ListOrders) -> Result<OrderPage, Error> {
        let list = live::ListOrders {
            filter: Filter::default(),
            customer_id: request.customer_id,
            after: request.after,
            page_size: request.page_size,
        };
        let page = self.live.list_orders(list).await?;
        Ok(OrderPage {
            orders: page.orders.into_iter().map(snapshot).collect(),
            next: page.next,
        })
    }

    pub async fn watch_order(&self, id: OrderId) -> Result<Watch, Error> {
        Ok(Watch(self.live.watch_order(id).await?))
    }

    pub async fn list_products(&self, request: ListProducts) -> Result<ProductPage, Error> {
        Ok(self.live.list_products(request).await?)
    }

    pub async fn list_dead_letters(
        &self,
        request: ListDeadLetters,
    ) -> Result<DeadLetterPage, Error> {
        Ok(self.live.list_dead_letters(request).await?)
    }

    pub async fn get_dead_letter(&self, id: i64) -> Result<(DeadLetter, Vec<Entry>), Error> {
        Ok(self.live.get_dead_letter(id).await?)
    }

    pub async fn redrive_dead_letter(
        &self,
        request: RedriveDeadLetter,
    ) -> Result<DeadLetter, Error> {
        Ok(self.live.redrive_dead_letter(request).await?)
    }

    pub async fn intervene(&self, request: Intervene) -> Result<SagaView, Error> {
        Ok(self.live.intervene(request).await?)
    }

    pub async fn run_bulk_jobs(self, keep: Duration, shutdown: CancellationToken) {
        self.live.run_bulk_jobs(keep, shutdown).await;
    }
}

impl Deref for App {
    type Target = Inner;

    fn deref(&self) -> &Inner {
        &self.inner
    }
}

impl admin::Intervene for App {
    async fn fulfil(&self, wish: Wish) -> Result<(), Status> {
        self.live.fulfil(wish).await
    }

    async fn outline(&self, saga_id: Uuid) -> Result<Option<Outline>, Status> {
        self.live.outline(saga_id).await
    }
}

fn outcomes(inner: &Inner) -> Outcomes {
    let reports = PaymentReports {
        pool: inner.pool.clone(),
        order_topic: inner.order_topic.clone(),
        wake: inner.wake.clone(),
    };
    Outcomes::new(inner.engine.clone(), reports)
}

fn response(response: live::Response) -> Response {
    Response {
        snapshot: snapshot(response.order),
        replayed: response.is_replayed,
    }
}

fn snapshot(order: domain::Order) -> Snapshot {
    Snapshot {
        stage: order.stage.clone(),
        order: released(order),
    }
}

impl Placed {
    /// An earlier call with the same key did the work.
    pub fn is_replayed(&self) -> bool {
        matches!(self, Self::Saved(response) if response.replayed)
    }
}

impl StoredResponse for Response {
    type Error = Error;

    fn to_stored(&self) -> Result<Vec<u8>, Error> {
        Ok(serde_json::to_vec(&self.snapshot)?)
    }

    fn from_stored(stored: &[u8]) -> Result<Self, Error> {
        Ok(response(live::Response::from_stored(stored)?))
    }

    fn in_flight() -> Error {
        Error::KeyInFlight
    }

    fn mismatch() -> Error {
        Error::KeyReused
    }
}

impl Snapshot {
    pub fn new(order: Order, progress: Option<&Progress>) -> Self {
        let progress = progress.map(|progress| live_progress(progress.clone(), false));
        let stage = domain::stage(order.state, progress.as_ref(), None);
        Self { order, stage }
    }
}

impl From<TrackedOrder> for Snapshot {
    fn from(tracked: TrackedOrder) -> Self {
        let order = tracked.order;
        let is_challenged = tracked.revision.waits_for_customer;
        let progress = tracked
            .progress
            .map(|progress| live_progress(progress, is_challenged));
        let stage = domain::stage(
            order.state,
            progress.as_ref(),
            tracked.refund_failure.as_deref(),
        );
        Self { order, stage }
    }
}

fn live_progress(progress: Progress, is_challenged: bool) -> domain::Progress {
    domain::Progress {
        step: progress.step,
        direction: progress.direction,
        waiting_reason: is_challenged.then(|| CHALLENGE_OPEN.to_owned()),
        stuck_reason: progress.stuck_reason,
        failure_reason: progress.failure_reason,
        challenge_until: None,
        version: 0,
    }
}

impl Watch {
    pub fn into_stream(self) -> impl Stream<Item = Result<Snapshot, Error>> + Send {
        self.0.into_stream().map(|order| Ok(snapshot(order?)))
    }

    /// The next state; `None` once the order or the stream is finished.
    pub async fn next(&mut self) -> Option<Result<Snapshot, Error>> {
        Some(self.0.next().await?.map(snapshot).map_err(Error::from))
    }
}

impl Watchers {
    /// Renamed to [`open_streams`](Self::open_streams).
    #[deprecated(since = "0.1.1", note = "renamed to `open_streams`")]
    pub fn open(&self) -> usize {
        self.open_streams()
    }
}

/// Inserts missing demo products, and returns their number.
pub async fn seed_demo(pool: &PgPool) -> Result<u64, Error> {
    Ok(live::seed_demo(pool).await?)
}

/// The local steps of the saga that places an order.
pub mod end_order {
    use sqlx::PgConnection;
    use tercet_outbox::enqueue;

    use crate::compat::{
        app::Error,
        messaging::events,
        order::{CancelReason, OrderId, OrderState},
        store::orders,
    };

    /// Confirms a pending order and enqueues its event.
    #[deprecated(since = "0.1.1", note = "use `store::orders::confirm`")]
    pub async fn confirm(conn: &mut PgConnection, id: OrderId, topic: &str) -> Result<(), Error> {
        for order in orders::confirm(conn, &[id]).await? {
            enqueue(conn, events::confirmed(&order, topic)?).await?;
        }
        Ok(())
    }

    /// Cancels a pending order and enqueues its event.
    #[deprecated(since = "0.1.1", note = "use `store::orders::cancel`")]
    pub async fn cancel(
        conn: &mut PgConnection,
        id: OrderId,
        reason: &CancelReason,
        topic: &str,
    ) -> Result<(), Error> {
        let order = orders::cancel(conn, id, OrderState::Pending, reason).await?;
        enqueue(conn, events::cancelled(&order, reason, topic)?).await?;
        Ok(())
    }
}

/// The local steps of the saga that cancels a confirmed order.
pub mod cancel_confirmed {
    use sqlx::PgConnection;

    use crate::{
        compat::{
            app::Error,
            order::{OrderId, SagaId},
            saga::cancel_order::Local,
        },
        layers::{saga::local_steps, store::orders},
    };

    /// Changes the order and enqueues its event.
    #[deprecated(since = "0.1.1", note = "`saga::Services` runs the local steps")]
    pub async fn run(
        conn: &mut PgConnection,
        ids: (OrderId, SagaId),
        local: Local,
        topic: &str,
    ) -> Result<(), Error> {
        let (id, saga_id) = ids;
        match local {
            Local::MarkCancelling => local_steps::mark_cancelling(conn, id, saga_id, topic).await?,
            Local::MarkConfirmed => return Ok(orders::revert_cancel(conn, id).await?),
            Local::PublishRefusal(reason) => {
                local_steps::publish_refusal(conn, id, reason, topic).await?
            }
            Local::MarkCancelled => {
                return Ok(local_steps::mark_cancelled(conn, id, topic)
                    .await
                    .map(drop)?);
            }
        };
        Ok(())
    }
}
