//! Events that no service would write, and what happens to them.

use tercet_contracts::inbox::v1::RedriveDeadLetterRequest;
use tercet_testbed::eventually;
use tonic::Code;
use uuid::Uuid;

use super::{change, delayed, released};
use crate::fixture::{FINISHES_WITHIN, SOON, System};

const CHARGED: &str = "tercet.events.v1.PaymentCharged";
const DISCARDED: &str = "tercet.events.v1.EventDiscarded";

pub(super) async fn poison(system: &System) -> Vec<String> {
    let id = Uuid::now_v7();
    let headers = of_a_charge(&id.to_string());
    append(&system.pools.payment, CHARGED, (id, 1), "{}", &headers).await;
    let (letter, error) = eventually(
        "the message is in the dead letters",
        FINISHES_WITHIN,
        async || {
            let parked = "SELECT id, error FROM dead_letters WHERE message_id = $1::text";
            let parked = sqlx::query_as::<_, (i64, String)>(parked).bind(id);
            parked.fetch_optional(&system.pools.order).await.ok()?
        },
    )
    .await;
    eventually(
        "the command is retried without success",
        FINISHES_WITHIN,
        async || {
            let order_service = system.api.order_service();
            let request = order_service.request(RedriveDeadLetterRequest {
                dead_letter_id: letter,
                actor: "e2e".to_owned(),
                reason: "somebody wants it".to_owned(),
            });
            let answer = order_service.inbox().redrive_dead_letter(request).await;
            (answer.err()?.code() == Code::FailedPrecondition).then_some(())
        },
    )
    .await;
    vec![error.replace(&id.to_string(), "…")]
}

pub(super) async fn refused(system: &System) -> Vec<String> {
    let (id, pool) = (Uuid::now_v7(), &system.pools.order);
    let too_large = format!(r#"{{"text": "{}"}}"#, "x".repeat(1_200_000));
    let headers = serde_json::json!({});
    append(pool, CHARGED, (id, 1), &too_large, &headers).await;
    append(pool, CHARGED, (id, 2), "{}", &headers).await;
    eventually(
        "the broker refused it, and the next one is held",
        SOON,
        async || {
            let waiting: Option<(i32, bool)> = sqlx::query_as(
                "SELECT first.attempts, next.held FROM outbox_pending first
               JOIN outbox_pending next USING (aggregate_id)
              WHERE first.aggregate_id = $1::text
                AND first.aggregate_version = 1 AND next.aggregate_version = 2",
            )
            .bind(id)
            .fetch_optional(pool)
            .await
            .ok()?;
            waiting
                .filter(|(attempts, held)| *attempts > 0 && *held)
                .map(drop)
        },
    )
    .await;
    let statement = "DELETE FROM outbox_pending WHERE aggregate_id = $1 AND aggregate_version = 1";
    change(pool, statement, &id.to_string()).await;
    system.published().await;
    vec!["the next one is published".to_owned()]
}

pub(super) async fn discarded(system: &System) -> Vec<String> {
    let order = delayed(system).await;
    let (id, headers) = (Uuid::now_v7(), of_a_charge(&order.saga_id));
    append(&system.pools.payment, DISCARDED, (id, 1), "{}", &headers).await;
    system.published().await;
    released(system, &order).await
}

/// The headers of the outcome of a saga's charge.
fn of_a_charge(saga_id: &str) -> serde_json::Value {
    serde_json::json!({
        "ce_sagaid": saga_id,
        "ce_commandid": format!("{saga_id}:charge-payment:forward"),
        "ce_outcome": "final",
    })
}

/// An event that no service would write. The first one has the ID of its aggregate.
async fn append(
    pool: &sqlx::PgPool,
    event_type: &str,
    (id, version): (Uuid, i64),
    payload: &str,
    headers: &serde_json::Value,
) {
    let topic = "SELECT topic FROM outbox_events ORDER BY id LIMIT 1";
    let topic: String = sqlx::query_scalar(topic).fetch_one(pool).await.unwrap();
    let event_id = if version == 1 { id } else { Uuid::now_v7() };
    sqlx::query("SELECT FROM outbox_append($1, 'none', $2::text, $3, $4, $7, $5::jsonb, $6)")
        .bind(event_id)
        .bind(id)
        .bind(version)
        .bind(topic)
        .bind(payload)
        .bind(headers)
        .bind(event_type)
        .execute(pool)
        .await
        .unwrap();
}
