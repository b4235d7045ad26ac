//! List payments, newest first, in pages.

use tercet_service_kit::{owned, page_token::TimePosition};

use crate::{
    app::{App, Error},
    domain::payment::Payment,
    store::payments::{self, Filter},
};

impl App {
    /// At most `limit` payments after the position `after`, and whether there are more.
    pub(crate) async fn load_payments(
        &self,
        filter: Filter,
        after: Option<TimePosition>,
        limit: u32,
    ) -> Result<(Vec<Payment>, bool), Error> {
        let app = self.clone();
        owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            // One more than requested, to see whether another page follows.
            let one_more = i64::from(limit) + 1;
            let mut found = payments::list(&mut conn, filter, after, one_more).await?;
            let more = i64::try_from(found.len()).is_ok_and(|count| count == one_more);
            found.truncate(usize::try_from(limit).unwrap_or(usize::MAX));
            Ok((found, more))
        })
        .await?
    }
}
