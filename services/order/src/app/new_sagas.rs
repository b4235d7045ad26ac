//! Which saga places an order, and with which data.

use sqlx::PgConnection;
use tercet_saga::Saga;
use tercet_saga_postgres::{Engine, Error, FollowUp, NewSaga, SagaRef};
use tercet_telemetry::propagation;
use tracing::Span;

use crate::layers::{
    domain::{Order, PricedLine, Terms},
    saga::{
        place_order::OrderInProgress,
        place_with_hold::{Checkout, PlaceWithHold},
        variants::{PlaceFree, PlaceWithReference},
    },
};

/// The sagas of a batch of orders, by their kind.
#[derive(Default)]
pub(super) struct NewSagas {
    pub(super) plain: Vec<NewSaga<OrderInProgress>>,
    with_hold: Vec<NewSaga<Checkout>>,
    with_reference: Vec<NewSaga<Checkout>>,
    free: Vec<NewSaga<Checkout>>,
}

/// How long an order may take, in seconds.
#[derive(Clone, Copy)]
pub(super) struct Ttls {
    pub(super) reservation: u32,
    pub(super) challenge: u32,
}

impl NewSagas {
    /// The saga's data has all that its commands and their undos need.
    pub(super) fn add(&mut self, order: &Order, terms: &Terms, ttls: Ttls) {
        let line = |line: &PricedLine| (line.sku.clone(), line.quantity);
        let mut data = OrderInProgress {
            order_id: order.id,
            reservation_id: order.reservation_id,
            payment_id: order.payment_id,
            lines: order.lines.iter().map(line).collect(),
            hold_ttl_seconds: ttls.reservation,
            total_minor: order.total_minor,
            currency: order.currency,
            payment_method: order.payment_method.clone(),
        };
        let kind = if order.total_minor == 0 {
            &mut self.free
        } else if terms.details.customer_present {
            // The reservation outlasts the wait.
            data.hold_ttl_seconds += ttls.challenge;
            &mut self.with_hold
        } else if terms.details.reference.is_empty() {
            return self.plain.push(new_saga(order, data));
        } else {
            &mut self.with_reference
        };
        let mut data = Checkout::from(data);
        data.reference.clone_from(&terms.details.reference);
        data.return_url.clone_from(&terms.return_url);
        data.challenge_seconds = ttls.challenge;
        kind.push(new_saga(order, data));
    }

    /// All but the plain ones: a statement can insert only one kind.
    pub(super) async fn start_others(
        self,
        engine: &Engine,
        conn: &mut PgConnection,
    ) -> Result<Vec<FollowUp>, Error> {
        let mut commands = start::<PlaceWithHold>(engine, conn, self.with_hold).await?;
        commands.extend(start::<PlaceWithReference>(engine, conn, self.with_reference).await?);
        commands.extend(start::<PlaceFree>(engine, conn, self.free).await?);
        Ok(commands)
    }
}

async fn start<S: Saga>(
    engine: &Engine,
    conn: &mut PgConnection,
    sagas: Vec<NewSaga<S::Data>>,
) -> Result<Vec<FollowUp>, Error> {
    if sagas.is_empty() {
        return Ok(Vec::new());
    }
    engine.start_all::<S>(conn, sagas).await
}

/// It continues the current trace.
fn new_saga<D>(order: &Order, data: D) -> NewSaga<D> {
    NewSaga {
        saga: SagaRef {
            saga_id: order.saga_id.uuid(),
            subject_id: order.id.uuid(),
            traceparent: propagation::current_headers().remove("traceparent"),
        },
        data,
        span: Span::current(),
    }
}
