//! Handles the participants' events: replies go to the saga engine, and a payment's sums to its order.

use tercet_inbox::{Envelope, HandleError, Handled, Handler};
use tercet_saga_postgres::Engine;
use tercet_saga_postgres::protocol::consumer::{Replies, consume};
use tercet_statements::acquire;
use uuid::Uuid;

use super::{
    disputes::payment_reports::{PaymentReports, Report},
    reply_check,
};

/// Applies each outcome to its saga, and each report of a payment to its order.
#[derive(Clone, Debug)]
pub(crate) struct Outcomes {
    engine: Engine,
    pub(crate) reports: PaymentReports,
}

impl Outcomes {
    pub(crate) fn new(engine: Engine, reports: PaymentReports) -> Self {
        Self { engine, reports }
    }
}

impl Handler for Outcomes {
    fn ordering_key(envelope: &Envelope) -> &str {
        envelope.ordering_key()
    }

    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        let name = envelope.ce_type().unwrap_or_default();
        let report = Report::read(name, &envelope.payload, envelope.aggregate_version());
        let mut handled = Handled::Skipped;
        // First, so that the order has the sums before its saga ends.
        if let Some(report) = report.map_err(HandleError::Poison)? {
            let cause = envelope.ce_id().unwrap_or_else(Uuid::now_v7);
            let saved = self.reports.save(report, cause).await;
            saved.map_err(HandleError::Transient)?;
            handled = Handled::Done;
        }
        if envelope.command_id().is_some() {
            return consume(&self.engine, self, envelope).await;
        }
        Ok(handled)
    }
}

impl Replies for Outcomes {
    fn is_known(&self, event_type: &str) -> bool {
        reply_check::is_known(event_type)
    }

    /// Returns whether `tercet recover`, which sends commands for lost sagas, has the aggregate on record.
    async fn needs_no_saga(&self, key: Option<&str>) -> sqlx::Result<bool> {
        let Some(id) = key.and_then(|key| key.parse().ok()) else {
            return Ok(false);
        };
        let mut conn = acquire(&self.reports.pool).await?;
        tercet_order_model::recovery::is_recovered(&mut conn, id).await
    }
}
