//! Change the stock on hand. Repeating an adjustment has no further effect.

use sqlx::PgConnection;
use tercet_admin::OperatorAction;
use tercet_service_kit::owned;

use crate::{
    app::{App, Error},
    domain::{Adjustment, StockLevel},
    store::back_office::stock::{self, AdjustResult},
};

impl App {
    /// With an operator, the adjustment is written to the audit log.
    pub(crate) async fn adjust_stock(
        &self,
        adjustment: Adjustment,
        by: Option<OperatorAction>,
    ) -> Result<StockLevel, Error> {
        let app = self.clone();
        owned(async move {
            let mut tx = app.participant.begin(1).await?;
            let level = adjust(tx.conn(), &adjustment, by).await;
            tx.commit("inventory.adjust", level).await
        })
        .await?
    }
}

/// A refusal is an error, so that the journal row is rolled back too.
async fn adjust(
    conn: &mut PgConnection,
    adjustment: &Adjustment,
    by: Option<OperatorAction>,
) -> Result<StockLevel, Error> {
    match stock::adjust(conn, adjustment).await? {
        AdjustResult::Done(level) => {
            if let Some(by) = by {
                let sku = adjustment.sku.as_str();
                let before = level.on_hand - adjustment.delta.get();
                let detail = format!("on hand: {before} → {}", level.on_hand);
                by.record(conn, "ADJUST_STOCK", sku, &detail).await?;
            }
            Ok(level)
        }
        AdjustResult::Repeated(level) => Ok(level),
        AdjustResult::BelowReserved(Some(level)) => Err(Error::BelowReserved(level)),
        AdjustResult::BelowReserved(None) => Err(Error::StockNotFound(adjustment.sku.clone())),
        AdjustResult::IdReused => Err(Error::AdjustmentReused),
    }
}
