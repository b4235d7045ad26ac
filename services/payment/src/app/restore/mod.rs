//! A restored database may lack a refund or a repayment. If an operator entered it again, the customer would get the
//! money twice, or a debt would count as paid twice.

use tercet_model::installation::Installation;
use tercet_service_kit::owned;

use super::{App, Error};

impl App {
    /// From a restore until `tercet recover` has ended.
    pub(crate) async fn is_marked(&self) -> Result<bool, Error> {
        let pool = self.inner.pool.clone();
        let read = owned(async move {
            let mut conn = pool.acquire().await?;
            Installation::read(&mut conn).await
        });
        Ok(read.await??.is_restored)
    }
}
