//! Place an order, once for its idempotency key.
//!
//! An order needs a row, a saga and an event, and a client that gets no response sends its request again. If these
//! were separate writes, a crash between two of them would leave an order that nothing continues, or the retry would
//! buy twice. So one transaction has all of them, and the key with the response:
//!
//! - After a crash before the commit nothing exists, and the client's retry places the order.
//! - After a crash right behind it, the retry finds the key and gets the stored response. The saga's timer sends the
//!   first command, and the relay publishes the event from the outbox.
//!
//! Requests that arrive together share that transaction, so it works on lists. A single order is a list of one.

use std::{sync::Arc, time::Duration};

use tercet_batching::{Batch, Job};
use tercet_crash_point::durable;
use tercet_idempotency::{Calls, FOREVER, Fingerprint, Key, RequestHash};
use tercet_order_model::saga::{Direction, stage, steps::RESERVE_STOCK};
use tercet_outbox::enqueue_in;
use tercet_saga_postgres::NewSaga;
use tercet_statements::{BatchPool, Statement, acquire};
use tracing::Span;

use super::{
    App, Asker, Context, Response, after_sale::replacements, idempotent, place_request::Request,
};
use crate::{
    domain::{Draft, Order},
    error::Error,
    outbox::events,
    saga::{self, Placing, place::PlaceOrder},
    store::{BATCH_CONNECTIONS, orders, products},
};

const METHOD: &str = "PlaceOrder";
/// A batch waits this long for a key that another instance has claimed, so that its other requests are not delayed.
const LOCK_TIMEOUT: Duration = Duration::from_millis(50);

impl Placer {
    /// Returns the result of each request. An error rolls all of it back, including the keys.
    async fn place_order(&self, requests: Vec<&Request>) -> Result<Vec<Answer>, Error> {
        let app = &*self.context;
        let mut tx = self.batches.begin(requests.len(), LOCK_TIMEOUT).await?;

        // Claim the key. A repeated request gets its stored response here, and is not fresh.
        let mut calls = Calls::begin(&mut tx, requests, FOREVER).await?;

        // Price. An invalid request gets its error here, and is not fresh any more.
        let skus = calls.fresh().flat_map(Request::skus).collect();
        let products = products::find(&mut tx, &skus).await?;
        let mut originals = replacements::lock_originals(&mut tx, calls.fresh().collect()).await?;
        let price = |request: &Request| {
            let order = request.draft.price(&products)?;
            originals.admit(&request.claim.key, order)
        };
        let mut orders = calls.validate(&mut tx, price).await?;
        let Some(now) = calls.claimed_at() else {
            tx.rollback().await?;
            return Ok(calls.into_results());
        };
        let placed = calls.fresh().zip(&orders).collect();
        let told = replacements::record(&mut tx, placed, &app.order_topic).await?;

        // Save the order, start its saga, append its event, and store the response with the key.
        let mut statement = Statement::new();
        orders::insert_in(&mut statement, &mut orders, now);
        let sagas = each(&calls, &orders, |order, draft| new_saga(order, draft, app));
        let sagas = app.engine.start_in::<PlaceOrder>(&mut statement, sagas)?;
        let events = each(&calls, &orders, |order, _| {
            events::placed(order, &app.order_topic)
        });
        let events = enqueue_in(
            &mut statement,
            events.into_iter().collect::<Result<_, _>>()?,
        )?;
        let responses = orders.into_iter().map(first_response).collect();
        let written = calls.complete(&mut tx, statement, responses).await?;
        let mut events = events.appended(&written)?;
        events.extend(told);
        let first_commands = sagas.finish(&mut tx).await?;

        // Commit. Only then may the event be published, and the first command be sent.
        durable("order.place", tx.commit()).await?;
        app.wake.committed(events);
        for command in first_commands {
            app.engine.follow_up(command);
        }
        Ok(calls.into_results())
    }
}

impl App {
    /// Queues the request for the next transaction, unless the service is overloaded.
    pub(crate) async fn place_order(
        &self,
        draft: Draft,
        key: Key,
        asker: Asker,
    ) -> Result<Response, Error> {
        let claim = idempotent::new_claim(METHOD, key, fingerprint(&draft)?);
        let draft = self.with_original(draft).await?;
        let request = Request {
            claim: claim.clone(),
            draft,
            asker,
            span: Span::current(),
        };
        self.once(&claim, |app| async move {
            let _permit = app.admit(&request.claim).await?;
            app.placer.submit(request).await?
        })
        .await
    }

    /// Validates and prices an order, and saves nothing.
    pub(crate) async fn quote(&self, draft: Draft) -> Result<Order, Error> {
        let draft = self.with_original(draft).await?;
        self.run_to_completion(|app| async move {
            let mut conn = acquire(&app.pool).await?;
            let products = products::find(&mut conn, &draft.skus()).await?;
            Ok(draft.price(&products)?)
        })
        .await
    }

    /// Completes the draft of a replacement. A refusal stays in the draft, so a repeated request still gets its
    /// response after the original has been cancelled or archived.
    async fn with_original(&self, mut draft: Draft) -> Result<Draft, Error> {
        let mut next = draft.replaces_order_id;
        while let Some(id) = next {
            let order = match self.get_order(id).await {
                Err(Error::OrderNotFound(_)) => None,
                found => Some(found?),
            };
            draft.replace(order.as_ref());
            // The order that has paid for a replacement also pays for the replacement of that.
            let replacement =
                order.filter(|order| order.original.is_some() && draft.rejected.is_empty());
            next = replacement.and_then(|order| order.replaces_order_id);
        }
        Ok(draft)
    }
}

/// Places the orders of the requests that arrive together.
pub(super) struct Placer {
    context: Arc<Context>,
    batches: BatchPool,
}

type Answer = Result<Response, Error>;

impl Placer {
    pub(super) fn new(context: Arc<Context>) -> Self {
        let batches = BatchPool::new(&context.pool, BATCH_CONNECTIONS);
        Self { context, batches }
    }
}

impl Batch for Placer {
    type Item = Request;
    type Key = Key;
    type Output = Answer;
    type Error = Error;

    fn key(&self, request: &Request) -> Key {
        request.claim.key.clone()
    }

    async fn run(&self, jobs: &[Job<Request>]) -> Result<Vec<Answer>, Error> {
        let requests = jobs.iter().map(|job| &job.item);
        self.place_order(requests.collect()).await
    }
}

/// Calls `make` for each new order, in the trace of its request.
fn each<T>(
    calls: &Calls<'_, Request, Response>,
    orders: &[Order],
    make: impl Fn(&Order, &Draft) -> T,
) -> Vec<T> {
    let requests = calls.fresh().zip(orders);
    let made =
        requests.map(|(request, order)| request.span.in_scope(|| make(order, &request.draft)));
    made.collect()
}

fn new_saga(order: &Order, draft: &Draft, app: &Context) -> NewSaga<Placing> {
    NewSaga {
        saga: saga::in_current_trace(order.saga_id.uuid(), order.id),
        data: Placing::new(order, &draft.return_url, app.lifetimes),
        span: Span::current(),
    }
}

/// Returns the order at the first step of its saga.
fn first_response(mut order: Order) -> Response {
    order.stage = stage(RESERVE_STOCK, Direction::Forward);
    Response::new(order)
}

/// Hashes the request as it was sent. Stored keys compare by this hash: never change the fields or
/// their order.
fn fingerprint(draft: &Draft) -> Result<RequestHash, Error> {
    let mut hash = Fingerprint::new()
        .field("customer_id", &draft.customer_id)
        .field("currency", &draft.currency)
        .field("payment_method", &draft.payment_method)
        .count("lines", draft.lines.len());
    for (sku, quantity) in &draft.lines {
        hash = hash
            .field("sku", sku)
            .field("quantity", quantity.to_string());
    }
    let terms = serde_json::to_string(draft)?;
    if terms != serde_json::to_string(&Draft::default())? {
        hash = hash.field("terms", terms);
    }
    Ok(hash.finish())
}

#[cfg(test)]
mod tests;
