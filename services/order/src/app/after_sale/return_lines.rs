//! Take a part of an order back. One transaction marks the units in the locked order and starts the saga, so no other
//! return, cancel or parcel gets them.

use tercet_crash_point::durable;
use tercet_saga_postgres::admin;

use crate::{
    app::{App, Asker},
    domain::{Change, OrderId, Return, ReturnRequest},
    error::Error,
    saga::{self, Returning, after_sale::returns::ReturnLines, local_steps::change_sale},
    store::orders,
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
        // A quote has no key, and changes nothing.
        if request.key.is_some() {
            asker.check_recovered(&mut tx, id).await?;
        }
        let mut order = orders::lock(&mut tx, id).await?;
        let planned = match order.known_return(request).cloned() {
            Some(known) if !request.is_repeat_of(&known) => return Err(Error::KeyReused),
            // `tercet recover` records a lost return as its event has it, and then starts its saga by this call.
            Some(known)
                if known.is_pending() && admin::find(&mut tx, known.id).await?.is_none() =>
            {
                known
            }
            Some(known) => return Ok((known, true)),
            None => {
                let planned = order.plan_return(request, self.party(asker, &order))?;
                if request.key.is_none() {
                    return Ok((planned, false));
                }
                let change = Change::Return(planned.clone());
                change_sale(&mut tx, &mut order, change, &self.order_topic).await?;
                planned
            }
        };
        saga::link_to_placing(&mut tx, &order).await?;
        let saga = saga::in_current_trace(planned.id, id);
        let data = Returning::new(&order, &planned);
        let started = self
            .engine
            .start::<ReturnLines>(&mut tx, saga, data)
            .await?;
        let detail = format!("return {}", planned.id);
        asker.record(&mut tx, "RETURN_LINES", id, &detail).await?;
        durable("order.return", tx.commit()).await?;
        self.wake.notify();
        self.engine.follow_up(started);
        Ok((planned, false))
    }
}
