//! Read the order history, follow it, or have it built again.

use tercet_crash_point::durable;
use time::OffsetDateTime;

use crate::{
    app::App,
    domain::{OrderId, Remark, back_office::history::History},
    error::Error,
    store::back_office::{
        activity::{self, Activity},
        history,
    },
};

pub(crate) struct ActivityPage {
    pub(crate) activities: Vec<Activity>,
    pub(crate) cursor: OffsetDateTime,
    pub(crate) has_more: bool,
}

impl App {
    pub(crate) async fn get_order_history(&self, id: OrderId) -> Result<History, Error> {
        let load = |app: Self| async move { Ok(history::load(&app.pool, id.uuid()).await?) };
        let stored = self.run_to_completion(load).await?;
        if stored.is_empty() {
            // An empty history is only for an order that exists.
            self.get_order(id).await?;
        }
        Ok(History::of(stored))
    }

    pub(crate) async fn rebuild_order_history(
        &self,
        actor: Remark,
        reason: Remark,
    ) -> Result<(), Error> {
        self.run_to_completion(|app| async move {
            let mut tx = app.pool.begin().await?;
            history::reset(&mut tx, actor.as_str(), reason.as_str()).await?;
            Ok(durable("history.reset", tx.commit()).await?)
        })
        .await
    }

    pub(crate) async fn list_activity(
        &self,
        cursor: Option<OffsetDateTime>,
        order: Option<OrderId>,
    ) -> Result<ActivityPage, Error> {
        self.run_to_completion(|app| async move {
            let to = activity::horizon(&app.pool).await?;
            let from = cursor.unwrap_or(to);
            let activities =
                activity::between(&app.pool, from, to, order.map(OrderId::uuid)).await?;
            let has_more = activities.len() >= activity::PAGE_SIZE.into();
            let cursor = activities
                .last()
                .filter(|_| has_more)
                .map_or(to.max(from), |activity| activity.stored_at);
            Ok(ActivityPage {
                activities,
                cursor,
                has_more,
            })
        })
        .await
    }
}
