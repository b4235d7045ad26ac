//! Take a part of an order back. One transaction marks the units in the locked order and starts the saga, so no other
//! return, cancel or parcel gets them.

use sqlx::PgConnection;
use tercet_crash_point::durable;
use tercet_saga_postgres::{FollowUp, SagaRef};
use tercet_telemetry::propagation;

use super::{App, Asker, Error, asker::lock_sale};
use crate::layers::{
    domain::{Change, Order, OrderId, Return, ReturnRequest},
    saga::{
        local_steps::change_sale,
        return_lines::{ReturnLines, Returning},
        variants::ReturnFree,
    },
};

impl App {
    /// Also returns whether an earlier call with this key has begun it.
    pub(crate) async fn return_lines(
        &self,
        id: OrderId,
        request: ReturnRequest,
        asker: Asker,
    ) -> Result<(Return, bool), Error> {
        self.run_to_completion(|app| async move { app.take_back(id, &request, &asker).await })
            .await
    }

    async fn take_back(
        &self,
        id: OrderId,
        request: &ReturnRequest,
        asker: &Asker,
    ) -> Result<(Return, bool), Error> {
        let mut tx = self.pool.begin().await?;
        asker.check_recovered(&mut tx).await?;
        let mut sale = lock_sale(&mut tx, id).await?;
        match sale.known_return(request) {
            Some(known) if request.is_repeat_of(known) => return Ok((known.clone(), true)),
            Some(_) => return Err(Error::KeyReused),
            None => {}
        }
        let planned = sale.plan_return(request, self.party(asker, &sale.order))?;
        if request.key.is_none() {
            return Ok((planned, false));
        }
        let change = Change::Return(planned.clone());
        change_sale::<Error>(&mut tx, &mut sale, change, &self.order_topic).await?;
        let started = self.start_return(&mut tx, &sale.order, &planned).await?;
        asker
            .record(
                &mut tx,
                "RETURN_LINES",
                id,
                &format!("return {}", planned.id),
            )
            .await?;
        durable("order.return", tx.commit()).await?;
        self.wake.notify();
        self.engine.follow_up(started);
        Ok((planned, false))
    }

    async fn start_return(
        &self,
        conn: &mut PgConnection,
        order: &Order,
        planned: &Return,
    ) -> Result<FollowUp, Error> {
        let saga = SagaRef {
            saga_id: planned.id,
            subject_id: order.id.uuid(),
            traceparent: propagation::current_headers().remove("traceparent"),
        };
        let data = Returning::new(order.into(), planned);
        if planned.amount_minor == 0 {
            return Ok(self.engine.start::<ReturnFree>(conn, saga, data).await?);
        }
        Ok(self.engine.start::<ReturnLines>(conn, saga, data).await?)
    }
}
