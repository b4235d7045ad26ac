//! Place an order: claim the key, price the lines, save the order, start its saga. One commit.

use std::{collections::HashMap, sync::Arc, time::Duration};

use sqlx::PgConnection;
use tercet_batching::{Batch, Job};
use tercet_crash_point::durable;
use tercet_idempotency::{Calls, Claim, Fingerprint, Key, RequestHash};
use tercet_outbox::{Appended, enqueue_in};
use tercet_saga::Direction;
use tercet_saga_postgres::{FollowUp, NewSaga, SagaRef};
use tercet_statements::{BatchPool, Statement};
use tercet_telemetry::propagation;
use time::OffsetDateTime;
use tracing::Span;

use super::{App, Error, Inner, Response, Snapshot, idempotent};
use crate::{
    domain::{Draft, NewOrder, Order, OrderIds, PricedLine, Product, Sku},
    messaging::events,
    saga::place_order::{OrderInProgress, PlaceOrder as Saga, RESERVE_STOCK},
    store::{self, Progress},
};

const METHOD: &str = "PlaceOrder";
/// For batches: a key that another instance has claimed must not delay the other calls for long.
const LOCK_TIMEOUT: Duration = Duration::from_millis(50);

#[derive(Clone, Debug)]
pub enum PlaceOrder {
    /// Validate and price only. A request without a valid key is handled like this too: its draft
    /// carries that violation, so that it is reported together with all others.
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

impl Placed {
    /// An earlier call with the same key did the work.
    pub fn is_replayed(&self) -> bool {
        matches!(self, Self::Saved(response) if response.replayed)
    }
}

impl App {
    pub async fn place_order(&self, request: PlaceOrder) -> Result<Placed, Error> {
        match request {
            PlaceOrder::Check(draft) => self
                .run_to_completion(|app| async move { app.check(&draft).await })
                .await
                .map(Placed::Checked),
            PlaceOrder::Once(draft, key) => {
                let claim = idempotent::new_claim(METHOD, key, fingerprint(&draft));
                let call = Call {
                    claim: claim.clone(),
                    draft,
                    span: Span::current(),
                };
                let work = || {
                    self.run_to_completion(|app| async move {
                        let _place = app.admit(&call.claim).await?;
                        app.placing.submit(call).await?
                    })
                };
                let response = idempotent::run_once(&self.place_flights, &claim, work).await?;
                Ok(Placed::Saved(Box::new(response)))
            }
        }
    }

    async fn check(&self, draft: &Draft) -> Result<NewOrder, Error> {
        let mut conn = self.pool.acquire().await?;
        let products = store::products::find(&mut conn, &draft.skus()).await?;
        draft.price(&products).map_err(Error::Invalid)
    }
}

/// A call of `PlaceOrder` with a key.
pub(super) struct Call {
    claim: Claim,
    draft: Draft,
    /// The caller's span: the saga and the event continue its trace.
    span: Span,
}

/// Places the orders of the calls that arrive together.
pub(super) struct Placing {
    pub(super) app: Arc<Inner>,
    pub(super) batches: BatchPool,
    pub(super) key_ttl: Duration,
}

impl Placing {
    /// Returns the result of each call. An error rolls all of it back, including the keys.
    async fn place(&self, calls: Vec<&Call>) -> Result<Vec<Result<Response, Error>>, Error> {
        let app = &self.app;
        let mut tx = self.batches.begin(calls.len(), LOCK_TIMEOUT).await?;
        let mut calls = Calls::<_, Response>::begin(&mut tx, calls, self.key_ttl).await?;
        let skus = calls.fresh().flat_map(|call| call.draft.skus()).collect();
        let products = store::products::find(&mut tx, &skus).await?;
        let priced = calls
            .validate(&mut tx, |call| call.price(&products))
            .await?;
        let Some(now) = calls.claimed_at() else {
            // Repeated and invalid calls change nothing.
            tx.rollback().await?;
            return Ok(calls.into_results());
        };

        let (events, first_commands) = self.write(&mut tx, &mut calls, priced, now).await?;
        durable("order.place", tx.commit()).await?;

        app.wake.committed(events);
        for command in first_commands {
            app.engine.follow_up(command);
        }
        Ok(calls.into_results())
    }

    /// Saves the orders with their sagas, their events and the keys' responses, in one statement. Returns what must
    /// follow the commit.
    async fn write(
        &self,
        conn: &mut PgConnection,
        calls: &mut Calls<'_, Call, Response>,
        priced: Vec<(OrderIds, NewOrder)>,
        now: OffsetDateTime,
    ) -> Result<(Vec<Appended>, Vec<FollowUp>), Error> {
        let mut statement = Statement::new();
        let orders = store::orders::insert_in(&mut statement, priced, now);
        let (mut sagas, mut new_events) = (Vec::new(), Vec::new());
        for (call, order) in calls.fresh().zip(&orders) {
            let _trace = call.span.enter();
            sagas.push(self.new_saga(order));
            new_events.push(events::placed(order, &self.app.order_topic)?);
        }
        let sagas = self.app.engine.start_in::<Saga>(&mut statement, sagas)?;
        let events = enqueue_in(&mut statement, new_events)?;
        let responses = orders.into_iter().map(first_response).collect();
        let written = calls.complete(conn, statement, responses).await?;
        Ok((events.appended(&written)?, sagas.finish(conn).await?))
    }

    /// The saga's data has all that its commands and their undos need. It continues the current trace.
    fn new_saga(&self, order: &Order) -> NewSaga<OrderInProgress> {
        let line = |line: &PricedLine| (line.sku.clone(), line.quantity);
        NewSaga {
            saga: SagaRef {
                saga_id: order.saga_id.uuid(),
                subject_id: order.id.uuid(),
                traceparent: propagation::current_headers().remove("traceparent"),
            },
            data: OrderInProgress {
                order_id: order.id,
                reservation_id: order.reservation_id,
                payment_id: order.payment_id,
                lines: order.lines.iter().map(line).collect(),
                hold_ttl_seconds: self.app.hold_ttl_seconds,
                total_minor: order.total_minor,
                currency: order.currency,
                payment_method: order.payment_method.clone(),
            },
            span: Span::current(),
        }
    }
}

impl Batch for Placing {
    type Item = Call;
    type Key = Key;
    type Output = Result<Response, Error>;
    type Error = Error;

    fn key(&self, call: &Call) -> Key {
        call.claim.key.clone()
    }

    async fn run(&self, jobs: &[Job<Call>]) -> Result<Vec<Self::Output>, Error> {
        self.place(jobs.iter().map(|job| &job.item).collect()).await
    }
}

impl Call {
    /// Also chooses the ids of everything that the saga's steps create.
    fn price(&self, products: &HashMap<Sku, Product>) -> Result<(OrderIds, NewOrder), Error> {
        let order = self.draft.price(products).map_err(Error::Invalid)?;
        Ok((OrderIds::new(), order))
    }
}

impl AsRef<Claim> for Call {
    fn as_ref(&self) -> &Claim {
        &self.claim
    }
}

/// The order at the first step of its saga.
fn first_response(order: Order) -> Response {
    let first = Progress {
        step: RESERVE_STOCK.to_owned(),
        direction: Direction::Forward,
        stuck_reason: None,
        failure_reason: None,
    };
    Response {
        snapshot: Snapshot::new(order, Some(&first)),
        replayed: false,
    }
}

/// Hashes the request as it was sent. Stored keys compare by this hash: never change the fields or
/// their order.
fn fingerprint(draft: &Draft) -> RequestHash {
    let start = Fingerprint::new()
        .field("customer_id", &draft.customer_id)
        .field("currency", &draft.currency)
        .field("payment_method", &draft.payment_method)
        .count("lines", draft.lines.len());
    draft
        .lines
        .iter()
        .fold(start, |hash, (sku, quantity)| {
            hash.field("sku", sku)
                .field("quantity", quantity.to_string())
        })
        .finish()
}
