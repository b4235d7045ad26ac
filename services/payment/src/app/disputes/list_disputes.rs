//! List disputes, newest first, in pages.

use tercet_service_kit::owned;

use crate::{
    app::{App, Error},
    domain::DisputeState,
    store::disputes::{self, Position, StoredDispute},
};

impl App {
    /// At most `limit` disputes after the position `after`, and whether there are more.
    pub(crate) async fn list_disputes(
        &self,
        state: Option<DisputeState>,
        after: Option<Position>,
        limit: u32,
    ) -> Result<(Vec<StoredDispute>, bool), Error> {
        let app = self.clone();
        owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            // One more than requested, to see whether another page follows.
            let one_more = i64::from(limit) + 1;
            let mut found = disputes::list(&mut conn, state, after.as_ref(), one_more).await?;
            let limit = usize::try_from(limit).unwrap_or(usize::MAX);
            let more = found.len() > limit;
            found.truncate(limit);
            Ok((found, more))
        })
        .await?
    }
}
