//! Cancel an order. Before its pivot, the saga that places it compensates. Once it is
//! confirmed, a second saga refunds the payment and returns the stock, unless the warehouse has it.

use sqlx::PgConnection;
use tercet_crash_point::durable;
use tercet_idempotency::{Claim, Fingerprint, Key};
use tercet_order_model::shipping;
use tercet_saga::{Failure, Judgement};
use tercet_saga_postgres::{FollowUp, SagaRef};
use tercet_telemetry::propagation;

use super::{App, Asker, Error, Response, asker::lock_sale, idempotent};
use crate::layers::{
    domain::{CancelReason, Order, OrderId, OrderState, SagaId},
    saga::{
        cancel_order::{CancelOrder as Saga, ConfirmedOrder},
        variants::CancelFree,
    },
    store::{TrackedOrder, orders},
};

const METHOD: &str = "CancelOrder";

#[derive(Clone, Debug)]
pub struct CancelOrder {
    pub order_id: OrderId,
    pub key: Key,
}

impl App {
    pub async fn cancel_order(&self, request: CancelOrder) -> Result<Response, Error> {
        self.cancel_order_by(request, Asker::Program).await
    }

    pub(crate) async fn cancel_order_by(
        &self,
        request: CancelOrder,
        asker: Asker,
    ) -> Result<Response, Error> {
        let CancelOrder { order_id, key } = request;
        let fingerprint = Fingerprint::new().field("order_id", order_id.to_string());
        let claim = idempotent::new_claim(METHOD, key, fingerprint.finish());
        let work = || {
            let (claim, asker) = (claim.clone(), asker.clone());
            self.run_to_completion(
                move |app| async move { app.cancel(&claim, order_id, asker).await },
            )
        };
        idempotent::run_once(&self.cancel_flights, &claim, work).await
    }

    /// An error rolls everything back, including the key, so that the same call can be repeated.
    async fn cancel(&self, claim: &Claim, id: OrderId, asker: Asker) -> Result<Response, Error> {
        let mut tx = self.pool.begin().await?;
        if let Some(earlier) = idempotent::claim_or_replay(&mut tx, claim, self.key_ttl).await? {
            return Ok(earlier);
        }
        let is_operator = asker.is_operator();
        let compensating = self.compensate(&mut tx, id, is_operator).await?;
        // The state may have changed since it was read; from here on the row is locked.
        let mut order = lock(&mut tx, id).await?;
        let detail = format!("the order was {}", order.order.state.as_str());
        asker.record(&mut tx, "CANCEL_ORDER", id, &detail).await?;
        let started = if order.order.state == OrderState::Confirmed {
            self.check_cancel(&mut tx, id, &asker).await?;
            let started = self.start_cancel(&mut tx, &order.order).await?;
            if is_operator {
                orders::mark_operator_cancel(&mut tx, id).await?;
            }
            order = lock(&mut tx, id).await?;
            Some(started)
        } else {
            // It compensates, is being cancelled, or was cancelled before.
            None
        };
        let response = idempotent::store_response(&mut tx, claim, order.into()).await?;
        durable("order.cancel", tx.commit()).await?;

        for follow_up in [compensating, started].into_iter().flatten() {
            self.engine.follow_up(follow_up);
        }
        Ok(response)
    }

    /// Makes the saga that places the order compensate, if the order is still PENDING.
    async fn compensate(
        &self,
        conn: &mut PgConnection,
        id: OrderId,
        is_operator: bool,
    ) -> Result<Option<FollowUp>, Error> {
        let found = orders::find_saga(conn, id).await?;
        let (saga_id, state) = found.ok_or(Error::OrderNotFound(id))?;
        if state != OrderState::Pending {
            return Ok(None);
        }
        let CancelReason {
            reason, message, ..
        } = if is_operator {
            CancelReason::by_operator()
        } else {
            CancelReason::by_customer()
        };
        // This locks the saga. Every transaction locks the saga before its order.
        let failure = Failure::new(reason, message);
        match self.engine.cancel(conn, saga_id.uuid(), failure).await? {
            (Judgement::TooLate, _) => Err(Error::Confirming(id)),
            (_, follow_up) => Ok(Some(follow_up)),
        }
    }

    async fn check_cancel(
        &self,
        conn: &mut PgConnection,
        id: OrderId,
        asker: &Asker,
    ) -> Result<(), Error> {
        if shipping::is_in_use(conn).await? {
            asker.check_recovered(conn).await?;
        }
        let sale = lock_sale(conn, id).await?;
        Ok(sale.check_cancel(self.party(asker, &sale.order))?)
    }

    /// The caller has locked the order: a concurrent cancel waits and then finds it CANCELLING.
    async fn start_cancel(
        &self,
        conn: &mut PgConnection,
        order: &Order,
    ) -> Result<FollowUp, Error> {
        let saga = SagaRef {
            saga_id: SagaId::new().uuid(),
            subject_id: order.id.uuid(),
            traceparent: propagation::current_headers().remove("traceparent"),
        };
        let data = ConfirmedOrder::from(order);
        if order.total_minor == 0 {
            return Ok(self.engine.start::<CancelFree>(conn, saga, data).await?);
        }
        Ok(self.engine.start::<Saga>(conn, saga, data).await?)
    }
}

async fn lock(conn: &mut PgConnection, id: OrderId) -> Result<TrackedOrder, Error> {
    let order = orders::lock(conn, id).await?;
    order.ok_or(Error::OrderNotFound(id))
}
