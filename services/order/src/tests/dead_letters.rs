//! Dead letters: list them, show one, redrive one.

use tercet_contracts::{events::v1 as events, inbox::v1 as pb, order::v1::Order};
use tercet_inbox::Envelope;
use tonic::Code;

use super::fixture::{Fixture, error, fields, outcome};

/// Inserts a dead letter as if an older version of the service had not understood the message.
pub(crate) async fn insert_dead_letter(fixture: &Fixture, message: &Envelope) -> i64 {
    sqlx::query_scalar(
        "INSERT INTO dead_letters
             (consumer, topic, partition, kafka_offset, message_id, payload, headers, error)
         VALUES ('tercet.order-service', $1, 3, 42, $2, $3, $4, 'cannot be read') RETURNING id",
    )
    .bind(&message.topic)
    .bind(message.header("ce_id"))
    .bind(&message.payload)
    .bind(serde_json::to_value(&message.headers).unwrap())
    .fetch_one(fixture.database.pool())
    .await
    .unwrap()
}

pub(crate) fn reserved(order: &Order) -> Envelope {
    let event = events::StockReserved::default();
    outcome(order, "reserve-stock:forward", &event)
}

async fn redrive(fixture: &Fixture, id: i64) -> Result<pb::DeadLetter, tonic::Status> {
    let request = pb::RedriveDeadLetterRequest {
        dead_letter_id: id,
        actor: "ann".to_owned(),
        reason: "it can be read now".to_owned(),
    };
    let mut inbox = fixture.service.inbox.clone();
    let response = inbox.redrive_dead_letter(request).await?.into_inner();
    Ok(response.dead_letter.unwrap())
}

async fn list(fixture: &Fixture) -> Vec<i64> {
    let request = pb::ListDeadLettersRequest::default();
    let mut inbox = fixture.service.inbox.clone();
    let page = inbox.list_dead_letters(request).await;
    let letters = page.unwrap().into_inner().dead_letters;
    letters.iter().map(|it| it.dead_letter_id).collect()
}

async fn show(fixture: &Fixture, id: i64) -> pb::GetDeadLetterResponse {
    let request = pb::GetDeadLetterRequest { dead_letter_id: id };
    let mut inbox = fixture.service.inbox.clone();
    let found = inbox.get_dead_letter(request).await;
    found.unwrap().into_inner()
}

async fn log(fixture: &Fixture, id: i64) -> Vec<String> {
    let lines = show(fixture, id).await.log;
    assert!(lines.iter().all(|line| line.actor == "ann"));
    lines.into_iter().map(|line| line.entry).collect()
}

#[tokio::test]
async fn redriven_outcome_is_applied_once_under_its_own_id() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let message = reserved(&order);
    let id = insert_dead_letter(&fixture, &message).await;
    assert_eq!(list(&fixture).await, [id]);
    let shown = show(&fixture, id).await;
    assert_eq!(shown.payload, message.payload);
    assert_eq!(shown.headers["ce_id"], message.headers["ce_id"]);

    let letter = redrive(&fixture, id).await.unwrap();
    assert!(letter.redrive_time.is_some());
    fixture
        .fakes
        .wait_for(&order.saga_id, "charge-payment:forward")
        .await;
    assert!(list(&fixture).await.is_empty());
    // Neither the same message from Kafka nor a second redrive has an effect.
    fixture.handle(message.clone()).await.unwrap();
    redrive(&fixture, id).await.unwrap();
    assert_eq!(
        fixture
            .count("SELECT sum(version)::bigint FROM sagas")
            .await,
        2
    );
    let rows: Vec<String> = sqlx::query_scalar("SELECT message_id::text FROM inbox_messages")
        .fetch_all(fixture.database.pool())
        .await
        .unwrap();
    assert_eq!(rows, [message.headers["ce_id"].as_str()]);
    assert_eq!(
        log(&fixture, id).await,
        ["REDRIVE", "DONE", "REDRIVE", "DONE"]
    );
    assert_eq!(
        show(&fixture, id).await.log[0].detail,
        "it can be read now",
        "the operator's reason"
    );
}

#[tokio::test]
async fn redrive_of_a_malformed_message_is_refused_and_logged() {
    let fixture = Fixture::new().await;
    let order = fixture.placed_order().await;
    let mut malformed = reserved(&order);
    malformed.payload = b"{".to_vec();
    let id = insert_dead_letter(&fixture, &malformed).await;
    let refused = error(redrive(&fixture, id).await);
    assert_eq!(refused.code, Code::FailedPrecondition);
    assert_eq!(refused.reason, "DEAD_LETTER_STILL_POISON");
    assert_eq!(list(&fixture).await, [id]);
    assert_eq!(log(&fixture, id).await, ["REDRIVE", "POISON"]);
}

/// The inbox row that detects a duplicate may have been purged by then.
#[tokio::test]
async fn redrive_of_an_old_dead_letter_is_refused() {
    let fixture = Fixture::new().await;
    let id = insert_dead_letter(&fixture, &reserved(&fixture.placed_order().await)).await;
    sqlx::query("UPDATE dead_letters SET parked_at = now() - interval '6 days'")
        .execute(fixture.database.pool())
        .await
        .unwrap();
    let refused = error(redrive(&fixture, id).await);
    assert_eq!(refused.reason, "DEAD_LETTER_TOO_OLD");
    assert!(log(&fixture, id).await.is_empty());
}

#[tokio::test]
async fn redrive_requires_actor_reason_and_existing_dead_letter() {
    let fixture = Fixture::new().await;
    let mut inbox = fixture.service.inbox.clone();
    let empty = pb::RedriveDeadLetterRequest::default();
    let refused = error(inbox.redrive_dead_letter(empty).await);
    assert_eq!(fields(&refused), ["actor", "reason"]);
    let refused = error(redrive(&fixture, 7).await);
    assert_eq!(refused.code, Code::NotFound);
    assert_eq!(refused.reason, "DEAD_LETTER_NOT_FOUND");
}
