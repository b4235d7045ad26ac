//! Operators' bulk jobs, and their decisions about quarantined events.

use tercet_client::call;
use tercet_contracts::{
    admin::v1::{DiscardEventRequest, RequeueEventRequest},
    bulk::v1::{self as bulk, bulk_job::Action},
    saga::v1::SagaFilter,
};
use tercet_testbed::eventually;
use uuid::Uuid;

use super::{delayed, released};
use crate::fixture::{FINISHES_WITHIN, System};

/// Repeats a call until the service answers it.
macro_rules! until_answered {
    ($system:expr, $method:ident, $message:expr) => {
        eventually(stringify!($method), FINISHES_WITHIN, async || {
            let remote = $system.api.order_service();
            call!(remote, bulk_jobs.$method, $message).await.ok()
        })
        .await
    };
}

/// One job retries a saga, and another one is cancelled.
pub(super) async fn bulk_jobs(system: &System) -> Vec<String> {
    let order = delayed(system).await;
    let [retry, cancel] = [(); 2].map(|()| Uuid::now_v7().to_string());
    for job_id in [&retry, &cancel] {
        let prepare = bulk::PrepareBulkJobRequest {
            job_id: job_id.clone(),
            action: Action::Retry.into(),
            sagas: Some(SagaFilter {
                step: "charge-payment".to_owned(),
                ..SagaFilter::default()
            }),
            ..Default::default()
        };
        until_answered!(system, prepare_bulk_job, prepare.clone());
    }
    let start = bulk::StartBulkJobRequest {
        job_id: retry.clone(),
        actor: "e2e".to_owned(),
        reason: "a crash".to_owned(),
        items_per_second: 0,
    };
    until_answered!(system, start_bulk_job, start.clone());
    let stop = bulk::CancelBulkJobRequest {
        job_id: cancel.clone(),
        actor: start.actor,
        reason: start.reason,
    };
    until_answered!(system, cancel_bulk_job, stop.clone());
    let rows = eventually("the job has finished", FINISHES_WITHIN, async || {
        let rows = sqlx::query_as::<_, (i64, i64)>(
            "SELECT (SELECT count(*) FROM saga_interventions WHERE saga_id = $3::uuid),
                    (SELECT count(*) FROM audit_entries WHERE target IN ($1, $2))
               FROM bulk_jobs WHERE id = $1::uuid AND state = 'FINISHED'",
        );
        let rows = rows.bind(&retry).bind(&cancel).bind(&order.saga_id);
        rows.fetch_optional(&system.pools.order).await.ok()?
    })
    .await;
    assert_eq!(rows, (1, 2), "interventions and audit entries");
    released(system, &order).await
}

/// One event is requeued, and another one discarded.
pub(super) async fn quarantine(system: &System) -> Vec<String> {
    let mut decisions = Vec::new();
    for is_discarded in [false, true] {
        let event_id = system
            .quarantine_event(&system.pools.order, "too large")
            .await;
        let decided = eventually("the event is decided", FINISHES_WITHIN, async || {
            let (remote, id) = (system.api.order_service(), event_id.clone());
            let (actor, reason) = ("e2e".to_owned(), "a crash".to_owned());
            // The row shows whether the call took effect.
            let _ = if is_discarded {
                let message = DiscardEventRequest {
                    event_id: id,
                    actor,
                    reason,
                };
                call!(remote, admin.discard_event, message).await.is_ok()
            } else {
                let message = RequeueEventRequest {
                    event_id: id,
                    actor,
                    reason,
                };
                call!(remote, admin.requeue_event, message).await.is_ok()
            };
            let rows =
                "SELECT string_agg(decision, ' ') FROM outbox_decisions WHERE event_id = $1::uuid";
            let rows = sqlx::query_scalar::<_, Option<String>>(rows).bind(&event_id);
            rows.fetch_one(&system.pools.order).await.ok()?
        });
        decisions.push(decided.await);
    }
    system.published().await;
    assert_eq!(decisions, ["REQUEUED", "DISCARDED"]);
    decisions
}
