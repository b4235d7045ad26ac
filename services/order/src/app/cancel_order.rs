//! Cancel an order, once for its idempotency key.
//!
//! A cancel races with the saga that places the order, and with the warehouse. One transaction locks that saga, then
//! the order, so neither can change in between. Its state then decides:
//!
//! - A PENDING order has its saga compensate, unless that is at its pivot.
//! - A CONFIRMED order gets a second saga, which refunds the payment and returns the stock, unless the warehouse has
//!   the goods, or its money pays for a replacement.
//! - Any other order is cancelled or being cancelled already, and stays as it is.
//!
//! The next command is sent after the commit. If the process crashes before that, the saga's timer sends it.

use sqlx::PgConnection;
use tercet_crash_point::durable;
use tercet_idempotency::{Claim, Fingerprint, Key};
use tercet_saga::{Failure, Judgement, Status};
use tercet_saga_postgres::{FollowUp, admin};

use super::{App, Asker, Response, idempotent};
use crate::{
    domain::{CancelReason, Order, OrderId, OrderState, Refusal, SagaId},
    error::Error,
    saga::{self, cancel},
    store::orders,
};

const METHOD: &str = "CancelOrder";

#[derive(Clone, Debug)]
pub(crate) struct CancelOrder {
    pub order_id: OrderId,
    pub key: Key,
}

impl App {
    /// Cancels the order. `lost_saga` is the id that this cancellation had before a restore, and counts only from an
    /// operator.
    pub(crate) async fn cancel_order(
        &self,
        request: CancelOrder,
        asker: Asker,
        lost_saga: Option<SagaId>,
    ) -> Result<Response, Error> {
        let CancelOrder { order_id, key } = request;
        let fingerprint = Fingerprint::new().field("order_id", order_id.to_string());
        let claim = idempotent::new_claim(METHOD, key, fingerprint.finish());
        let own_claim = claim.clone();
        let saga_id = lost_saga.filter(|_| asker.is_operator());
        let work =
            |app: Self| async move { app.cancel(&own_claim, order_id, &asker, saga_id).await };
        self.once(&claim, work).await
    }

    /// Runs the cancel's transaction. An error rolls everything back, including the key, so the call can be repeated.
    async fn cancel(
        &self,
        claim: &Claim,
        id: OrderId,
        asker: &Asker,
        saga_id: Option<SagaId>,
    ) -> Result<Response, Error> {
        let mut tx =
            sqlx::Transaction::begin(tercet_statements::acquire(&self.pool).await?, None).await?;
        if let Some(earlier) = idempotent::claim_or_replay(&mut tx, claim).await? {
            return Ok(earlier);
        }
        let compensating = self.compensate(&mut tx, id, asker).await?;
        // The state may have changed since it was read; from here on the row is locked.
        let mut order = orders::lock(&mut tx, id).await?;
        order.check_exchange(self.party(asker, &order))?;
        saga::link_to_placing(&mut tx, &order).await?;
        let saga_id =
            (order.state == OrderState::Confirmed).then(|| saga_id.unwrap_or_else(SagaId::new));
        let of_saga = saga_id.map(|id| format!("; saga {id}")).unwrap_or_default();
        let detail = format!("the order was {}{of_saga}", order.state.as_str());
        asker.record(&mut tx, "CANCEL_ORDER", id, &detail).await?;
        let mut started = None;
        if let Some(saga_id) = saga_id {
            started = Some(self.start_cancel(&mut tx, &order, asker, saga_id).await?);
            // The saga's first step has changed it.
            order = orders::lock(&mut tx, id).await?;
        }
        let response = idempotent::store_response(&mut tx, claim, order).await?;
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
        asker: &Asker,
    ) -> Result<Option<FollowUp>, Error> {
        let found = orders::find_saga(conn, id).await?;
        let (saga_id, state) = found.ok_or(Error::OrderNotFound(id))?;
        if state != OrderState::Pending {
            return Ok(None);
        }
        asker.check_not_paused(conn, id).await?;
        let why = if asker.is_operator() {
            CancelReason::by_operator()
        } else {
            CancelReason::by_customer()
        };
        // This locks the saga. Every transaction locks the saga before its order.
        let failure = Failure::new(why.reason, why.message);
        match self.engine.cancel(conn, saga_id.uuid(), failure).await? {
            (Judgement::TooLate, _) => Err(Error::Confirming(id)),
            (_, follow_up) => Ok(Some(follow_up)),
        }
    }

    /// Starts the saga that cancels a confirmed order. The caller has locked the order, so a concurrent cancel waits
    /// and then finds it CANCELLING.
    async fn start_cancel(
        &self,
        conn: &mut PgConnection,
        order: &Order,
        asker: &Asker,
        saga_id: SagaId,
    ) -> Result<FollowUp, Error> {
        asker.check_recovered(conn, order.id).await?;
        order.check_cancel(self.party(asker, order))?;
        check_no_closed_return(conn, order).await?;
        let saga = saga::in_current_trace(saga_id.uuid(), order.id);
        let start = self
            .engine
            .start::<cancel::CancelOrder>(conn, saga, order.into());
        let started = start.await?;
        if asker.is_operator() {
            orders::flag_operator_cancel(conn, order.id).await?;
        }
        Ok(started)
    }
}

/// The operator who closes a return restocks its units by hand, so the reservation still counts them as sold.
async fn check_no_closed_return(conn: &mut PgConnection, order: &Order) -> Result<(), Error> {
    for taken in order.after_sale.accepted_returns() {
        let saga = admin::find(conn, taken.id).await?;
        if saga.is_some_and(|saga| saga.status == Status::Failed.as_str()) {
            return Err(Refusal::ClosedReturn.into());
        }
    }
    Ok(())
}
