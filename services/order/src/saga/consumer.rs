//! The participants' topics: replies go to the saga engine, failed refunds and withdrawals to their orders.

use tercet_inbox::{Envelope, HandleError, Handled, Handler};
use tercet_saga_postgres::Engine;
use tercet_sdk::protocol::consumer::{Replies, consume};

use super::{failed_refunds::FailedRefunds, reply_check, withdrawals};

/// Applies each outcome to its saga, and each failed refund and withdrawal to its order.
#[derive(Clone, Debug)]
pub struct Outcomes {
    engine: Engine,
    failed_refunds: FailedRefunds,
}

impl Outcomes {
    pub fn new(engine: Engine, failed_refunds: FailedRefunds) -> Self {
        Self {
            engine,
            failed_refunds,
        }
    }
}

impl Handler for Outcomes {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        // The reply to a return is for both the order and its saga.
        let states_withdrawn = withdrawals::handle(&self.failed_refunds, &envelope).await?;
        if envelope.command_id().is_some() {
            return consume(&self.engine, self, envelope).await;
        }
        let handled = self.failed_refunds.handle(&envelope).await?;
        Ok(if states_withdrawn {
            Handled::Done
        } else {
            handled
        })
    }
}

impl Replies for Outcomes {
    fn is_known(&self, event_type: &str) -> bool {
        reply_check::is_known(event_type)
    }

    /// Whether `tercet recover` has the aggregate on record. It sends commands for sagas that are lost.
    async fn needs_no_saga(&self, key: Option<&str>) -> sqlx::Result<bool> {
        let Some(id) = key.and_then(|key| key.parse().ok()) else {
            return Ok(false);
        };
        let mut conn = self.failed_refunds.pool.acquire().await?;
        tercet_order_model::recovery::is_recovered(&mut conn, id).await
    }
}
