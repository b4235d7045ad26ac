//! Place an order: claim the key, price the lines, save the order, start its saga. One commit.

use std::{collections::HashMap, mem::take, sync::Arc, time::Duration};

use sqlx::PgConnection;
use tercet_batching::{Batch, Job};
use tercet_crash_point::durable;
use tercet_idempotency::{Calls, Claim, Fingerprint, Key, RequestHash};
use tercet_outbox::{Appended, enqueue_in};
use tercet_saga::Direction;
use tercet_saga_postgres::FollowUp;
use tercet_statements::{BatchPool, Statement};
use time::OffsetDateTime;
use tracing::Span;

use super::{
    App, Error, Inner, Response, Snapshot, idempotent,
    new_sagas::{NewSagas, Ttls},
};
use crate::layers::{
    domain::{Details, Draft, NewOrder, Order, OrderIds, Product, Sku, Terms},
    messaging::events,
    saga::place_order::{PlaceOrder as Saga, RESERVE_STOCK},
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
        Ok(self.place_with(request, Terms::default()).await?.0)
    }

    pub(crate) async fn place_with(
        &self,
        request: PlaceOrder,
        terms: Terms,
    ) -> Result<(Placed, Details), Error> {
        let (draft, key) = match request {
            PlaceOrder::Check(draft) => return self.check(draft, terms).await,
            PlaceOrder::Once(draft, key) => (draft, key),
        };
        let claim = idempotent::new_claim(METHOD, key, fingerprint(&draft, &terms)?);
        let call = Call {
            claim: claim.clone(),
            draft,
            terms,
            ttls: Ttls {
                reservation: self.hold_ttl_seconds,
                challenge: self.challenge_seconds,
            },
            span: Span::current(),
        };
        let mut details = None;
        let work = async {
            let placed = self.run_to_completion(|app| async move {
                let _place = app.admit(&call.claim).await?;
                app.placing.submit(call).await?
            });
            let response;
            (response, details) = placed.await?;
            Ok(response)
        };
        let response = idempotent::run_once(&self.place_flights, &claim, || work).await?;
        let details = match details {
            Some(details) => details,
            None => self.details(&response.snapshot).await?,
        };
        Ok((Placed::Saved(Box::new(response)), details))
    }

    async fn check(&self, draft: Draft, terms: Terms) -> Result<(Placed, Details), Error> {
        self.run_to_completion(|app| async move {
            let mut conn = app.pool.acquire().await?;
            let products = store::products::find(&mut conn, &draft.skus()).await?;
            let (order, details) = price(&draft, &terms, &products)?;
            Ok((Placed::Checked(order), details))
        })
        .await
    }
}

/// A call of `PlaceOrder` with a key.
pub(super) struct Call {
    claim: Claim,
    draft: Draft,
    terms: Terms,
    ttls: Ttls,
    /// The caller's span: the saga and the event continue its trace.
    span: Span,
}

/// The response to a call, with the details of an order that it has just placed.
type Answer = Result<(Response, Option<Details>), Error>;

/// Places the orders of the calls that arrive together.
pub(super) struct Placing {
    pub(super) app: Arc<Inner>,
    pub(super) batches: BatchPool,
    pub(super) key_ttl: Duration,
}

impl Placing {
    /// Returns the result of each call. An error rolls all of it back, including the keys.
    async fn place(&self, calls: Vec<&Call>) -> Result<Vec<Answer>, Error> {
        let app = &self.app;
        let mut tx = self.batches.begin(calls.len(), LOCK_TIMEOUT).await?;
        let mut calls = Calls::<_, Response>::begin(&mut tx, calls, self.key_ttl).await?;
        let skus = calls.fresh().flat_map(|call| call.draft.skus()).collect();
        let products = store::products::find(&mut tx, &skus).await?;
        let priced = calls.validate(&mut tx, |call| price(&call.draft, &call.terms, &products));
        let (priced, details): (Vec<_>, Vec<_>) = priced.await?.into_iter().unzip();
        let Some(now) = calls.claimed_at() else {
            // Repeated and invalid calls change nothing.
            tx.rollback().await?;
            return Ok(answers(calls, details));
        };

        let (events, first_commands) = self
            .write(&mut tx, &mut calls, priced, &details, now)
            .await?;
        durable("order.place", tx.commit()).await?;

        app.wake.committed(events);
        for command in first_commands {
            app.engine.follow_up(command);
        }
        Ok(answers(calls, details))
    }

    /// Saves the orders with their sagas, their events and the keys' responses. Returns what must follow the commit.
    async fn write(
        &self,
        conn: &mut PgConnection,
        calls: &mut Calls<'_, Call, Response>,
        priced: Vec<NewOrder>,
        details: &[Details],
        now: OffsetDateTime,
    ) -> Result<(Vec<Appended>, Vec<FollowUp>), Error> {
        let mut statement = Statement::new();
        // The ids of everything that the saga's steps create.
        let priced = priced.into_iter().map(|it| (OrderIds::new(), it)).collect();
        let orders = store::orders::insert_in(&mut statement, priced, details, now);
        let (mut sagas, mut new_events) = (NewSagas::default(), Vec::new());
        for (call, order) in calls.fresh().zip(&orders) {
            let _trace = call.span.enter();
            sagas.add(order, &call.terms, call.ttls);
            let placed = events::placed(order, &self.app.order_topic)?;
            new_events.push(events::with_details(placed, &call.terms.details)?);
        }
        let engine = &self.app.engine;
        let plain = engine.start_in::<Saga>(&mut statement, take(&mut sagas.plain))?;
        let events = enqueue_in(&mut statement, new_events)?;
        let responses = orders.into_iter().map(first_response).collect();
        let written = calls.complete(conn, statement, responses).await?;
        let mut commands = plain.finish(conn).await?;
        commands.extend(sagas.start_others(engine, conn).await?);
        Ok((events.appended(&written)?, commands))
    }
}

impl Batch for Placing {
    type Item = Call;
    type Key = Key;
    type Output = Answer;
    type Error = Error;

    fn key(&self, call: &Call) -> Key {
        call.claim.key.clone()
    }

    async fn run(&self, jobs: &[Job<Call>]) -> Result<Vec<Self::Output>, Error> {
        self.place(jobs.iter().map(|job| &job.item).collect()).await
    }
}

fn price(
    draft: &Draft,
    terms: &Terms,
    products: &HashMap<Sku, Product>,
) -> Result<(NewOrder, Details), Error> {
    let order = draft.price_with(terms, products).map_err(Error::Invalid)?;
    let order = (terms.check_total(order)).map_err(|it| Error::Internal(it.into()))?;
    let named = order.lines.iter().filter_map(|it| products.get(&it.sku));
    let details = Details {
        names: named.map(|it| it.name.clone()).collect(),
        ..terms.details.clone()
    };
    Ok((order, details))
}

/// `details` are those of the new orders, in the order of their calls.
fn answers(calls: Calls<'_, Call, Response>, details: Vec<Details>) -> Vec<Answer> {
    let mut details = details.into_iter();
    let answers = calls
        .into_results()
        .into_iter()
        .map(|result| match result? {
            repeated if repeated.replayed => Ok((repeated, None)),
            new => Ok((new, details.next())),
        });
    answers.collect()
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
fn fingerprint(draft: &Draft, terms: &Terms) -> Result<RequestHash, Error> {
    let start = Fingerprint::new()
        .field("customer_id", &draft.customer_id)
        .field("currency", &draft.currency)
        .field("payment_method", &draft.payment_method)
        .count("lines", draft.lines.len());
    let hash = draft.lines.iter().fold(start, |hash, (sku, quantity)| {
        hash.field("sku", sku)
            .field("quantity", quantity.to_string())
    });
    if *terms == Terms::default() {
        return Ok(hash.finish());
    }
    Ok(hash.field("terms", serde_json::to_string(terms)?).finish())
}
