//! Charges a card at most once, however often it is called.

use anyhow::Result;
use serde_json::{from_value, json};
use sqlx::{PgPool, query, query_as, query_scalar};
use tracing::info;
use uuid::Uuid;

use super::processor::{Call, Intent, IntentStatus, Processor, is_invalid_request};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Charge {
    Paid,
    Declined,
    /// A confirm may still be on its way. Call again, as after an error.
    Open,
    /// A refund or `decline` came first.
    Undone,
}

/// Makes one attempt to charge the card, or to learn how an earlier one has ended.
pub async fn charge(
    db: &PgPool,
    processor: &Processor,
    id: Uuid,
    card: &str,
    cents: i64,
) -> Result<Charge> {
    let intent = match saved_intent(db, processor, id, card, cents).await {
        Ok(Some(intent)) => intent,
        Ok(None) => return Ok(Charge::Undone),
        Err(error) if is_invalid_request(&error) => {
            info!("the processor has rejected the payment: {error:#}");
            return decline(db, id).await;
        }
        Err(error) => return Err(error),
    };

    // No customer is here to answer a bank's challenge, so that is a decline.
    let form = json!({ "error_on_requires_action": true });
    let path = format!("payment_intents/{intent}/confirm");
    if let Err(error) = processor.post(db, id, Call::Confirm, &path, &form).await {
        info!("confirm failed, reading the intent: {error:#}");
    }

    // A confirm that fails may have charged the card, so only the intent counts.
    Ok(match processor.intent(&intent).await?.status {
        IntentStatus::Succeeded => Charge::Paid,
        IntentStatus::Declined => Charge::Declined,
        IntentStatus::Canceled => Charge::Undone,
        IntentStatus::Open => Charge::Open,
    })
}

/// The one intent that may be confirmed, or `None` if the payment is undone.
async fn saved_intent(
    db: &PgPool,
    processor: &Processor,
    id: Uuid,
    card: &str,
    cents: i64,
) -> Result<Option<String>> {
    let sql = "INSERT INTO payments (id) VALUES ($1) ON CONFLICT DO NOTHING";
    query(sql).bind(id).execute(db).await?;

    let read = query_as("SELECT intent, undone FROM payments WHERE id = $1");
    let (intent, is_undone): (Option<String>, bool) =
        read.bind(id).fetch_one(db).await?;
    if is_undone {
        return Ok(None);
    }
    if intent.is_some() {
        return Ok(intent);
    }

    let form = json!({
        "amount": cents,
        "currency": "eur",
        "payment_method": card,
        "payment_method_types[]": "card",
        "metadata[payment_id]": id,
    });
    let create = processor.post(db, id, Call::Create, "payment_intents", &form);
    let created: Intent = from_value(create.await?)?;

    // During that call, another worker may have saved an intent, or an undo.
    let sql = "UPDATE payments SET intent = coalesce(intent, $2)
                WHERE id = $1 AND NOT undone RETURNING intent";
    Ok(query_scalar(sql).bind(id).bind(created.id).fetch_optional(db).await?)
}

/// A declined charge gets no undo, so no other attempt may have or save an intent.
async fn decline(db: &PgPool, id: Uuid) -> Result<Charge> {
    let sql = "UPDATE payments SET undone = true WHERE id = $1 AND intent IS NULL";
    match query(sql).bind(id).execute(db).await?.rows_affected() {
        0 => Ok(Charge::Open),
        _ => Ok(Charge::Declined),
    }
}
