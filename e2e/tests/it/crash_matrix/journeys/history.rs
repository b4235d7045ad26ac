//! The order history is built again.

use tercet_contracts::order::v1::RebuildOrderHistoryRequest;
use tercet_testbed::eventually;

use crate::fixture::{SOON, System};

/// Returns once the history has as many events as all outboxes.
pub(super) async fn rebuild(system: &System) -> Vec<String> {
    let service = system.api.order_service();
    eventually("the history is deleted", SOON, async || {
        let message = RebuildOrderHistoryRequest {
            actor: "e2e".to_owned(),
            reason: "a crash".to_owned(),
        };
        service
            .order_history_service()
            .rebuild_order_history(service.request(message))
            .await
            .ok()
    })
    .await;
    let count = async |sql: &'static str, pool| {
        sqlx::query_scalar::<_, i64>(sql)
            .fetch_one(pool)
            .await
            .unwrap()
    };
    let mut events = 0;
    for (_, pool) in system.pools.iter() {
        events += count("SELECT count(*) FROM outbox_events", pool).await;
    }
    eventually("the history is complete", SOON, async || {
        (count("SELECT count(*) FROM order_history", &system.pools.order).await == events)
            .then_some(())
    })
    .await;
    vec![format!("{events} events")]
}
